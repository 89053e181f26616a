//go:build integration

package relay

import (
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"time"
)

func TestDelayedRelayDeliversLateAndInOrder(t *testing.T) {
	const delay = 5 * time.Millisecond
	server, _ := startEcho(t)
	link, err := NewDelayed("127.0.0.1:0", server, delay)
	if err != nil {
		t.Fatal(err)
	}
	defer link.Close()
	conn, replies := dial(t, link)
	var sent strings.Builder
	began := time.Now()
	for i := range 10 { // more than one buffer in all
		if _, err := fmt.Fprintf(io.MultiWriter(conn, &sent), "%10000d\n", i); err != nil {
			t.Fatal(err)
		}
	}
	if err := conn.(*net.TCPConn).CloseWrite(); err != nil {
		t.Fatal(err)
	}
	if _, err := replies.Peek(1); err != nil || time.Since(began) < 2*delay {
		t.Errorf("the first byte returned after %v (%v)", time.Since(began), err)
	}
	if got, err := io.ReadAll(replies); err != nil || string(got) != sent.String() {
		t.Errorf("the %d bytes received differ from the %d sent (%v)", len(got), sent.Len(), err)
	}
}
