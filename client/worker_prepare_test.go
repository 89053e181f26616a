package client_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/internal/testkit"
)

// warmer is a watcher that needs time to load a partition, and checks the order of its calls.
type warmer struct {
	watcher
	load time.Duration

	mu       sync.Mutex
	prepared map[int]bool // true once loaded
	calls    map[string]int
}

func newWarmer(world *owners, name string, load time.Duration) *warmer {
	return &warmer{
		watcher: watcher{world: world, name: name}, load: load,
		prepared: map[int]bool{}, calls: map[string]int{},
	}
}

func (w *warmer) OnPrepare(ctx context.Context, partition int, from client.Member) {
	w.mu.Lock()
	if _, twice := w.prepared[partition]; twice || from.Address != from.ID+":80" {
		w.world.t.Errorf("%s prepares %d from %+v; twice: %t", w.name, partition, from, twice)
	}
	w.prepared[partition] = false
	w.calls["prepare"]++
	w.mu.Unlock()
	select {
	case <-time.After(w.load):
	case <-ctx.Done():
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.prepared[partition] = ctx.Err() == nil
	if errors.Is(context.Cause(ctx), client.ErrAssigned) {
		w.calls["interrupted"]++
	}
}

// finish ends a preparation, and reports whether the partition is loaded.
func (w *warmer) finish(partition int, call string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	loaded, begun := w.prepared[partition]
	if call == "discard" && !begun {
		w.world.t.Errorf("%s discards %d without preparing it", w.name, partition)
	}
	delete(w.prepared, partition)
	w.calls[call]++
	return loaded
}

func (w *warmer) OnDiscard(partition int) { w.finish(partition, "discard") }

func (w *warmer) OnAssigned(ctx context.Context, partition int, token uint64) {
	if !w.finish(partition, "assigned") {
		time.Sleep(time.Second)
	}
	w.watcher.OnAssigned(ctx, partition, token)
}

func (w *warmer) count(call string) int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.calls[call]
}

// withPolicy runs a test in a bubble, with a pool of 32 partitions.
func withPolicy(t *testing.T, settings client.PoolSettings, test func(*testing.T, *client.Pool)) {
	synctest.Test(t, func(t *testing.T) {
		s := startServedFor(t, poolUser)
		defer s.stop()
		c := s.client()
		defer closeClient(t, c)
		settings.Partitions, settings.Debounce = 32, -1
		if _, err := c.Pool("job:orders").Create(t.Context(), settings); err != nil {
			t.Fatal(err)
		}
		test(t, c.Pool("job:orders"))
	})
}

func awaitCondition(t *testing.T, what string, holds func() bool) {
	t.Helper()
	testkit.Eventually(t, 30*time.Second, what, holds)
}

// longestGap returns the longest time for which a partition was not served during a change.
func longestGap(workers []*client.Worker, change func()) (longest time.Duration) {
	done := make(chan struct{})
	go func() { defer close(done); change() }()
	served := slices.Repeat([]time.Time{time.Now()}, 32)
	for {
		for _, worker := range workers {
			for partition := range worker.Owned() {
				longest = max(longest, time.Since(served[partition]))
				served[partition] = time.Now()
			}
		}
		select {
		case <-done:
			return max(longest, time.Since(slices.MinFunc(served, time.Time.Compare)))
		case <-time.After(5 * time.Millisecond):
		}
	}
}

// The times are those of a synctest bubble, so they do not depend on the machine.
func TestWarmHandoverServesWhileNextOwnerLoads(t *testing.T) {
	t.Parallel()
	for warmup, wantGap := range map[time.Duration]bool{0: true, time.Minute: false} {
		settings := client.PoolSettings{Warmup: warmup, Moves: 4}
		withPolicy(t, settings, func(t *testing.T, pool *client.Pool) {
			world := newOwners(t)
			first := join(t, pool, client.WorkerConfig{ID: "a"}, newWarmer(world, "a", time.Second))
			settled(t, pool, world)
			second := join(t, pool, client.WorkerConfig{ID: "b"}, newWarmer(world, "b", time.Second))
			gap := longestGap([]*client.Worker{first, second}, func() {
				for len(second.Owned()) < 16 {
					time.Sleep(10 * time.Millisecond)
				}
				if err := first.Leave(t.Context()); err != nil {
					t.Error(err)
				}
				for len(second.Owned()) < 32 {
					time.Sleep(10 * time.Millisecond)
				}
			})
			if gap >= time.Second != wantGap {
				t.Errorf("with a warm-up of %v, a partition was unserved for %v", warmup, gap)
			}
		})
	}
}

func TestPreparationIsInterruptedOrDiscarded(t *testing.T) {
	t.Parallel()
	settings := client.PoolSettings{Warmup: time.Hour, Moves: 4}
	withPolicy(t, settings, func(t *testing.T, pool *client.Pool) {
		world := newOwners(t)
		first := join(t, pool, client.WorkerConfig{ID: "a"}, &watcher{world: world, name: "a"})
		settled(t, pool, world)
		slow := newWarmer(world, "b", time.Hour)
		second := join(t, pool, client.WorkerConfig{ID: "b"}, slow)
		awaitCondition(t, "b prepares", func() bool { return slow.count("prepare") == 4 })
		if err := second.Leave(t.Context()); err != nil || slow.count("discard") != 4 {
			t.Fatalf("after leaving: %v, %d discarded", err, slow.count("discard"))
		}
		join(t, pool, client.WorkerConfig{ID: "b"}, slow)
		awaitCondition(t, "b prepares again", func() bool { return slow.count("prepare") == 8 })
		if err := first.Close(t.Context()); err != nil {
			t.Fatal(err)
		}
		settled(t, pool, world)
		if slow.count("interrupted") != 4 || slow.count("discard") != 4 {
			t.Errorf("after the owner has ended: %v", slow.calls)
		}
	})
}

func TestHandlerWithoutOnPrepareDoesNotWaitForWarmup(t *testing.T) {
	t.Parallel()
	withPolicy(t, client.PoolSettings{Warmup: time.Hour}, func(t *testing.T, pool *client.Pool) {
		world := newOwners(t)
		for _, id := range []string{"a", "b"} {
			join(t, pool, client.WorkerConfig{ID: id}, &watcher{world: world, name: id})
			settled(t, pool, world)
		}
		if count := world.count(); count["b"] != 16 {
			t.Errorf("%v", count)
		}
	})
}

func TestCallsOfDoBalanceTheLoad(t *testing.T) {
	t.Parallel()
	settings := client.PoolSettings{Balance: client.BalanceLoad, Report: time.Second}
	for _, manual := range []bool{false, true} {
		withPolicy(t, settings, func(t *testing.T, pool *client.Pool) {
			world := newOwners(t)
			var workers []*client.Worker
			for _, id := range []string{"a", "b"} {
				config := client.WorkerConfig{ID: id, ManualLoad: manual}
				workers = append(workers, join(t, pool, config, &watcher{world: world, name: id}))
				settled(t, pool, world)
			}
			keys := map[int]string{} // one for each partition that a owns at first
			for i, owned := 0, workers[0].Owned(); len(keys) < len(owned); i++ {
				if key := fmt.Sprint(i); owned[workers[0].Partition(key)] != 0 {
					keys[workers[0].Partition(key)] = key
				}
			}
			for range 150 {
				time.Sleep(100 * time.Millisecond)
				for partition, key := range keys {
					for _, worker := range workers {
						_ = worker.Do(t.Context(), key, func(context.Context, uint64) error { return nil })
						worker.AddLoad(partition, 1)
					}
				}
			}
			info, err := pool.Info(t.Context())
			if err != nil || info.Workers[0].Owned != 8 || len(info.Hottest) != 10 {
				t.Fatalf("%+v, %v", info, err)
			}
			want := map[bool]int64{false: 1200, true: 600}[manual]
			if got := info.Hottest[0].Load; got < want*9/10 || got > want*11/10 {
				t.Errorf("with ManualLoad %t, the load is %d per minute, want %d", manual, got, want)
			}
		})
	}
}
