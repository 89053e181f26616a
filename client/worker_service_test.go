package client_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"testing"
	"time"

	"github.com/coordd/coordd/client"
)

var discardLogger = slog.New(slog.DiscardHandler)

func TestRunHandsOverAfterWorkReturns(t *testing.T) {
	t.Parallel()
	inPool(t, func(t *testing.T, _ *served, pool func() *client.Pool) {
		var busy [64]atomic.Bool
		var running [2]atomic.Int32
		results := make(chan error)
		run := func(ctx context.Context, pool *client.Pool, i int) {
			config := client.WorkerConfig{ID: fmt.Sprint(i), Logger: discardLogger}
			results <- pool.Run(ctx, config, func(ctx context.Context, partition int, _ uint64) error {
				if busy[partition].Swap(true) {
					t.Errorf("partition %d is served twice", partition)
				}
				running[i].Add(1)
				<-ctx.Done()
				time.Sleep(100 * time.Millisecond)
				running[i].Add(-1)
				busy[partition].Store(false)
				return ctx.Err()
			})
		}
		want := func(first, second int32) {
			t.Helper()
			time.Sleep(3 * time.Second)
			if a, b := running[0].Load(), running[1].Load(); a != first || b != second {
				t.Errorf("the workers serve %d and %d partitions, want %d and %d", a, b, first, second)
			}
		}
		ctx, stop := context.WithCancel(t.Context())
		go run(ctx, pool(), 0)
		want(64, 0)
		go run(t.Context(), pool(), 1)
		want(32, 32)
		stop()
		if err := <-results; err != nil {
			t.Errorf("Run returned %v after its context ended", err)
		}
		want(0, 64)
		//nolint:errcheck // Run only has to end
		go func() { <-results }() // the second one ends with its client
	})
}

func checkWorker(health *client.WorkerHealth) error {
	for _, failure := range health.Failing() {
		if failure.Count >= 3 || errors.Is(failure.Err, client.ErrReturnedEarly) {
			return failure.Err
		}
	}
	return nil
}

func TestOutageFailsHealthCheckAndEndsNoWorker(t *testing.T) {
	t.Parallel()
	inPool(t, func(t *testing.T, _ *served, pool func() *client.Pool) {
		outage, repaired := errors.New("no database"), time.Now().Add(20*time.Second)
		config := client.WorkerConfig{ID: "a", Logger: discardLogger, Health: &client.WorkerHealth{}}
		checks := map[time.Duration]error{15 * time.Second: outage, 41 * time.Second: nil}
		for after, want := range checks {
			time.AfterFunc(after, func() {
				if err := checkWorker(config.Health); !errors.Is(err, want) {
					t.Errorf("after %v, the check returns %v, want %v", after, err, want)
				}
			})
		}
		ctx, cancel := context.WithTimeout(t.Context(), 42*time.Second)
		defer cancel()
		var served atomic.Int32
		err := pool().Run(ctx, config, func(ctx context.Context, _ int, _ uint64) error {
			if time.Now().Before(repaired) {
				return outage
			}
			served.Add(1)
			<-ctx.Done()
			return nil
		})
		if err != nil || served.Load() != 64 {
			t.Errorf("Run returned %v after serving %d partitions", err, served.Load())
		}
	})
}

func TestShortLivedWorkerTakesNoPartitions(t *testing.T) {
	t.Parallel()
	inPool(t, func(t *testing.T, _ *served, pool func() *client.Pool) {
		world, connected := newOwners(t), pool()
		join(t, connected, client.WorkerConfig{ID: "a"}, &watcher{world: world, name: "a"})
		settled(t, connected, world)
		for i := range 5 {
			bad := join(t, connected, client.WorkerConfig{ID: fmt.Sprint(i / 2), Grace: time.Minute}, nil)
			time.Sleep(100 * time.Millisecond)
			if err := bad.Close(t.Context()); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Second)
		}
		started := make(chan struct{})
		slow := join(t, connected, client.WorkerConfig{ID: "slow", Started: started}, nil)
		time.Sleep(3 * time.Second)
		if _, took := world.snapshot(); world.count()["a"] != 64 || took["a"] != 64 {
			t.Errorf("the healthy worker serves %v after the grants %v", world.count(), took)
		}
		close(started)
		time.Sleep(time.Second)
		if got := len(slow.Owned()); got != 32 {
			t.Errorf("the slow worker serves %d partitions after its start, want 32", got)
		}
	})
}

func TestLongCallLearnsOfHandOver(t *testing.T) {
	t.Parallel()
	for cancelAfter, want := range map[time.Duration]time.Duration{
		0: time.Minute, 2 * time.Second: 2 * time.Second,
	} {
		inPool(t, func(t *testing.T, _ *served, pool func() *client.Pool) {
			config := client.WorkerConfig{ID: "a", CancelAfter: cancelAfter, Logger: discardLogger}
			worker, left := join(t, pool(), config, nil), make(chan error, 1)
			err := worker.Do(t.Context(), "key", func(ctx context.Context, _ uint64) error {
				go func() { left <- worker.Leave(t.Context()) }()
				<-client.Moving(ctx)
				began := time.Now()
				client.Drains(ctx, time.Minute)
				if took := time.Since(began); took != want {
					t.Errorf("the call ran for %v of the hand-over, want %v", took, want)
				}
				time.Sleep(time.Second)
				if worker.Router().Lookup("key").Owner.ID != "a" {
					t.Error("the partition moved before the call returned")
				}
				return ctx.Err()
			})
			if errors.Is(err, client.ErrMoving) != (cancelAfter > 0) || errors.Is(err, client.ErrLost) {
				t.Errorf("with CancelAfter %v, Do returned %v", cancelAfter, err)
			}
			if err := <-left; err != nil {
				t.Error(err)
			}
		})
	}
}

func TestCallKeepsFirstCauseOfItsEnd(t *testing.T) {
	t.Parallel()
	inPool(t, func(t *testing.T, _ *served, pool func() *client.Pool) {
		config := client.WorkerConfig{ID: "a", CancelAfter: time.Second, Logger: discardLogger}
		worker, left := join(t, pool(), config, nil), make(chan error, 1)
		caller, cancel := context.WithTimeout(t.Context(), 15*time.Second)
		defer cancel()
		err := worker.Do(caller, "key", func(ctx context.Context, _ uint64) error {
			go func() { left <- worker.Leave(t.Context()) }()
			<-caller.Done() // like a call that takes no context, and outlasts both ends
			if cause := context.Cause(ctx); !errors.Is(cause, client.ErrMoving) {
				t.Errorf("the cause is %v", cause)
			}
			return ctx.Err()
		})
		if !errors.Is(err, client.ErrMoving) {
			t.Errorf("Do returned %v", err)
		}
		if err := <-left; err != nil {
			t.Error(err)
		}
	})
}
