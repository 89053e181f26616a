package monitoring

import (
	"fmt"
	"net"

	"github.com/coordd/coordd/internal/localmove"
)

// startMove lets coordd serve a move. It returns the scrape job of its proxy, and a function that
// writes a moved key past the proxy.
func (w *world) startMove() (job string, bypass func()) {
	ctx := w.t.Context()
	check := func(err error) {
		w.t.Helper()
		if err != nil {
			w.t.Fatal(err)
		}
	}
	redis, err := localmove.StartRedis(ctx, w.group, "redis")
	check(err)
	move := localmove.Move{
		Name: "shop", Binary: w.binary, Group: w.group, Endpoints: localmove.Endpoints(w.cluster),
	}
	_, err = move.Run(ctx, "create", "--redis", redis.URL(), "--prefix", "moved:")
	check(err)
	proxy, err := move.StartProxy(ctx, "proxy")
	check(err)
	_, err = move.Switch(ctx, "take")
	check(err)
	job = "\n  - job_name: proxy-coordd\n    static_configs: [{targets: [\"" + proxy.HTTP + "\"]}]\n"
	return job, func() {
		conn, err := net.Dial("tcp", redis.Address)
		check(err)
		defer conn.Close()
		_, err = fmt.Fprint(conn, "SET moved:a nightly-job\r\n")
		check(err)
	}
}
