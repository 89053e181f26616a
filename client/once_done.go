package client

import (
	"context"
	"sync"
)

// MarkDone says that the work of [Locker.Once] or [Locker.OncePer] has committed, so that the run
// is not repeated if the rest of the work fails, crashes or loses the lock. ctx is the context of
// the work, or one that is derived from it. With any other, or after the work, it does nothing.
//
// It sends the run's mark at once, does not wait for the cluster, and may be repeated. The lock is
// held until the work returns, and the context still ends with it. Once then returns only the
// work's own error, and no loss. Before machine version 17, the run is marked only at that time.
func MarkDone(ctx context.Context) {
	if run, found := ctx.Value(runningJobKey{}).(*runningJob); found {
		run.markEarly()
	}
}

type runningJobKey struct{}

// runningJob is a run whose work has been called.
type runningJob struct {
	job  *job
	held *Held

	mu       sync.Mutex
	isDone   bool
	hasEnded bool
	stop     context.CancelFunc // ends the attempts at the early mark; set with isDone
}

func (r *runningJob) markEarly() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.isDone || r.hasEnded {
		return
	}
	c := r.held.Session().client
	ctx, stop := context.WithCancel(c.ctx)
	r.isDone, r.stop = true, stop
	// A failure needs no report, because the mark is sent again after the work.
	c.work(func() { _ = r.job.sendMark(ctx, r.held, "HOLD") })
}

// end follows the work, and reports whether that has called MarkDone. It may be repeated.
func (r *runningJob) end() (isDone bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.hasEnded = true
	if r.isDone {
		r.stop()
	}
	return r.isDone
}
