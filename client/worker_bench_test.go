package client

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// BenchmarkWorkerDo measures what a worker adds to each request, with the machine's own clock.
func BenchmarkWorkerDo(b *testing.B) {
	cluster := newFakeCluster()
	fakePool(cluster, func() []byte { return assignment(5, []any{0, 11, 2, 13}) })
	c, err := Dial(b.Context(), Options{Endpoints: []string{"a"}, Dialer: cluster.dial})
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { _ = c.Close() })
	config := WorkerConfig{ID: "a", Session: SessionOptions{TTL: time.Hour}}
	worker, err := c.Pool("orders").Join(b.Context(), config, nil)
	if err != nil {
		b.Fatal(err)
	}
	key := keyOfPartitionZero(worker)
	for len(worker.Owned()) < 2 {
		time.Sleep(time.Millisecond)
	}
	worker.joined = time.Now().Add(-workerStartTimeout)
	for name, work := range map[string]func(context.Context, uint64) error{
		"empty": func(context.Context, uint64) error { return nil },
		"asks":  func(ctx context.Context, _ uint64) error { return ctx.Err() },
		"waits": func(ctx context.Context, _ uint64) error {
			_ = ctx.Done()
			return nil
		},
	} {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				if err := worker.Do(b.Context(), key, work); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

// A read of the clock is a system call, and costs more than the rest of Do on some machines.
func TestWorkerDoReadsClockOnlyBeforeAndAfterWork(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := newFakeCluster()
		fakePool(cluster, func() []byte { return assignment(5, []any{0, 11, 2, 13}) })
		var reads atomic.Int64
		c := dialFake(t, cluster, func(options *Options) {
			options.Clock = func() time.Duration {
				reads.Add(1)
				return cluster.clock()
			}
		})
		defer finish(t, cluster, c)
		worker := joinFake(t, c, nil)
		reads.Store(0)
		err := worker.Do(t.Context(), keyOfPartitionZero(worker),
			func(context.Context, uint64) error { return nil })
		if err != nil || reads.Load() != 2 {
			t.Errorf("Do read the clock %d times, and returned %v", reads.Load(), err)
		}
	})
}

func keyOfPartitionZero(worker *Worker) string {
	key := "key"
	for worker.Partition(key) != 0 {
		key += "+"
	}
	return key
}
