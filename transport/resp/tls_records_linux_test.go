package resp

import (
	"context"
	"crypto/tls"
	"fmt"
	"sync/atomic"
	"testing"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport/transporttest"
)

func TestWaitingTLSRecordsShareBatches(t *testing.T) {
	t.Parallel()
	const writes = 600
	var batches atomic.Int64
	node, written := transporttest.NewFrozenNode(), make(chan struct{})
	node.Intercept = func(ctx context.Context, _ []command.Op) error {
		batches.Add(1)
		select {
		case <-written:
		case <-ctx.Done():
		}
		return nil
	}
	d := openDoor(t, func(config *Config) {
		config.Node, config.TLS = node, &tls.Config{Certificates: []tls.Certificate{selfSigned(t)}}
	})
	conn, err := tls.Dial("tcp", d.address, &tls.Config{InsecureSkipVerify: true})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close() }()
	g := newGuest(t, conn)
	g.want("CLIENT CAPA CONCURRENT", "+OK")
	for range writes {
		g.send(request("INCR counter"))
	}
	close(written)
	for i := 1; i <= writes; i++ {
		if got, want := show(g.next()), fmt.Sprint(":", i); got != want {
			t.Fatalf("got %s, want %s", got, want)
		}
	}
	// The last few records are in the buffer of crypto/tls, and are read one by one.
	if batches.Load() > writes/4 {
		t.Errorf("%d writes ran in %d batches, want at most %d", writes, batches.Load(), writes/4)
	}
}
