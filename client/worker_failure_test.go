package client

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/transport/resp/wire"
)

// workerTrial is a fake pool in which the worker "a" owns partition 0.
type workerTrial struct {
	cluster *fakeCluster
	pool    *Pool
	config  WorkerConfig
	log     diary
}

func (w *workerTrial) Write(line []byte) (int, error) {
	w.log.mu.Lock()
	defer w.log.mu.Unlock()
	w.log.lines = append(w.log.lines, string(line))
	return len(line), nil
}

func (w *workerTrial) wantLogged(t *testing.T, text string, count int) {
	t.Helper()
	if log := w.log.read(); strings.Count(log, text) != count {
		t.Errorf("want %q %d times in the log:\n%s", text, count, log)
	}
}

func (w *workerTrial) join(t *testing.T, handler PoolHandler) *Worker {
	t.Helper()
	worker, err := w.pool.Join(t.Context(), w.config, handler)
	if err != nil {
		t.Fatal(err)
	}
	synctest.Wait()
	return worker
}

func tryWorker(t *testing.T, test func(*testing.T, *workerTrial)) {
	synctest.Test(t, func(t *testing.T) {
		w := &workerTrial{cluster: newFakeCluster()}
		fakePool(w.cluster, func() []byte { return assignment(5, []any{0, 11}) })
		c := dialFake(t, w.cluster, nil)
		defer finish(t, w.cluster, c)
		w.pool = c.Pool("orders")
		w.config = WorkerConfig{ID: "a", Logger: slog.New(slog.NewTextHandler(w, nil))}
		test(t, w)
	})
}

func TestRunRetriesUntilPoolIsReplaced(t *testing.T) {
	t.Parallel()
	tryWorker(t, func(t *testing.T, w *workerTrial) {
		// Only the router sees this: the incarnation is the same, and the version is lower.
		time.AfterFunc(time.Minute, func() { w.cluster.pushTable(tableMap("7-0", 4, 0, 2, false, nil)) })
		var calls atomic.Int32
		err := w.pool.Run(t.Context(), w.config, func(context.Context, int, uint64) error {
			calls.Add(1)
			return errors.New("no database")
		})
		if _, changed := errors.AsType[*PoolChangedError](err); !changed {
			t.Errorf("Run returned %v", err)
		}
		if n := calls.Load(); n < 12 || n > 18 {
			t.Errorf("the function ran %d times in a minute", n)
		}
		w.wantLogged(t, "no database", int(calls.Load()))
		w.wantLogged(t, "has ended", 1)
	})
}

func TestCallOutlastsLostSession(t *testing.T) {
	t.Parallel()
	for cancelAfter, want := range map[time.Duration]error{0: nil, time.Second: ErrStuck} {
		tryWorker(t, func(t *testing.T, w *workerTrial) {
			w.config.CancelAfter = cancelAfter
			worker := w.join(t, nil)
			_ = worker.Do(t.Context(), keyInPartition(worker, 0), func(ctx context.Context, _ uint64) error {
				w.cluster.cutRenewals()
				<-ctx.Done()
				w.cluster.script(nil)
				time.Sleep(40 * time.Second)
				if err := worker.Err(); !errors.Is(err, want) {
					t.Errorf("Err is %v, want %v", err, want)
				}
				return nil
			})
			w.wantLogged(t, "function of Do", 1)
			time.Sleep(5 * time.Second)
			if rejoined := w.cluster.commands("POOL.JOIN") > 1; rejoined != (want == nil) {
				t.Errorf("with CancelAfter %v, joined again: %v", cancelAfter, rejoined)
			}
		})
	}
}

// failingLoad retries until its context ends.
type failingLoad struct{ noHandler }

func (failingLoad) OnAssigned(ctx context.Context, _ int, _ uint64) { <-ctx.Done() }

func TestFailingLoadIsLoggedAndHandedOver(t *testing.T) {
	t.Parallel()
	tryWorker(t, func(t *testing.T, w *workerTrial) {
		w.config.CancelAfter = time.Second
		w.join(t, failingLoad{})
		time.Sleep(90 * time.Second)
		w.wantLogged(t, "OnAssigned", 2)
		reports := w.recordReports(assignment(6, []any{0, 11}, 0))
		time.Sleep(15 * time.Second)
		if got := reports.read(); !strings.HasPrefix(got, "REPORT 1 STARTED RELEASED 1 0 11") {
			t.Errorf("it reported %q", got)
		}
	})
}

func TestDuplicateWorkerIDIsLogged(t *testing.T) {
	t.Parallel()
	tryWorker(t, func(t *testing.T, w *workerTrial) {
		w.cluster.answer("POOL.JOIN", func([]string) []byte {
			return wire.AppendError(nil, `WORKERBUSY in use {"remaining_ms":4000}`)
		})
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
		defer cancel()
		if _, err := w.pool.Join(ctx, w.config, nil); err == nil {
			t.Error("Join succeeded")
		}
		w.wantLogged(t, "worker ID", 1)
	})
}
