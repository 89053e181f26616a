//go:build unix

package underlock

import (
	"context"
	"fmt"
	"syscall"
	"time"
)

// markSuccess marks the run of a command that has exited with 0, or returns an *UnmarkedError.
func (w *watch) markSuccess(lock Marking) error {
	switch {
	case !w.undisturbed || w.isSignalledDirectly(): // a runner has then signalled the command too
		return &UnmarkedError{}
	case lock.Lost().Err() != nil || lock.Left() <= 0:
		return &UnmarkedError{Loss: reasonOf(lock)}
	}
	if err := w.awaitMark(lock); err != nil {
		// An error would make a platform repeat finished work.
		_, _ = fmt.Fprintf(w.stderr,
			"coordd: the finished run could not be marked as done, and may run again: %v\n", err)
	}
	return nil
}

// awaitMark calls Mark, which may try for a long time in an outage. After a request to end, it gets
// only as much time as a release.
func (k *Keeper) awaitMark(lock Marking) error {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	result := make(chan error, 1)
	go func() { result <- lock.Mark(ctx) }()
	var limit <-chan time.Time
	for asked := k.Alone(); ; {
		if asked && limit == nil {
			limit = time.After(releaseTimeout)
		}
		select {
		case err := <-result:
			return err
		case <-limit:
			cancel()
		case one, open := <-k.words:
			if !open {
				k.words = nil
			}
			asked = !open || endsWaiting(syscall.Signal(one.number))
		}
	}
}
