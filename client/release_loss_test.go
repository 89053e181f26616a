package client

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func wantLoss(t *testing.T, err error, reason LossReason) {
	t.Helper()
	if lost, ok := errors.AsType[*LostError](err); !ok || lost.Reason != reason {
		t.Errorf("got %v, want the loss %q", err, reason)
	}
	if Definite(err) {
		t.Errorf("%v says that the release had no effect", err)
	}
}

// mustReleaseLost releases a lock that was lost, and allows no other error.
func mustReleaseLost(t *testing.T, held *Held) {
	t.Helper()
	err, lost := held.Release(t.Context()), context.Cause(held.Context())
	if !errors.Is(err, ErrLost) || err.Error() != lost.Error() {
		t.Fatalf("the release returned %v, want %v", err, lost)
	}
}

func TestReleaseFreesLostLockAndReturnsLoss(t *testing.T) {
	t.Parallel()
	for _, later := range []bool{false, true} {
		inBubble(t, func(t *testing.T, _ *fakeCluster, c *Client, session *Session) {
			held := mustTry(t, session, "job")
			if _, err := c.ForceUnlock(t.Context(), "job", Force{Reason: "stuck"}); err != nil {
				t.Fatal(err)
			}
			<-held.Context().Done()
			if later {
				held.ReleaseLater()
			}
			wantLoss(t, held.Release(t.Context()), LossForced)
			wantLoss(t, held.Release(t.Context()), LossForced)
			mustRelease(t, mustTry(t, session, "job"))
		})
	}
}

// After a suspend, the deadline has passed before any timer has fired.
func TestReleaseNoticesPassedDeadline(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := newFakeCluster()
		var suspended atomic.Int64
		c := dialFake(t, cluster, func(o *Options) {
			o.Clock = func() time.Duration { return cluster.clock() + time.Duration(suspended.Load()) }
		})
		defer finish(t, cluster, c)
		session := openSession(t, c, 10*time.Second)
		held, early := mustTry(t, session, "job"), mustTry(t, session, "early")
		mustRelease(t, early)
		suspended.Store(int64(time.Minute))
		wantLoss(t, held.Release(t.Context()), LossUnrenewed)
		mustRelease(t, early)
	})
}

// The work has stopped before the release begins, so a later loss does not concern it.
func TestReleaseIgnoresLaterLossAndClose(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T, cluster *fakeCluster, c *Client, session *Session) {
		closed := openSession(t, c, 10*time.Second)
		held := mustTry(t, closed, "closed")
		if err := closed.Close(t.Context()); err != nil {
			t.Fatal(err)
		}
		mustRelease(t, held)

		held = mustTry(t, session, "job")
		cluster.script(func(string, []string) requestOutcome { return ignored })
		mustRelease(t, held)
		if cause := context.Cause(session.Context()); !errors.Is(cause, ErrLost) {
			t.Errorf("the session ended with %v", cause)
		}
	})
}

func TestReleaseOfLeaseReturnsItsExpiry(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T, cluster *fakeCluster, c *Client, _ *Session) {
		for _, late := range []bool{false, true} {
			lease, err := c.TryLease(t.Context(), "job", 10*time.Second)
			if err != nil {
				t.Fatal(err)
			}
			time.Sleep(lease.Remaining() - time.Millisecond)
			if late {
				time.Sleep(time.Millisecond)
				wantLoss(t, lease.Release(t.Context()), LossExpired)
			} else if err := lease.Release(t.Context()); err != nil {
				t.Error(err)
			}
			stillHeld(t, cluster)
		}
	})
}
