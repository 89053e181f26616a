package resp

import (
	"crypto/tls"
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/coordd/coordd/transport/resp/wire"
)

func liveHeap() int64 {
	runtime.GC()
	runtime.GC() // the first only moves pooled objects aside
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

// The test is not parallel, because it measures the heap of the process.
func TestIdleConnectionKeepsNoLargeRequest(t *testing.T) {
	const connections = 8
	for _, secure := range []bool{false, true} {
		for _, size := range []int{200_000, 2_000_000} {
			large := strings.Repeat("x", size)
			for name, input := range map[string][][]string{
				"unknown command":      {{"NOSUCH", large}},
				"script argument":      {{"EVAL", "return 1", "0", large}},
				"longer than the next": {{"NOSUCH", "a", "b", large}, {"PING"}},
				"transaction":          {{"MULTI"}, {"EVAL", "return 1", "0", large}, {"EXEC"}},
			} {
				t.Run(fmt.Sprint(name, ",", size, " bytes,TLS=", secure), func(t *testing.T) {
					guests := dialMany(t, 1+connections, secure)
					run := func(g *guest) {
						for _, arguments := range input {
							g.send(string(wire.AppendRequest(nil, arguments...)))
							g.next()
						}
						g.want("PING", "+PONG") // the server has waited for input since
					}
					run(guests[0]) // what the node keeps once does not count
					before := liveHeap()
					for _, g := range guests[1:] {
						run(g)
					}
					// The buffers of crypto/tls, on both sides, have grown to a few records.
					if each := (liveHeap() - before) / connections; each > 100<<10 {
						t.Errorf("an idle connection keeps %d KiB more", each>>10)
					}
				})
			}
		}
	}
}

func dialMany(t *testing.T, count int, secure bool) (guests []*guest) {
	d := openDoor(t, func(config *setup) {
		if secure {
			config.TLS = &tls.Config{Certificates: []tls.Certificate{selfSigned(t)}}
		}
	})
	for range count {
		conn := d.dial().conn
		if secure {
			conn = tls.Client(conn, &tls.Config{InsecureSkipVerify: true})
		}
		g := newGuest(t, conn)
		g.want("PING", "+PONG")
		guests = append(guests, g)
	}
	return guests
}
