package client_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/coordd/coordd/client"
)

func TestS23_CampaignRetriedAfterStallHasOneLeader(t *testing.T) {
	t.Parallel()
	withFaultsFor(t, featureUser, func(t *testing.T, f *faultTest) {
		session := f.session(f.subject, time.Minute)
		for i := range 10 {
			election := f.subject.Election(fmt.Sprint("job:scheduler", i))
			resumes := time.Now().Add(1500 * time.Millisecond)
			f.links.delay(func(string, []byte) time.Duration { return time.Until(resumes) })
			_, err := election.Campaign(timeout(t, time.Second), session, "a", client.Owner("a"))
			if !errors.Is(err, context.DeadlineExceeded) {
				t.Fatalf("got %v, want a timeout", err)
			}
			own := result(election.Campaign(timeout(t, time.Second), session, "a", client.Owner("a")))
			time.Sleep(time.Second)
			if err := own.Check(t.Context()); err != nil {
				t.Error(err)
			}
		}
	})
}

func TestOwnerWaitsForItsTimedOutRelease(t *testing.T) {
	t.Parallel()
	withFaults(t, func(t *testing.T, f *faultTest) {
		mutex := f.session(f.subject, time.Minute).Mutex("job", client.Owner("a"))
		first := result(mutex.Lock(t.Context()))
		f.links.delayCommand("LOCK.RELEASE", time.Second)
		if first.Release(timeout(t, time.Millisecond)) == nil {
			t.Fatal("Release did not time out")
		}
		if second, err := mutex.Lock(t.Context()); err != nil || second.Token() <= first.Token() {
			t.Errorf("the second Lock returned %v, or the old token", err)
		}
	})
}

func TestCheckEndsContextOfLostLock(t *testing.T) {
	t.Parallel()
	withFaultsFor(t, checkUser, func(t *testing.T, f *faultTest) {
		held := result(f.session(f.subject, time.Hour).Lock(t.Context(), "job"))
		result(f.other.KillSession(t.Context(), held.Session().ID(), "test", true))
		err := held.Check(t.Context())
		if !errors.Is(err, client.ErrLost) || !errors.Is(context.Cause(held.Context()), err) {
			t.Errorf("Check returned %v, and the lock is %v", err, held.State())
		}
	})
}

// A keepalive lists 64 losses, and nothing is pushed before a connection's first keepalive.
func TestS05_OneKeepaliveRevealsAllLosses(t *testing.T) {
	t.Parallel()
	withFaults(t, func(t *testing.T, f *faultTest) {
		session := f.session(f.subject, time.Minute)
		kept := result(session.Lock(t.Context(), "job:kept"))
		var lost []*client.Held
		for range 100 {
			lost = append(lost, result(session.RWLock("job").RLock(t.Context())))
		}
		result(f.other.ForceUnlock(t.Context(), "job", client.Force{Reason: "test"}))
		time.Sleep(21 * time.Second)
		for i, held := range lost {
			if held.Context().Err() == nil {
				t.Fatalf("reader %d was not told", i)
			}
		}
		must(kept.Context().Err())
	})
}

func TestShortMaxHoldIsUsable(t *testing.T) {
	t.Parallel()
	withFaults(t, func(t *testing.T, f *faultTest) {
		const limit = 500 * time.Millisecond
		session, rival := f.session(f.subject, time.Hour), f.session(f.other, time.Hour)
		for _, owner := range []string{"", "a"} {
			for _, queued := range []bool{false, true} {
				time.Sleep(5 * time.Second)
				if queued {
					time.AfterFunc(5*time.Second, result(rival.Lock(t.Context(), "job")).ReleaseLater)
				}
				held := result(session.Lock(t.Context(), "job", client.MaxHold(limit), client.Owner(owner)))
				if left := held.Remaining(); left < limit*6/10 {
					t.Errorf("owner %q, queued %t: only %v remain", owner, queued, left)
				}
				next := result(rival.Lock(t.Context(), "job"))
				if held.Context().Err() == nil {
					t.Errorf("owner %q, queued %t: the context outlived the hold", owner, queued)
				}
				releaseLost(t.Context(), held)
				must(next.Release(t.Context()))
			}
		}
	})
}

func TestLockDelayAppliesOnlyWithoutRelease(t *testing.T) {
	t.Parallel()
	const delay = 5 * time.Second
	for _, test := range []struct {
		name string
		end  func(*faultTest, *client.Held)
		free time.Duration // after the grant
	}{
		{"release", func(f *faultTest, h *client.Held) { must(h.Release(f.t.Context())) }, 0},
		{"close", func(f *faultTest, h *client.Held) { must(h.Session().Close(f.t.Context())) }, 0},
		{"expiry", func(f *faultTest, _ *client.Held) { must(f.subject.Close()) }, 2*time.Second + delay},
		{"max hold", func(*faultTest, *client.Held) {}, 4*time.Second + delay},
	} {
		withFaults(t, func(t *testing.T, f *faultTest) {
			rival, began := f.session(f.other, time.Minute), time.Now()
			test.end(f, result(f.session(f.subject, 2*time.Second).Lock(t.Context(), "job",
				client.LockDelay(delay), client.MaxHold(4*time.Second))))
			result(rival.Lock(t.Context(), "job"))
			if took := time.Since(began).Round(time.Second); took != test.free {
				t.Errorf("%s: the lock was free after %v, want %v", test.name, took, test.free)
			}
		})
	}
}

func TestHolderLearnsOfCancel(t *testing.T) {
	t.Parallel()
	withFaults(t, func(t *testing.T, f *faultTest) {
		held := result(f.session(f.subject, time.Minute).Lock(t.Context(), "job"))
		by := held.Session().Credentials()
		result(f.other.Do(t.Context(), "LOCK.CANCEL", "job", held.ID(), "SESSION", by.Session, by.Secret))
		time.Sleep(21 * time.Second)
		if held.State() != client.StateLost {
			t.Errorf("after a keepalive the lock is %v", held.State())
		}
	})
}
