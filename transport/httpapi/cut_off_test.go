package httpapi

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/internal/native"
	"github.com/coordd/coordd/transport"
	"github.com/coordd/coordd/transport/internal/eviction"
	"github.com/coordd/coordd/transport/peer/memnet"
	"github.com/coordd/coordd/transport/transporttest"
	"github.com/prometheus/client_golang/prometheus"
)

type connectorNode struct {
	transport.Node
	connected context.Context
}

func (n connectorNode) Connected() context.Context { return n.connected }

func TestCutOffNodeClosesIdleConnectionsGradually(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		check := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		connected, cutOff := context.WithCancel(t.Context())
		defer cutOff()
		node := connectorNode{Node: transporttest.NewFrozenNode(), connected: connected}
		network := memnet.New()
		server := NewServer(Config{
			Node: node, Metrics: prometheus.NewRegistry(),
			Native: newService(t, native.Config{Node: node}),
		})
		listener, err := network.Host("node").Listen("node:80")
		check(err)
		served := make(chan error, 1)
		go func() { served <- server.Serve(listener) }()
		defer func() { check(errors.Join(server.Shutdown(t.Context()), <-served)) }()

		const clients = 40
		closed := make(chan error, clients)
		for range clients {
			conn, err := network.Host("client").Dial(t.Context(), "node:80")
			check(err)
			_, err = io.WriteString(conn, "GET /livez HTTP/1.1\r\nHost: localhost\r\n\r\n")
			check(err)
			_, err = http.ReadResponse(bufio.NewReader(conn), nil)
			check(err)
			go func() {
				_, err := io.ReadAll(conn)
				closed <- errors.Join(err, conn.Close())
			}()
		}
		time.Sleep(eviction.Grace + eviction.Window)
		if len(closed) > 0 {
			t.Errorf("a ready node has closed %d connections", len(closed))
		}
		cutOff()
		time.Sleep(eviction.Window / 2)
		if count := len(closed); count < clients/3 || count > clients*2/3 {
			t.Errorf("%d of %d connections are closed after half of the window", count, clients)
		}
		time.Sleep(eviction.Window/2 + time.Second/2)
		if count := len(closed); count != clients {
			t.Errorf("%d of %d connections are closed after the window", count, clients)
		}
	})
}
