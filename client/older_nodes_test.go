package client

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/coordd/coordd/transport/resp/wire"
)

// The fake cluster behaves like a node of release 0.5 in these tests.

func denyCommand([]string) []byte { return wire.AppendError(nil, "NOPERM no permissions") }

func TestDeniedCancelIsLoggedWithoutLogger(t *testing.T) {
	var logged bytes.Buffer
	defer slog.SetDefault(slog.Default())
	slog.SetDefault(slog.New(slog.NewTextHandler(&logged, nil)))
	inBubble(t, func(t *testing.T, cluster *fakeCluster, _ *Client, session *Session) {
		mustTry(t, session, "job")
		cluster.answer("LOCK.CANCEL", denyCommand)
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(time.Second, cancel)
		if _, err := session.Lock(ctx, "job"); err == nil {
			t.Fatal("Lock succeeded")
		}
		time.Sleep(5 * time.Second)
		if cluster.commands("LOCK.CANCEL") != 1 {
			t.Errorf("the cancel was sent %d times", cluster.commands("LOCK.CANCEL"))
		}
	})
	if !strings.Contains(logged.String(), "names=[job]") {
		t.Errorf("the default logger got %q", logged.String())
	}
}

func TestUnlistedLossesAreFoundWithoutFenceCheck(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T, cluster *fakeCluster, _ *Client, session *Session) {
		kept, lost := mustTry(t, session, "kept"), mustTry(t, session, "lost")
		cluster.answer("FENCE.CHECK", denyCommand)
		cluster.answer("SESSION.INFO", func([]string) []byte {
			return fmt.Appendf(nil, "%%1\r\n+holds\r\n*1\r\n%s", appendPairs("waiter", kept.ID()))
		})
		cluster.answer("SESSION.RENEW", func([]string) []byte {
			now := cluster.now()
			return appendPairs("now_ms", now, "deadline_ms", now+10_000, "losses_total", int64(1))
		})
		time.Sleep(15 * time.Second)
		if kept.State() != StateHeld || lost.State() != StateLost {
			t.Errorf("the listed lock is %v, and the other is %v", kept.State(), lost.State())
		}
	})
}

func TestRequestNumbersAreCheckedWithoutSessionMark(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T, cluster *fakeCluster, _ *Client, session *Session) {
		session.Credentials()
		cluster.answer("LOCK.RELEASE", func([]string) []byte {
			return wire.AppendError(nil, "STALE the low-water mark has passed it")
		})
		time.Sleep(5 * time.Second)
		if session.State() != StateLost {
			t.Errorf("an adopted session is %v", session.State())
		}
	})
}

func TestCloseIsRepeatedWithoutItsNumber(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T, cluster *fakeCluster, _ *Client, session *Session) {
		cluster.answer("SESSION.CLOSE", func(words []string) []byte {
			if len(words) != 3 {
				return wire.AppendError(nil, "ERR wrong number of arguments for 'session.close' command")
			}
			return wire.AppendStatus(nil, "OK")
		})
		if err := session.Close(t.Context()); err != nil {
			t.Error(err)
		}
	})
}
