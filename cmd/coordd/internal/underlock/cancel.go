//go:build unix

package underlock

import (
	"errors"
	"fmt"
	"syscall"
	"time"
)

// cancellation is the state of a job after a forwarded SIGTERM. A shell exits at once on that
// signal, while the tool that it started may need time to save its state. Many tools abort on a
// second SIGTERM, so the keeper sends none unless the lock is lost. Times are on the boot clock.
type cancellation struct {
	forwardedAt time.Duration
	killAt      time.Duration // end of the wait for the remaining processes; 0 before that wait
	announced   bool
}

// waitHasBegun reports whether the command has exited after the signal and left other processes.
// Until then the job may go on, because a command can survive SIGTERM. c may be nil.
func (c *cancellation) waitHasBegun() bool { return c != nil && c.killAt != 0 }

// duplicateWindow is the time in which a repeated SIGTERM counts as the same request. timeout(1)
// signals its child and then its process group, so the front can receive one request twice.
const duplicateWindow = 100 * time.Millisecond

var (
	errStopTimeout    = errors.New("the command's processes have not exited within --stop-timeout")
	errSignalledAgain = errors.New("received another signal")
)

// forwardSignal sends a signal from the front to all of the command's processes.
func (w *watch) forwardSignal(signal syscall.Signal) {
	now := BootClock()
	_, piped := w.lock.(Piped) // its command has had time to stop during the hand-over
	switch {
	case w.cancelled == nil:
		if signal == syscall.SIGTERM && !piped {
			w.cancelled = &cancellation{forwardedAt: now}
		}
	case signal == syscall.SIGTERM && now-w.cancelled.forwardedAt < duplicateWindow:
		return
	case w.exited && w.ending == nil && endsWaiting(signal):
		w.end(errSignalledAgain, now, calm)
	}
	w.send(signal)
}

// awaitRemaining starts or continues the wait for the processes that outlive a cancelled command.
// It returns errStopTimeout once that wait is over.
func (w *watch) awaitRemaining(now time.Duration) error {
	c, limit := w.cancelled, max(w.job.StopTimeout, w.job.Schedule.Grace)
	if !c.waitHasBegun() {
		c.killAt = now + limit
		w.send(syscall.SIGCONT) // a stopped process cannot handle its SIGTERM
	}
	if now >= c.killAt {
		return errStopTimeout
	}
	// Processes without a handler exit along with the command, which needs no message.
	if !c.announced && now-c.forwardedAt >= maxBlink {
		c.announced = true
		fmt.Fprintf(w.stderr, "coordd: the command has exited; waiting up to %v for its remaining "+
			"processes to stop (another signal ends the wait)\n", limit)
	}
	return nil
}
