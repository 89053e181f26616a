//go:build unix

package underlock

import (
	"cmp"
	"errors"
	"fmt"
	"syscall"
	"time"
)

// cancellation is the state of a job after a forwarded SIGTERM, or after its command has died of a
// SIGTERM that may be a runner's. A shell exits at once on that signal, while the tool that it
// started may need time to save its state. Many tools abort on a second SIGTERM, so the keeper
// sends no process another unless the lock is lost. Times are on the boot clock.
type cancellation struct {
	signalledAt time.Duration
	killAt      time.Duration // end of the wait for the remaining processes; 0 before that wait
	announced   bool
	// external is set if coordd did not send the signal. The remaining processes may then have got
	// none, so they get SIGTERM and their grace when the wait ends.
	external bool
	// reachedFront is set once the SIGTERM of an external cancellation has come from the front too.
	reachedFront bool
}

// waitHasBegun reports whether the command has exited after the signal and left other processes.
// Until then the job may go on, because a command can survive SIGTERM. c may be nil.
func (c *cancellation) waitHasBegun() bool { return c != nil && c.killAt != 0 }

// duplicateWindow is the time in which a repeated SIGTERM counts as the same request. timeout(1)
// signals its child and then its process group, so the front can receive one request twice.
const duplicateWindow = 100 * time.Millisecond

// runnerWindow is the time that a runner has, after the command's death by SIGTERM, to signal the
// keeper or the front too. Otherwise only the command was killed, and the job is not cancelled.
const runnerWindow = 250 * time.Millisecond

// maxDyingTime bounds the wait for a dying command, which may be stuck in the kernel.
const maxDyingTime = time.Second

var (
	errStopTimeout    = errors.New("the command's processes have not exited within --stop-timeout")
	errSignalledAgain = errors.New("received another signal")
)

// forwardSignal sends a signal from the front to the command's processes, unless they have
// received the same request already.
//
// A runner that signals each process also signals the keeper and the front, which may be before the
// command's death is seen. If the keeper has got a SIGTERM of its own, or the command is dying, the
// front's therefore waits for duplicateWindow.
func (w *watch) forwardSignal(signal syscall.Signal) {
	now, c := BootClock(), w.cancelled
	switch {
	case signal != syscall.SIGTERM || w.isPiped():
	case c == nil && w.ending == nil && !w.exited && (w.isSignalledDirectly() || isDying(w.command)):
		w.forwardAt = cmp.Or(w.forwardAt, now+duplicateWindow)
		return
	case c == nil:
		w.cancelled = &cancellation{signalledAt: now}
	case c.external && !c.reachedFront:
		c.signalledAt, c.reachedFront = now, true
		return
	case now-c.signalledAt < duplicateWindow:
		return
	}
	if c != nil && w.exited && w.ending == nil && endsWaiting(signal) {
		w.deliver(signal)
		w.end(errSignalledAgain, now, calm)
		return
	}
	w.deliver(signal)
}

// forwardDelayed sends the SIGTERM that forwardSignal has delayed, once the command is known not to
// have died of another.
func (w *watch) forwardDelayed(now time.Duration) {
	if w.forwardAt == 0 || (!w.exited && now < w.forwardAt) {
		return
	}
	if w.exited || now >= w.forwardAt+maxDyingTime || !isDying(w.command) {
		w.forwardAt, w.cancelled = 0, &cancellation{signalledAt: now}
		w.deliver(syscall.SIGTERM)
	}
}

// noteExternalCancel treats a command that has died of a SIGTERM from elsewhere as cancelled,
// until awaitRemaining finds that no runner sent it.
func (w *watch) noteExternalCancel() {
	if w.status.Signaled() && w.status.Signal() == syscall.SIGTERM &&
		w.cancelled == nil && w.ending == nil && !w.isPiped() {
		w.cancelled = &cancellation{
			signalledAt: BootClock(), external: true, reachedFront: w.forwardAt != 0,
		}
		w.forwardAt = 0
	}
}

// isPiped reports whether the command has time to stop during a hand-over instead.
func (w *watch) isPiped() bool {
	_, piped := w.lock.(Piped)
	return piped
}

// isSignalledDirectly reports whether the keeper's own process has received SIGTERM.
func (k *Keeper) isSignalledDirectly() bool { return len(k.terminated) > 0 }

// awaitsRunner reports whether the command has died of a SIGTERM that neither the keeper nor the
// front has received so far.
func (w *watch) awaitsRunner() bool {
	c := w.cancelled
	return c != nil && c.external && !c.reachedFront && !w.isSignalledDirectly()
}

// awaitRemaining starts or continues the wait for the processes that outlive a cancelled command.
// It returns the reason to end them once that wait is over.
func (w *watch) awaitRemaining(now time.Duration) error {
	c, limit := w.cancelled, max(w.job.StopTimeout, w.job.Schedule.Grace)
	if w.awaitsRunner() && now-c.signalledAt >= runnerWindow {
		w.cancelled = nil
		return errLeftBehind
	}
	if !c.waitHasBegun() {
		c.killAt = now + limit
		w.send(syscall.SIGCONT) // a stopped process cannot handle its SIGTERM
	}
	if now >= c.killAt && w.terminateRemainingSteps() {
		c.killAt = now + limit
		fmt.Fprintf(w.stderr, "coordd: sent SIGTERM to the remaining processes in other sessions, "+
			"which may not have received it; waiting up to %v more\n", limit)
	}
	if now >= c.killAt {
		return errStopTimeout
	}
	// Processes without a handler exit along with the command, which needs no message.
	if !c.announced && now-c.signalledAt >= maxBlink {
		c.announced = true
		fmt.Fprintf(w.stderr, "coordd: the command has exited; waiting up to %v for its remaining "+
			"processes to stop (another signal ends the wait)\n", limit)
	}
	return nil
}
