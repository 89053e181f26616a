package client

import (
	"context"
	"errors"
	"time"
)

// A deadline ends a context through a timer. After a pause of the process, the work can run before
// that timer does, so the contexts that users get compare the deadline with the clock themselves.

// deadlineChecker ends the contexts whose deadline has passed, before it returns.
type deadlineChecker interface{ checkIfDue() }

// checkedContext checks its deadline whenever it is asked whether it has ended. That can take the
// session's mutex, so code that holds it must use the plain context.
type checkedContext struct {
	context.Context
	checker deadlineChecker
}

// Err implements context.Context. context.Cause calls it too.
func (c checkedContext) Err() error {
	if c.Context.Err() == nil {
		c.checker.checkIfDue()
	}
	return c.Context.Err()
}

// Done implements context.Context.
func (c checkedContext) Done() <-chan struct{} {
	_ = c.Err() // closes the channel if the deadline has passed
	return c.Context.Done()
}

// checked returns ctx, which ends with the session or with one of its holds, as users get it.
func (s *Session) checked(ctx context.Context) context.Context { return checkedContext{ctx, s} }

// unchecked returns ctx without the check of its deadline, and so without reads of the clock.
func unchecked(ctx context.Context) context.Context {
	if checked, ok := ctx.(checkedContext); ok {
		return checked.Context
	}
	return ctx
}

// checkIfDue does the work of the session's timer if that is late. Otherwise it takes no mutex.
func (s *Session) checkIfDue() {
	if s.client.clock.now() >= time.Duration(s.timerDue.Load()) {
		s.checkDeadlines()
	}
}

func (l *Lease) checkIfDue() {
	if l.Remaining() == 0 {
		l.checkDeadlines()
	}
}

// workLink ends the context of a work function with that of its caller or of its lock.
type workLink struct {
	caller, lock context.Context
	cancel       context.CancelCauseFunc
}

// newWorkContext returns a context with the values of caller, which ends with caller or with lock.
// stop ends it and frees its resources.
func newWorkContext(caller, lock context.Context) (work context.Context, stop func()) {
	ctx, cancel := context.WithCancelCause(caller)
	// Linking and unlinking ask lock three times. The work's own questions check the deadline.
	unlink := context.AfterFunc(unchecked(lock), func() { cancel(context.Cause(lock)) })
	return checkedContext{ctx, &workLink{caller, lock, cancel}}, func() {
		unlink()
		cancel(nil)
	}
}

func (w *workLink) checkIfDue() {
	if errors.Is(w.caller.Err(), context.Canceled) { // it may be the context of an outer lock
		w.cancel(context.Cause(w.caller))
	} else if cause := context.Cause(w.lock); cause != nil {
		w.cancel(cause)
	}
}
