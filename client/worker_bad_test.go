package client_test

import (
	"context"
	"errors"
	"log/slog"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/coordd/coordd/client"
)

// joinChecked joins workers whose health checks fail while their flags are set.
func joinChecked(
	t *testing.T, pool func() *client.Pool, count int,
) (workers []*client.Worker, failing []atomic.Bool) {
	failing = make([]atomic.Bool, count)
	for i := range count {
		healthy := func(context.Context) error {
			if failing[i].Load() {
				return errors.New("no database")
			}
			return nil
		}
		config := client.WorkerConfig{ID: strconv.Itoa(i), Healthy: healthy, Logger: discardLogger}
		workers = append(workers, join(t, pool(), config, nil))
	}
	return workers, failing
}

func TestUnhealthyWorkerHandsOverAndReturns(t *testing.T) {
	t.Parallel()
	inPool(t, func(t *testing.T, _ *served, pool func() *client.Pool) {
		workers, failing := joinChecked(t, pool, 4)
		wantOwnedAfter(t, 3*time.Second, workers[0], 16)
		failing[0].Store(true)
		wantOwnedAfter(t, 9*time.Second, workers[0], 16)
		wantOwnedAfter(t, 6*time.Second, workers[0], 0)
		failing[0].Store(false)
		wantOwnedAfter(t, 8*time.Second, workers[0], 16)
	})
}

func TestWorkerThatFailsTwiceLogsItsWait(t *testing.T) {
	t.Parallel()
	inPool(t, func(t *testing.T, _ *served, pool func() *client.Pool) {
		joinChecked(t, pool, 3)
		time.Sleep(2 * time.Minute)
		var failing atomic.Bool
		var logged syncLog
		var worker *client.Worker
		callsWorker := &slog.HandlerOptions{ReplaceAttr: func(_ []string, a slog.Attr) slog.Attr {
			if a.Key == "remaining" && len(worker.Owned()) > 0 {
				t.Error("the waiting worker has partitions")
			}
			return a
		}}
		worker = join(t, pool(), client.WorkerConfig{
			ID: "flapping", Logger: slog.New(slog.NewTextHandler(&logged, callsWorker)),
			Healthy: func(context.Context) error {
				if failing.Load() {
					return errors.New("no database")
				}
				return nil
			},
		}, nil)
		for range 2 {
			wantOwnedAfter(t, 5*time.Second, worker, 16)
			if strings.Contains(logged.String(), "remaining=") {
				t.Errorf("before its wait, the worker logged %s", logged.String())
			}
			failing.Store(true)
			wantOwnedAfter(t, 15*time.Second, worker, 0)
			failing.Store(false)
		}
		wantOwnedAfter(t, 20*time.Second, worker, 0)
		wantOwnedAfter(t, 20*time.Second, worker, 16)
		if strings.Count(logged.String(), "remaining=") != 1 {
			t.Errorf("the worker logged %s", logged.String())
		}
	})
}

func TestSharedFailureMovesNothing(t *testing.T) {
	t.Parallel()
	inPool(t, func(t *testing.T, _ *served, pool func() *client.Pool) {
		workers, failing := joinChecked(t, pool, 4)
		wantOwnedAfter(t, 3*time.Second, workers[0], 16)
		failing[0].Store(true)
		failing[1].Store(true)
		wantOwnedAfter(t, 30*time.Second, workers[0], 16)
	})
}

func TestParkedKeyFailsAtOnce(t *testing.T) {
	t.Parallel()
	inPool(t, func(t *testing.T, s *served, pool func() *client.Pool) {
		admin := s.clientWith(as(operator))
		defer closeClient(t, admin)
		worker := join(t, pool(), client.WorkerConfig{ID: "a"}, nil)
		partition := strconv.Itoa(worker.Partition("key"))
		after := func(command ...string) (direct, routed error) {
			result(admin.Do(t.Context(), command...))
			time.Sleep(time.Second) // Do would still wait for a first owner
			began := time.Now()
			direct = worker.Do(t.Context(), "key", func(context.Context, uint64) error { return nil })
			routed = worker.Router().Do(t.Context(), "key",
				func(context.Context, client.Route) error { return nil })
			if waited := time.Since(began); waited > 0 {
				t.Errorf("after %s, the calls took %v", command[0], waited)
			}
			return direct, routed
		}
		direct, routed := after("POOL.PARK", "job:orders", partition, "REASON", "a bad record")
		for _, err := range []error{direct, routed} {
			if !errors.Is(err, client.ErrParked) || !strings.Contains(err.Error(), partition) {
				t.Errorf("got %v, want ErrParked for partition %s", err, partition)
			}
		}
		if _, refused := errors.AsType[*client.NotOwnerError](direct); !refused {
			t.Errorf("Do returned %v, want a NotOwnerError", direct)
		}
		if err := errors.Join(after("POOL.RESUME", "job:orders", partition)); err != nil {
			t.Error(err)
		}
	})
}
