package client_test

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/coordd/coordd/client"
)

// The first waiter of a contended lease is always about to time out.
func TestContendedLeaseKeepsGranting(t *testing.T) {
	t.Parallel()
	withFaults(t, func(t *testing.T, f *faultTest) {
		running := timeout(t, 5*time.Second)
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
		for i := range 40 {
			callers.Go(func() {
				for time.Sleep(time.Duration(i) * 12 * time.Millisecond); running.Err() == nil; {
					lease, err := f.subject.Lease(timeout(t, 500*time.Millisecond), "job:hot", time.Hour)
					if err != nil {
						continue
					}
					if running.Err() == nil {
						used.Add(1)
					}
					time.Sleep(50 * time.Millisecond)
					must(lease.Release(t.Context()))
				}
			})
		}
		callers.Wait()
		if used.Load() < 40 || used.Load() < granted.Load()*9/10 {
			t.Errorf("%d of %d grants reached a caller", used.Load(), granted.Load())
		}
		time.Sleep(time.Second)
		f.wantState("job:hot", "free")
	})
}

func TestS23_LateLeaseIsReleased(t *testing.T) {
	t.Parallel()
	type take func(*client.Client, context.Context, string, time.Duration,
		...client.LockOption) (*client.Lease, error)
	for _, take := range []take{(*client.Client).TryLease, (*client.Client).Lease} {
		withFaults(t, func(t *testing.T, f *faultTest) {
			f.links.delay(func(string, []byte) time.Duration { return 10 * time.Millisecond })
			// The caller leaves at each stage, from the handshake to the first renewal.
			for after := time.Millisecond; after < 120*time.Millisecond; after += 4 * time.Millisecond {
				ctx, cancel := context.WithCancel(t.Context())
				time.AfterFunc(after, cancel)
				if lease, err := take(f.subject, ctx, "job", time.Hour); err == nil {
					must(lease.Release(t.Context()))
				}
				time.Sleep(time.Second)
				f.wantState("job", "free")
			}
		})
	}
}

// The user may not look for the grant, so only the late reply can tell the client about it.
func TestS23_LeaseIsReleasedByItsLateReply(t *testing.T) {
	t.Parallel()
	plan := []injection{{step{"LOCK.ACQUIRE", 1}, stalledAfter}}
	for nth := range 100 {
		plan = append(plan, injection{step{"LOCK.INFO", nth}, denied})
	}
	operation := func(k *trial) {
		_, err := k.subject.Lease(k.cancelledAfter(time.Second), k.name, time.Hour)
		if k.mayFail(err) {
			k.errorf("Lease succeeded")
		}
		time.Sleep(stallTime)
		if info := result(k.other.Info(k.ctx, k.name)); info.State != "free" {
			k.errorf("the lease is %s", info.State)
		}
	}
	runTrials(t, func(k *trial) { k.run(operation, lockUser, noRival) }, [][]injection{plan})
}
