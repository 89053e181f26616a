package client

import (
	"context"
	"errors"
	"strconv"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func keyInPartition(w *Worker, partition int) string {
	for i := 0; ; i++ {
		if key := strconv.Itoa(i); w.Partition(key) == partition {
			return key
		}
	}
}

// In the table of fakePool, worker "b" owns partition 1 and partition 3 has no owner.
func TestDoAfterJoinWaitsForFirstOwner(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name      string
		partition int
		owner     string // gets partition 3 after one second
		timeout   time.Duration
		wantToken uint64
		wantOwner string
		wantWait  time.Duration
	}{
		{name: "assigned here", partition: 3, owner: "a", wantToken: 20, wantWait: time.Second},
		{name: "assigned elsewhere", partition: 3, owner: "b", wantOwner: "b", wantWait: time.Second},
		{name: "owned elsewhere", partition: 1, wantOwner: "b"},
		{name: "never assigned", partition: 3, wantWait: workerStartTimeout},
		{name: "context ends", partition: 3, timeout: 2 * time.Second, wantWait: 2 * time.Second},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cluster := newFakeCluster()
				var assigned atomic.Bool
				fakePool(cluster, func() []byte {
					if assigned.Load() {
						return assignment(6, []any{3, 20})
					}
					return assignment(5, nil)
				})
				c := dialFake(t, cluster, nil)
				defer finish(t, cluster, c)
				worker := joinFake(t, c, nil)
				if tc.owner != "" {
					time.AfterFunc(time.Second, func() {
						assigned.Store(tc.owner == "a")
						cluster.pushTable(tableMap("7-0", 4, 5, 6, true, nil, 3, tc.owner, 20, 1))
						cluster.pushSync()
					})
				}
				ctx := t.Context()
				if tc.timeout > 0 {
					var cancel context.CancelFunc
					ctx, cancel = context.WithTimeout(ctx, tc.timeout)
					defer cancel()
				}
				var got uint64
				start := time.Now()
				err := worker.Do(ctx, keyInPartition(worker, tc.partition),
					func(_ context.Context, token uint64) error {
						got = token
						return nil
					})
				if waited := time.Since(start); got != tc.wantToken || waited != tc.wantWait {
					t.Errorf("token %d after %v, want %d after %v", got, waited, tc.wantToken, tc.wantWait)
				}
				refusal, refused := errors.AsType[*NotOwnerError](err)
				if refused != (tc.wantToken == 0) || refused && refusal.Owner != tc.wantOwner {
					t.Errorf("Do returned %v", err)
				}
				if errors.Is(err, context.DeadlineExceeded) != (tc.timeout > 0) {
					t.Errorf("Do returned %v with a timeout of %v", err, tc.timeout)
				}
			})
		})
	}
}
