package underlock

import (
	"context"
	"sync/atomic"
	"time"
)

// Lock is a lock that is held, as this package needs to know it. Its methods may be called from any goroutine.
type Lock interface {
	// Left is how long the lock certainly cannot be another's, if nothing more is heard from the cluster. It grows with each renewal, and is 0 when all is
	// lost. The clock behind it counts suspended time.
	Left() time.Duration

	// Lost ends when the lock is lost, with the reason as its cause. Left may still tell a time in which nobody else is granted the lock.
	Lost() context.Context

	// Release gives the lock back, or acknowledges its loss. It is called when the family is gone.
	Release(ctx context.Context) error
}

// Deadline remembers until when a lock was known to be held, to implement Lock.Left after a loss.
// The zero value is ready for use, and is safe for concurrent use.
type Deadline struct {
	at atomic.Int64 // on the boot clock
}

// Left returns the time that remaining reports while that is positive. Afterwards it returns the
// rest of the last such time if reserved reports that the cluster still honours it, or else 0.
func (d *Deadline) Left(remaining func() time.Duration, reserved func() bool) time.Duration {
	now := BootClock() // read first, so that a pause cannot extend the deadline
	if left := remaining(); left > 0 {
		d.at.Store(int64(now + left))
		return left
	}
	if !reserved() {
		return 0
	}
	return max(0, time.Duration(d.at.Load())-BootClock())
}

// Marking is the Lock of a scheduled job, whose success is recorded.
type Marking interface {
	Lock

	// Mark is called before Release if the command has exited with 0 while the lock was held, and
	// without a request to end.
	Mark(ctx context.Context) error
}

// Outliving is a Lock that another process may go on with when this one is ended from outside.
type Outliving interface {
	Lock

	// Interrupted is called before Release when the command was asked to end by a signal, or the front
	// was killed.
	Interrupted()
}

func interrupt(lock Lock) {
	if outliving, is := lock.(Outliving); is {
		outliving.Interrupted()
	}
}
