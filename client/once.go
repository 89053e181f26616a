package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"
)

// Outcome is the result of [Locker.Once]. It is empty if Once returns an error.
type Outcome string

// The outcomes.
const (
	Ran              Outcome = "ran"               // this call has done the work
	AlreadyDone      Outcome = "already-done"      // the work of the tick has succeeded before
	RunningElsewhere Outcome = "running-elsewhere" // the job's lock is taken, and the tick is not done
)

// The form and the limits of a mark, which are the same in all languages.
const (
	markSeparator = "#once:"
	maxMarkBytes  = 4096
	minKeep       = 500 * time.Millisecond
	maxKeep       = 24 * time.Hour
)

// OnceOption is an option of [Locker.Once]: [KeepMark], [MaxWait], or a [LockOption] for the job's
// lock other than [AtLeast] and [Reentrant].
type OnceOption interface{ applyToOnce(*onceOptions) }

type onceOptions struct {
	lock       lockOptions
	keep, wait time.Duration
}

type onceOption func(*onceOptions)

func (f onceOption) applyToOnce(o *onceOptions) { f(o) }
func (f LockOption) applyToOnce(o *onceOptions) { f(&o.lock) }

// KeepMark sets how long a tick counts as done after its work: 500 ms to 24 h (the default).
func KeepMark(span time.Duration) OnceOption {
	return onceOption(func(o *onceOptions) { o.keep = span })
}

// MaxWait lets [Locker.Once] wait up to limit for the job's lock. By default it does not wait.
func MaxWait(limit time.Duration) OnceOption {
	return onceOption(func(o *onceOptions) { o.wait = limit })
}

// Once runs a scheduled job once for each tick, across all instances. It takes the lock name, and
// calls work as [Locker.Do] does, unless the tick is marked as done. The tick identifies the
// scheduled run, such as "2027-01-05", and must be the same in all instances.
//
// Only work that returns nil while its lock is held marks the tick, so work that stops early must
// return an error. Otherwise Once returns the error of Do, and a retry runs the work again. A crash
// between the work and the mark repeats it too. So does a cluster that is unavailable then for the
// session's TTL: Once logs a warning, by default with package slog, and returns [Ran].
//
// The mark is the lock "NAME#once:TICK", which stays reserved for the time of [KeepMark]. It may
// have 4,096 bytes. The tick must not be empty or contain "#once:". The user needs the permission
// lock.info, and access to the mark's name. The lock of a runner that has crashed gives
// [RunningElsewhere] until its session expires.
func (l *Locker) Once(
	ctx context.Context, name, tick string, work func(ctx context.Context, token uint64) error,
	options ...OnceOption,
) (Outcome, error) {
	o := onceOptions{keep: maxKeep}
	for _, option := range options {
		option.applyToOnce(&o)
	}
	if err := o.check(name, tick); err != nil {
		return "", fmt.Errorf("job %.100q: %w", name, err)
	}
	if _, err := l.session(ctx, untilMaxAttempts); err != nil {
		return "", fmt.Errorf("lock %q: %w", name, err)
	}
	mark := name + markSeparator + tick
	if outcome, err := l.readMark(ctx, mark); outcome != "" || err != nil {
		return outcome, err
	}
	held, err := l.lockJob(ctx, exclusive(name, o.lock), o.wait)
	if errors.As(err, new(*HeldError)) && ctx.Err() == nil {
		if outcome, err := l.readMark(ctx, mark); outcome != "" || err != nil {
			return outcome, err
		}
		return RunningElsewhere, nil
	}
	if err != nil {
		return "", err
	}
	defer held.releaseAfterWork(ctx)
	if outcome, err := l.readMark(ctx, mark); outcome != "" || err != nil {
		return outcome, err
	}
	if err := held.run(ctx, work); err != nil {
		return "", err
	}
	if err := held.Session().writeMark(ctx, mark, o.keep); err != nil {
		// An error would make the caller repeat finished work.
		cmp.Or(l.client.options.Logger, slog.Default()).WarnContext(ctx,
			"a finished job could not be marked as done, and may run again", "mark", mark, "error", err)
	}
	return Ran, nil
}

func (o *onceOptions) check(name, tick string) error {
	switch size := len(name) + len(markSeparator) + len(tick); {
	case name == "" || tick == "":
		return errors.New("the name and the tick must not be empty")
	case strings.Contains(tick, markSeparator):
		return fmt.Errorf("the tick must not contain %q", markSeparator)
	case size > maxMarkBytes:
		return fmt.Errorf("the name and the tick make a mark of %d bytes, and the limit is %d",
			size, maxMarkBytes)
	case o.keep < minKeep || o.keep > maxKeep:
		return fmt.Errorf("KeepMark must be from %v to %v, not %v", minKeep, maxKeep, o.keep)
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

// readMark returns AlreadyDone if a mark exists, and no outcome otherwise.
func (l *Locker) readMark(ctx context.Context, mark string) (Outcome, error) {
	switch info, err := l.client.briefInfo(ctx, mark); {
	case hasCode(err, "NOPERM"):
		return "", fmt.Errorf("reading the mark %q needs the permission lock.info and access to "+
			"that name: %w", mark, err)
	case err != nil:
		return "", fmt.Errorf("reading the mark %q: %w", mark, err)
	case info.State == "free":
		return "", nil
	}
	return AlreadyDone, nil
}

// writeMark reserves a mark, even if ctx has ended or the session's Locker is closing. It tries for
// one TTL, or until the session ends.
func (s *Session) writeMark(ctx context.Context, mark string, keep time.Duration) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), s.timing.TTL)
	defer cancel()
	for attempt := 1; ; attempt++ {
		a := exclusive(mark, lockOptions{atLeast: keep})
		held, err := s.acquire(ctx, &a, false)
		switch {
		case err == nil:
			held.ReleaseLater() // it is sent together with the release of the job's lock
			return nil
		case errors.As(err, new(*HeldError)):
			return nil
		case !isTemporary(err) || persistent.in(s).pause(ctx, attempt) != nil:
			return err
		}
	}
}
