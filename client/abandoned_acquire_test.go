package client

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/transport/resp/wire"
)

// Canceling an acquire while the client looks up its waiter over a new connection must remove the
// waiter from the queue.
func TestS23_CancelDuringReconnectRemovesWaiter(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T, cluster *fakeCluster, _ *Client, session *Session) {
		defer mustRelease(t, mustTry(t, session, "job"))
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan error)
		go func() {
			_, err := session.Lock(ctx, "job")
			done <- err
		}()
		synctest.Wait()
		cluster.script(func(_ string, words []string) requestOutcome {
			if words[0] == "LOCK.ACQUIRE" {
				return loading
			}
			return answered
		})
		for _, endpoint := range []string{"a", "b", "c"} {
			cluster.cut(endpoint)
		}
		time.Sleep(time.Second)
		cancel()
		<-done //nolint:errcheck // the canceled call only has to end
		time.Sleep(5 * time.Second)
		stillHeld(t, cluster, "job")
	})
}

// A node can reject the retry of an acquire whose first reply was lost. The first attempt may still
// have succeeded, so the client must cancel it.
func TestS23_RejectedRetryLeavesNoHold(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T, cluster *fakeCluster, _ *Client, session *Session) {
		tries := 0
		cluster.script(func(_ string, words []string) requestOutcome {
			if words[0] != "LOCK.ACQUIRE" {
				return answered
			}
			tries++
			return []requestOutcome{answered, cutAfter, full}[min(tries, 2)]
		})
		if _, err := session.TryLock(t.Context(), "job"); err == nil {
			t.Error("TryLock succeeded, want an error")
		}
		time.Sleep(5 * time.Second)
		stillHeld(t, cluster)
	})
}

// The low-water mark must not advance past an acquire with a pending cancel. Otherwise the cluster
// would forget the request that the cancel refers to.
func TestS23_LowWaterMarkWaitsForCancel(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T, cluster *fakeCluster, _ *Client, session *Session) {
		refusals := 0
		cluster.script(func(_ string, words []string) requestOutcome {
			switch {
			case words[0] == "LOCK.ACQUIRE" && words[1] == "a":
				return unheard
			case words[0] == "LOCK.CANCEL" && refusals < 6:
				refusals++
				return loading
			}
			return answered
		})
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := session.TryLock(ctx, "a"); err == nil {
			t.Error("TryLock succeeded, want a timeout")
		}
		for range 3 {
			mustRelease(t, mustTry(t, session, "b"))
		}
		time.Sleep(15 * time.Second)
		stillHeld(t, cluster)
	})
}

// Do releases the lock before it returns, even if the context was canceled.
func TestDoReleasesBeforeReturning(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T, cluster *fakeCluster, _ *Client, session *Session) {
		ctx, cancel := context.WithCancel(t.Context())
		_ = session.Do(ctx, "job", func(context.Context, uint64) error {
			cancel()
			return nil
		})
		if cluster.commands("LOCK.RELEASE") != 1 {
			t.Error("Do returned while the lock was still held")
		}
	})
}

// A lease that was granted after a wait is renewed before it is returned. If the renewal fails, the
// lock is released immediately, whatever its TTL.
func TestS23_LeaseIsReleasedIfFirstRenewalFails(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T, cluster *fakeCluster, c *Client, _ *Session) {
		cluster.script(func(_ string, words []string) requestOutcome {
			if words[0] == "LOCK.RENEW" {
				return loading
			}
			return answered
		})
		if _, err := c.Lease(t.Context(), "job", time.Hour); err == nil {
			t.Error("Lease succeeded, want an error")
		}
		time.Sleep(5 * time.Second)
		stillHeld(t, cluster)
	})
}

// A leader stops its work before a transfer, so it must resign if the transfer gets no reply.
func TestS23_TransferTimeoutResigns(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T, cluster *fakeCluster, c *Client, session *Session) {
		cluster.answer("ELECTION.CANDIDATES", func([]string) []byte {
			return append(wire.AppendArrayHeader(nil, 1), appendPairs("owner", "node-2")...)
		})
		cluster.script(func(_ string, words []string) requestOutcome {
			if words[0] == "ELECTION.TRANSFER" {
				return loading
			}
			return answered
		})
		leadership, err := c.Election("region").Campaign(t.Context(), session, "10.0.0.1")
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := leadership.Transfer(ctx, "node-2"); err == nil {
			t.Error("Transfer succeeded, want a timeout")
		}
		time.Sleep(5 * time.Second)
		stillHeld(t, cluster)
	})
}

// An owner whose TryLock failed may try again.
func TestOwnerCanRetryAfterHeldError(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T, _ *fakeCluster, _ *Client, session *Session) {
		first := mustTry(t, session, "job")
		var held *HeldError
		_, err := session.TryLock(t.Context(), "job", Owner("worker-7"))
		if !errors.As(err, &held) || held.ID != first.ID() {
			t.Errorf("got %v", err)
		}
		mustRelease(t, first)
		mustRelease(t, mustTry(t, session, "job", Owner("worker-7")))
	})
}
