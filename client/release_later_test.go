package client

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/client/internal/conn"
	"github.com/coordd/coordd/transport/resp/wire"
)

// failFirstRelease gives the next release an outcome. All other requests are answered.
func failFirstRelease(cluster *fakeCluster, first requestOutcome) {
	failed := false
	cluster.script(func(_ string, words []string) requestOutcome {
		if words[0] != "LOCK.RELEASE" || failed {
			return answered
		}
		failed = true
		return first
	})
}

func heldNames(cluster *fakeCluster) []string {
	cluster.mu.Lock()
	defer cluster.mu.Unlock()
	return cluster.locks.held()
}

func TestReleaseLaterIsSentWithTheNextRequestOrAfterTheDelay(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T, cluster *fakeCluster, _ *Client, session *Session) {
		first := mustTry(t, session, "first")
		first.ReleaseLater()
		if cause := context.Cause(first.Context()); cause != ErrReleased ||
			first.State() != StateReleased || first.Remaining() != 0 {
			t.Errorf("cause %v, state %v", cause, first.State())
		}
		want := func(releases int, when string) {
			t.Helper()
			synctest.Wait()
			if cluster.commands("LOCK.RELEASE") != releases {
				t.Errorf("%d releases %s, want %d", cluster.commands("LOCK.RELEASE"), when, releases)
			}
		}
		want(0, "before the next request")
		second := mustTry(t, session, "second")
		want(1, "after the next request")
		second.ReleaseLater()
		second.ReleaseLater()
		time.Sleep(conn.MaxWriteDelay)
		want(2, "after the delay")
		mustRelease(t, second)
		want(2, "after Release of the same handle")
	})
}

// The handles are of one reentrant hold, so a release that ran twice would free it.
func TestS17_ReleaseLaterIsRetriedAndRunsOnce(t *testing.T) {
	t.Parallel()
	for _, first := range []requestOutcome{cutBefore, cutAfter, ignored, unheard, loading} {
		inBubble(t, func(t *testing.T, cluster *fakeCluster, _ *Client, session *Session) {
			outer := mustTry(t, session, "job", Owner("me"), Reentrant())
			inner := mustTry(t, session, "job", Owner("me"), Reentrant())
			failFirstRelease(cluster, first)
			inner.ReleaseLater()
			time.Sleep(time.Minute)
			stillHeld(t, cluster, "job")
			failFirstRelease(cluster, first)
			outer.ReleaseLater()
			time.Sleep(time.Minute)
			stillHeld(t, cluster)
			if err := session.err(); err != nil {
				t.Errorf("the session ended: %v", err)
			}
		})
	}
}

// The first node refuses the release and runs what follows it.
func TestS17_AcquireThatOvertakesReleaseLaterGetsANewGrant(t *testing.T) {
	t.Parallel()
	for name, options := range map[string][]LockOption{
		"new owner": nil, "named owner": {Owner("me")}, "reentrant": {Owner("me"), Reentrant()},
	} {
		for _, acquire := range []func(*Session, context.Context, string, ...LockOption) (*Held, error){
			(*Session).TryLock, (*Session).Lock,
		} {
			inBubble(t, func(t *testing.T, cluster *fakeCluster, _ *Client, session *Session) {
				first := mustTry(t, session, "job", options...)
				failFirstRelease(cluster, loading)
				first.ReleaseLater()
				second, err := acquire(session, t.Context(), "job", options...)
				if err != nil || second.Token() <= first.Token() {
					t.Fatalf("%s: no new grant: %v", name, err)
				}
				stillHeld(t, cluster, "job")
				mustRelease(t, second)
				stillHeld(t, cluster)
			})
		}
	}
}

// Otherwise the cluster could see the owner hold one lock and wait for another, and report a
// deadlock.
func TestNamedOwnerWaitsForItsReleasesOfOtherLocks(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T, cluster *fakeCluster, _ *Client, session *Session) {
		first := mustTry(t, session, "first", Owner("me"))
		failFirstRelease(cluster, ignored)
		first.ReleaseLater()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, err := session.Lock(ctx, "second", Owner("me"))
		if !errors.Is(err, context.DeadlineExceeded) || !Definite(err) {
			t.Errorf("got %v, want a definite timeout", err)
		}
		mustTry(t, session, "second", Owner("me"))
		if held := heldNames(cluster); len(held) != 1 || held[0] != "second" {
			t.Errorf("held: %v", held)
		}
	})
}

func TestReleaseIsRetriedWhileTheReplyWindowIsFull(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T, cluster *fakeCluster, _ *Client, session *Session) {
		held, refusals := mustTry(t, session, "job"), 0
		cluster.answer("LOCK.RELEASE", func([]string) []byte {
			refusals++
			if refusals == 3 {
				delete(cluster.answers, "LOCK.RELEASE")
			}
			return wire.AppendError(nil, windowFullReply)
		})
		mustRelease(t, held)
		stillHeld(t, cluster)
	})
}

func TestRefusedReleaseLaterIsReported(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster, events := newFakeCluster(), make(chan ReleaseEvent, 2)
		c := dialFake(t, cluster, func(options *Options) {
			options.Hooks = &Hooks{ReleaseFailed: func(event ReleaseEvent) { events <- event }}
		})
		defer finish(t, cluster, c)
		session := openSession(t, c, 10*time.Second)
		mustTry(t, session, "other").ReleaseLater()
		held := mustTry(t, session, "job")
		cluster.answer("LOCK.RELEASE", func([]string) []byte {
			return wire.AppendError(nil, "NOPERM this user may only read")
		})
		held.ReleaseLater()
		if event := <-events; !hasCode(event.Err, "NOPERM") || event.Names[0] != "job" ||
			event.Token != held.Token() || event.Session != session.ID() {
			t.Errorf("event %+v", event)
		}
		if err := held.Release(t.Context()); !hasCode(err, "NOPERM") || Definite(err) {
			t.Errorf("Release returned %v", err)
		}
		sent := cluster.commands("LOCK.RELEASE")
		time.Sleep(2 * maxPause)
		if cluster.commands("LOCK.RELEASE") != sent {
			t.Error("a denied release was repeated")
		}
	})
}

func TestCloseWaitsForReleaseLater(t *testing.T) {
	t.Parallel()
	for _, first := range []requestOutcome{answered, cutBefore, loading} {
		inBubble(t, func(t *testing.T, cluster *fakeCluster, c *Client, session *Session) {
			held := mustTry(t, session, "job")
			failFirstRelease(cluster, first)
			held.ReleaseLater()
			if err := c.Close(); err != nil || len(heldNames(cluster)) != 0 {
				t.Errorf("Close returned %v; held: %v", err, heldNames(cluster))
			}
		})
	}
}

// A program that stops on a signal often closes its session with a context that has ended.
func TestCloseSendsReleaseLaterOfAClosedSession(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T, cluster *fakeCluster, c *Client, session *Session) {
		mustTry(t, session, "job").ReleaseLater()
		ended, cancel := context.WithCancel(t.Context())
		cancel()
		if err := session.Close(ended); err != nil {
			t.Error(err)
		}
		if err := c.Close(); err != nil || len(heldNames(cluster)) != 0 {
			t.Errorf("Close returned %v; held: %v", err, heldNames(cluster))
		}
	})
}

func TestCloseGivesUpOnReleaseLater(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T, cluster *fakeCluster, c *Client, session *Session) {
		held, unreleased := mustTry(t, session, "job"), mustTry(t, session, "other")
		cluster.script(func(string, []string) requestOutcome { return loading })
		held.ReleaseLater()
		began := time.Now()
		if err := c.Close(); err != errReleasesPending || time.Since(began) != DefaultAttemptTimeout {
			t.Errorf("Close returned %v after %v", err, time.Since(began))
		}
		unreleased.ReleaseLater()
		mustRelease(t, unreleased)
		mustRelease(t, held)
	})
}

func TestReleaseDoesNotOutwaitItsSession(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T, cluster *fakeCluster, c *Client, _ *Session) {
		held := mustTry(t, openSession(t, c, time.Second), "job")
		cluster.script(func(string, []string) requestOutcome { return ignored })
		began := time.Now()
		mustRelease(t, held)
		if time.Since(began) > time.Second {
			t.Errorf("Release took %v", time.Since(began))
		}
	})
}
