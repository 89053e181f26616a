package gossip

import (
	"io"
	"log"
	"net"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"
)

func TestSurplusConnectionsAreClosed(t *testing.T) {
	settings := memberlist.DefaultLANConfig()
	settings.BindAddr, settings.BindPort, settings.TCPTimeout = "127.0.0.1", 0, time.Hour
	settings.Logger = log.New(io.Discard, "", 0)
	list, err := create(*settings, 2)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = list.Shutdown() }()
	address := list.LocalNode().Address()
	var conns [3]net.Conn
	for i := range conns {
		if conns[i], err = net.Dial("tcp", address); err != nil {
			t.Fatal(err)
		}
		defer func() { _ = conns[i].Close() }()
	}
	_ = conns[2].SetReadDeadline(time.Now().Add(time.Minute))
	if _, err := conns[2].Read(make([]byte, 1)); err != io.EOF {
		t.Fatalf("the third connection reads %v, want EOF", err)
	}
	_ = conns[0].Close()
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(10 * time.Millisecond) {
		if _, err := list.Join([]string{address}); err == nil {
			return
		} else if time.Now().After(deadline) {
			t.Fatalf("a closed connection does not make room: %v", err)
		}
	}
}
