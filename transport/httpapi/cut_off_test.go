package httpapi

import (
	"bufio"
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"testing"
	"time"

	"github.com/coordd/coordd/transport"
	"github.com/coordd/coordd/transport/native"
	"github.com/prometheus/client_golang/prometheus"
)

type connectorNode struct {
	transport.Node
	connected context.Context
}

func (n connectorNode) Connected() context.Context { return n.connected }

func TestCutOffNodeClosesIdleConnections(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	connected, cutOff := context.WithCancel(t.Context())
	defer cutOff()
	node := connectorNode{connected: connected}
	server := NewServer(Config{
		Node: node, Metrics: prometheus.NewRegistry(),
		Native: native.New(node, nil, slog.New(slog.DiscardHandler)),
	})
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	check(err)
	served := make(chan error, 1)
	go func() { served <- server.Serve(listener) }()
	defer func() { check(errors.Join(server.Shutdown(t.Context()), <-served)) }()

	for _, wantClose := range []bool{false, true} {
		conn, err := net.Dial("tcp", listener.Addr().String())
		check(err)
		check(conn.SetDeadline(time.Now().Add(time.Minute)))
		_, err = io.WriteString(conn, "GET /livez HTTP/1.1\r\nHost: localhost\r\n\r\n")
		check(err)
		response, err := http.ReadResponse(bufio.NewReader(conn), nil)
		check(err)
		if response.StatusCode != http.StatusOK || response.Close != wantClose {
			t.Errorf("got %s with Close %t, want %t", response.Status, response.Close, wantClose)
		}
		cutOff()
		_, err = io.ReadAll(conn)
		check(errors.Join(err, conn.Close()))
	}
}
