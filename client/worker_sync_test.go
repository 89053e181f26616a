package client

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// recordReports answers POOL.SYNC with an assignment, and records the reports.
func (w *workerTrial) recordReports(answer []byte) *diary {
	reports := &diary{}
	w.cluster.answer("POOL.SYNC", func(words []string) []byte {
		reports.mu.Lock()
		defer reports.mu.Unlock()
		if len(words) > 6 {
			reports.lines = append(reports.lines, strings.Join(words[6:], " "))
		}
		return answer
	})
	return reports
}

func wantReportsAfter(t *testing.T, delay time.Duration, reports *diary, want string) {
	t.Helper()
	time.Sleep(delay)
	if got := reports.read(); got != want {
		t.Errorf("the worker reported %q, want %q", got, want)
	}
}

// The new connection gets no push for a change that the old one has missed.
func TestWorkerReadsAssignmentAfterReconnect(t *testing.T) {
	t.Parallel()
	tryWorker(t, func(t *testing.T, w *workerTrial) {
		worker := w.join(t, nil)
		w.recordReports(assignment(6, []any{0, 11, 3, 20}))
		c := w.pool.client
		c.conns.Leave(c.conns.Current())
		time.Sleep(100 * time.Millisecond)
		if owned := worker.Owned(); owned[3] != 20 {
			t.Errorf("the worker serves %v", owned)
		}
	})
}

func TestSlowHealthCheckFailsAndNeverOverlaps(t *testing.T) {
	t.Parallel()
	for took, want := range map[time.Duration]string{
		4900 * time.Millisecond: "",
		5100 * time.Millisecond: "REPORT 1 STARTED UNHEALTHY " + errCheckTimeout.Error(),
		50 * time.Second:        "REPORT 1 STARTED UNHEALTHY " + errCheckTimeout.Error(),
	} {
		tryWorker(t, func(t *testing.T, w *workerTrial) {
			reports := w.recordReports(assignment(5, []any{0, 11}))
			var running atomic.Int32
			w.config.Healthy = func(context.Context) error {
				if running.Add(1) > 1 {
					t.Error("two checks run at once")
				}
				defer running.Add(-1)
				time.Sleep(took)
				return nil
			}
			worker := w.join(t, nil)
			wantReportsAfter(t, 9*time.Second, reports, want)
			if len(worker.Owned()) != 1 {
				t.Error("the worker has stopped serving by itself")
			}
			_ = worker.Close(t.Context())
			time.Sleep(took)
		})
	}
}

func TestWorkerStartsAfterFirstHealthyCheck(t *testing.T) {
	t.Parallel()
	tryWorker(t, func(t *testing.T, w *workerTrial) {
		w.cluster.answer("POOL.JOIN", func([]string) []byte {
			return appendPairs("incarnation", "7-0", "epoch", "9-0", "start_ms", int64(0))
		})
		reports := w.recordReports(assignment(5, nil))
		var checks atomic.Int32
		w.config.Healthy = func(context.Context) error {
			if checks.Add(1) <= 2 {
				return errors.New("no database")
			}
			return nil
		}
		w.join(t, nil)
		wantReportsAfter(t, 3*time.Second, reports, "REPORT 1 UNHEALTHY no database")
		wantReportsAfter(t, time.Minute, reports, "REPORT 1 UNHEALTHY no database REPORT 2 STARTED")
		w.wantLogged(t, "no database", 1)
	})
}

func TestRunReportsFunctionsThatKeepFailing(t *testing.T) {
	t.Parallel()
	tryWorker(t, func(t *testing.T, w *workerTrial) {
		reports := w.recordReports(assignment(5, []any{0, 11, 1, 12, 2, 13}))
		var calls [3]atomic.Int32
		work := func(ctx context.Context, partition int, _ uint64) error {
			if calls[partition].Add(1) <= []int32{2, 3, 4}[partition] {
				return errors.New("no database")
			}
			<-ctx.Done()
			return nil
		}
		go func() { _ = w.pool.Run(t.Context(), w.config, work) }()
		wantReportsAfter(t, 3*time.Second, reports, "REPORT 1 STARTED FAILING 2")
		// An answered report is not repeated, and the recovery of the functions is reported.
		time.Sleep(time.Minute)
		got := reports.read()
		if strings.Count(got, "FAILING 2") != 1 || !strings.HasSuffix(got, "STARTED") {
			t.Errorf("the worker reported %q", got)
		}
	})
}

func TestOnlyAbortReportsCrash(t *testing.T) {
	t.Parallel()
	for want, end := range map[string]func(*Worker, context.Context) error{
		"": (*Worker).Close, "REPORT 1 STARTED CRASHED": (*Worker).Abort,
	} {
		tryWorker(t, func(t *testing.T, w *workerTrial) {
			reports := w.recordReports(assignment(5, []any{0, 11}))
			worker := w.join(t, nil)
			if err := end(worker, t.Context()); err != nil || !errors.Is(worker.Err(), ErrClosed) {
				t.Errorf("got %v, and the worker ended with %v", err, worker.Err())
			}
			synctest.Wait()
			wantReportsAfter(t, 0, reports, want)
			if closed := w.cluster.commands("SESSION.CLOSE"); closed != 1 {
				t.Errorf("%d sessions were closed", closed)
			}
		})
	}
}
