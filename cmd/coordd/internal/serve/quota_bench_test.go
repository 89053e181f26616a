package serve

import (
	"context"
	"fmt"
	"io"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/coordd/coordd/internal/testkit/respclient"
	"github.com/coordd/coordd/internal/testkit/stats"
	"github.com/coordd/coordd/transport/resp/wire"
)

// BenchmarkNeighbour measures one user's latency for a lock and its release: alone, and beside a
// user that saturates 64 connections with and without a quota. Use a fixed count, such as
// -benchtime 5000x, so that all cases have the same sample size.
func BenchmarkNeighbour(b *testing.B) {
	const quota = "limit loud requests 500\nlimit loud locks 100\n"
	for _, c := range []struct {
		name, limits string
		loud         int
	}{{"alone", quota, 0}, {"beside a quota", quota, 64}, {"beside no quota", "", 64}} {
		b.Run(c.name, func(b *testing.B) {
			s := serveUsers(b, "user quiet:q\nuser loud:l\n"+c.limits, io.Discard)
			ctx, cancel := context.WithCancel(b.Context())
			var clients sync.WaitGroup
			for i := range c.loud {
				clients.Go(func() { s.takeUntil(ctx, b, fmt.Sprintf("loud:%d:", i)) })
			}
			defer clients.Wait()
			defer cancel()
			client := dialAs(b, s.redis, "quiet", "q")
			if c.loud > 0 {
				time.Sleep(2 * time.Second) // until the first burst is over
			}
			latencies := make([]time.Duration, 0, b.N)
			for b.Loop() {
				start := time.Now()
				client.send(b, "SET", "quiet", "me", "NX", "PX", "60000")
				client.send(b, "DEL", "quiet")
				latencies = append(latencies, time.Since(start))
				time.Sleep(time.Millisecond)
			}
			b.ReportMetric(stats.Median(latencies).Seconds()*1000, "p50-ms")
			b.ReportMetric(stats.Percentile(latencies, 99).Seconds()*1000, "p99-ms")
			b.ReportMetric(0, "ns/op")
		})
	}
}

// login is an authenticated connection.
type login struct{ *respclient.Conn }

func dialAs(t testing.TB, address, name, password string) login {
	t.Helper()
	conn, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	client := login{respclient.New(conn, time.Minute)}
	client.send(t, "AUTH", name, password)
	return client
}

// send returns the reply to a command, which must not be an error.
func (l login) send(t testing.TB, words ...string) wire.Value {
	t.Helper()
	answer, err := l.Do(words...)
	if err != nil || answer.Type == wire.Error {
		t.Fatalf("%q: %s, %v", words, answer.Text, err)
	}
	return answer
}

// takeUntil acquires locks as the user "loud" until ctx ends, and releases none.
func (s testNode) takeUntil(ctx context.Context, t testing.TB, prefix string) {
	conn, err := net.Dial("tcp", s.redis)
	if err != nil {
		t.Error(err)
		return
	}
	defer conn.Close()
	client := login{respclient.New(conn, time.Minute)}
	if _, err := client.Do("AUTH", "loud", "l"); err != nil {
		t.Error(err)
		return
	}
	for i := 0; ctx.Err() == nil; i++ {
		if _, err := client.Do("SET", fmt.Sprint(prefix, i), "me", "NX", "PX", "10000"); err != nil {
			t.Error(err)
			return
		}
	}
}
