package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/coordd/coordd/internal/jobrun"
)

// Outcome is the result of [Locker.Once] and [Locker.OncePer]. It is empty after an error.
type Outcome string

// The outcomes.
const (
	Ran              Outcome = "ran"               // this call has done the work
	AlreadyDone      Outcome = "already-done"      // the run has succeeded before
	RunningElsewhere Outcome = "running-elsewhere" // this run or another has the job's lock
)

// OnceOption is an option of [Locker.Once] and [Locker.OncePer]: [KeepMark], [MaxWait], or a
// [LockOption] for the job's lock other than [AtLeast] and [Reentrant].
type OnceOption interface{ applyToOnce(*onceOptions) }

type onceOptions struct {
	lock lockOptions
	keep *time.Duration
	wait time.Duration
}

type onceOption func(*onceOptions)

func (f onceOption) applyToOnce(o *onceOptions) { f(o) }
func (f LockOption) applyToOnce(o *onceOptions) { f(&o.lock) }

// KeepMark sets how long a tick counts as done after its work: 500 ms to 400 days, and 26 hours by
// default. The record of a period lasts for the period plus this time.
func KeepMark(span time.Duration) OnceOption {
	return onceOption(func(o *onceOptions) { o.keep = &span })
}

// MaxWait lets a call wait up to limit for the job's lock, so that it takes over a run that fails
// or crashes elsewhere. By default it does not wait.
func MaxWait(limit time.Duration) OnceOption {
	return onceOption(func(o *onceOptions) { o.wait = limit })
}

// Once runs a scheduled job once for each tick, across all instances. It takes the lock name, and
// calls work as [Locker.Do] does, unless the tick is marked as done. The tick identifies the
// scheduled run, such as "2027-01-05", and must be the same in all instances. It must not be empty
// or contain "#once:". The mark's name "NAME#once:TICK" may have 4,096 bytes, and the user needs
// access to it.
//
// Only work that returns nil while its lock is held, or that calls [MarkDone], marks the run.
// Otherwise Once returns the error of Do, and a retry runs the work again. So the work must commit
// before it returns, and must return an error if it stops early. If the cluster has no room for the
// mark, the work is not called.
//
// A run can succeed twice if its lock ends between the work and the mark, as after a crash. Once
// repeats the mark for the session's TTL, even if ctx or the session has ended. If that fails, it
// logs a warning, by default with package slog, and returns [Ran]. The lock of a runner that has
// crashed gives [RunningElsewhere] until its session expires.
func (l *Locker) Once(
	ctx context.Context, name, tick string, work func(ctx context.Context, token uint64) error,
	options ...OnceOption,
) (Outcome, error) {
	if err := jobrun.CheckTick(name, tick); err != nil {
		return "", fmt.Errorf("job %.100q: %w", name, err)
	}
	return l.runJob(ctx, name, jobrun.Run{Tick: tick}, work, options)
}

// OncePer is like [Locker.Once] for work for which any call will do, such as a clean-up. Successful
// calls begin at least half a period apart, and the others return [AlreadyDone]. The period is from
// a second to 400 days.
//
// Work that belongs to a scheduled time needs a tick: with a period, a late call or a retry counts
// as the next run. As with Once, the work must commit before it returns.
func (l *Locker) OncePer(
	ctx context.Context, name string, period time.Duration,
	work func(ctx context.Context, token uint64) error, options ...OnceOption,
) (Outcome, error) {
	if period < jobrun.MinPeriod || period > jobrun.MaxPeriod {
		return "", fmt.Errorf("job %.100q: the period must be from 1s to 400 days, not %v",
			name, period)
	}
	return l.runJob(ctx, name, jobrun.Run{Period: period}, work, options)
}

func (l *Locker) runJob(
	ctx context.Context, name string, run jobrun.Run,
	work func(ctx context.Context, token uint64) error, options []OnceOption,
) (Outcome, error) {
	var o onceOptions
	for _, option := range options {
		option.applyToOnce(&o)
	}
	if err := o.check(name); err != nil {
		return "", fmt.Errorf("job %.100q: %w", name, err)
	}
	if o.keep != nil {
		run.Keep = *o.keep
	}
	a := l.client.jobAcquisition(name, run, o.lock)
	held, err := checkedForJob(l.lockJob(ctx, a, o.wait))
	switch {
	case errors.Is(err, jobrun.ErrDone):
		return AlreadyDone, nil
	case errors.As(err, new(*HeldError)) && ctx.Err() == nil:
		return RunningElsewhere, nil
	case err != nil:
		return "", err
	}
	defer held.releaseAfterWork(ctx)
	if err := a.job.work(ctx, held, work); err != nil {
		return "", err
	}
	return Ran, nil
}

// work calls the work of a run, and marks the run if that has succeeded or has called MarkDone.
func (j *job) work(
	ctx context.Context, held *Held, work func(ctx context.Context, token uint64) error,
) error {
	running, succeeded := &runningJob{job: j, held: held}, false
	defer func() { // also after a panic
		if isDone := running.end(); !isDone && !succeeded {
			return
		}
		if err := j.mark(context.WithoutCancel(ctx), held); err != nil {
			// An error would make the caller repeat finished work.
			cmp.Or(held.Session().client.options.Logger, slog.Default()).WarnContext(ctx,
				"a finished job could not be marked as done, and may run again",
				"job", held.Name(), "tick", j.run.Tick, "error", err)
		}
	}()
	var own error // without the loss that run adds
	err := held.run(context.WithValue(ctx, runningJobKey{}, running),
		func(ctx context.Context, token uint64) error {
			own = work(ctx, token)
			return own
		})
	if running.end() {
		return afterWork(own)
	}
	succeeded = err == nil
	return err
}

func (o *onceOptions) check(name string) error {
	switch {
	case name == "":
		return errors.New("the name must not be empty")
	case o.keep != nil && (*o.keep < jobrun.MinKeep || *o.keep > jobrun.MaxKeep):
		return fmt.Errorf("KeepMark must be from 500ms to 400 days, not %v", *o.keep)
	case o.wait < 0:
		return fmt.Errorf("MaxWait must not be negative, but is %v", o.wait)
	case o.lock.atLeast != 0:
		return errors.New("AtLeast would block the retry of failed work; use KeepMark")
	case o.lock.reentrant:
		return errors.New("with Reentrant, two calls could run the work together")
	}
	return nil
}

// lockJob takes a job's lock. The error is a *HeldError if it is still taken after the wait.
func (l *Locker) lockJob(ctx context.Context, a acquisition, limit time.Duration) (*Held, error) {
	if limit > 0 {
		waiting, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		held, err := l.wait(waiting, a)
		if !errors.Is(err, context.DeadlineExceeded) || ctx.Err() != nil {
			return held, err
		}
		// The wait may have been shorter than a round trip, so its end does not prove a holder.
	}
	return l.try(ctx, a)
}
