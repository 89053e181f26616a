package resp

import (
	"context"
	"errors"
	"net"
	"testing"
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport/transporttest"
)

func TestHalfClosedConnectionGetsSlowReplies(t *testing.T) {
	t.Parallel()
	node := transporttest.NewFrozenNode()
	node.Intercept = func(context.Context, []command.Op) error {
		time.Sleep(2 * slowCommand) // only TCP can half-close, so this cannot use synctest
		return nil
	}
	client := openDoorOver(t, node, nil).dial()
	client.send(request("SET job me") + request("DEL job"))
	if err := client.conn.(*net.TCPConn).CloseWrite(); err != nil {
		t.Fatal(err)
	}
	if got := show(client.next()) + " " + show(client.next()); got != "+OK :1" {
		t.Errorf("replies: %s", got)
	}
	client.wantClosed()
}

func TestHalfClosedConnectionGetsConcurrentReplies(t *testing.T) {
	t.Parallel()
	h := newBlockedClient(t, "CONCURRENT")
	h.overtake(2)
	if err := h.conn.(*net.TCPConn).CloseWrite(); err != nil {
		t.Fatal(err)
	}
	time.Sleep(2 * slowCommand)
	h.outcome <- nil
	h.wantGrants(1, 2)
	h.wantClosed()
}

// resetConnection closes a connection in a way that the server can tell from a half-close.
func resetConnection(t *testing.T, conn net.Conn) {
	t.Helper()
	if err := errors.Join(conn.(*net.TCPConn).SetLinger(0), conn.Close()); err != nil {
		t.Fatal(err)
	}
}
