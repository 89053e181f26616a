package client

import (
	"bytes"
	"context"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/coordd/coordd/transport/resp/wire"
)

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

func TestRequestNumbersAreCheckedWithoutSessionMark(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T, cluster *fakeCluster, _ *Client, session *Session) {
		session.Credentials()
		cluster.answer("SESSION.MARK", denyCommand)
		cluster.answer("LOCK.RELEASE", func([]string) []byte {
			return wire.AppendError(nil, "STALE the low-water mark has passed it")
		})
		time.Sleep(5 * time.Second)
		if session.State() != StateLost {
			t.Errorf("an adopted session is %v", session.State())
		}
	})
}
