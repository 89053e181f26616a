package client_test

import (
	"bytes"
	"context"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/internal/testkit/testsize"
)

func TestCallersNeverSeeFullWindow(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for _, test := range []struct {
		name             string
		calls, nameBytes int
		hangs            bool
	}{{"burst", 9000, 1, false}, {"long names", 1000, 4000, false}, {"hung node", 4500, 1, true}} {
		if testing.Short() && test.calls > 1000 {
			continue // too many goroutines for the race detector
		}
		withFaults(t, func(t *testing.T, f *faultTest) {
			session := f.session(f.subject, 10*time.Second)
			var calls sync.WaitGroup
			if test.hangs { // one request stays behind when a late keepalive moves the client
				time.Sleep(3 * time.Second)
				f.links.hang(f.follower)
				calls.Go(func() { result(session.Lock(t.Context(), "job:first")) })
				time.Sleep(2500 * time.Millisecond)
			} else {
				f.links.delayCommand("LOCK.ACQUIRE", time.Millisecond)
			}
			var once sync.Once
			for i := range test.calls {
				calls.Go(func() {
					name := fmt.Sprintf("job%0*d", max(0, test.nameBytes-3), i)
					err := session.Do(t.Context(), name, func(context.Context, uint64) error { return nil })
					if err != nil {
						once.Do(func() { t.Errorf("%s: %v", test.name, err) })
					}
				})
			}
			calls.Wait()
		})
	}
}

func TestGrantsOfHotLockReachCallers(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	withFaults(t, func(t *testing.T, f *faultTest) {
		session, running := f.session(f.subject, time.Minute), timeout(t, 5*time.Second)
		f.links.delay(func(string, []byte) time.Duration { return 5 * time.Millisecond })
		var granted, used atomic.Int64
		var callers sync.WaitGroup
		callers.Go(func() {
			hot := client.WatchOptions{Names: []string{"job:hot"}}
			for event, err := range f.other.Watch(running, hot) {
				if err == nil && event.Type == "began" {
					granted.Add(1)
				}
			}
		})
		for i := range 250 {
			callers.Go(func() {
				for time.Sleep(time.Duration(i) * 2 * time.Millisecond); running.Err() == nil; {
					if held, err := session.Lock(timeout(t, 500*time.Millisecond), "job:hot"); err == nil {
						if running.Err() == nil {
							used.Add(1)
						}
						must(held.Release(t.Context()))
					}
				}
			})
		}
		callers.Wait()
		if used.Load() < 50 || used.Load() < granted.Load()*9/10 {
			t.Errorf("%d of %d grants reached a caller", used.Load(), granted.Load())
		}
	})
}

// The links take 4 ms for each resumed wait, so all of them need longer than the TTL.
func TestResumedWaitsDoNotDelayKeepalives(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	withFaults(t, func(t *testing.T, f *faultTest) {
		const waits = 1500
		session := f.session(f.subject, 3*time.Second)
		held := result(session.Lock(t.Context(), "job:important"))
		blocking := result(f.session(f.other, time.Hour).Lock(t.Context(), "job:busy"))
		var granted atomic.Int64
		var waiters sync.WaitGroup
		for range waits {
			waiters.Go(func() {
				if _, err := session.RWLock("job:busy").RLock(t.Context()); err == nil {
					granted.Add(1)
				}
			})
		}
		time.Sleep(5 * time.Second)
		f.links.delay(func(_ string, request []byte) time.Duration {
			return time.Duration(bytes.Count(request, []byte("ASYNC"))) * 4 * time.Millisecond
		})
		f.closeDoor(result(strconv.Atoi(f.follower)))
		time.Sleep(10 * time.Second)
		must(blocking.Release(t.Context()))
		waiters.Wait()
		if cause := context.Cause(held.Context()); cause != nil || granted.Load() != waits {
			t.Errorf("%d of %d waits were granted; the other lock: %v", granted.Load(), waits, cause)
		}
	})
}
