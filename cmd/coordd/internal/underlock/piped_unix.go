//go:build unix

package underlock

import (
	"errors"
	"syscall"
	"time"
)

// streamsOf returns the descriptors of the command's standard streams, and a function to call after
// the command has been started.
func streamsOf(lock Lock) (descriptors []uintptr, started func()) {
	piped, is := lock.(Piped)
	if !is {
		return nil, func() {}
	}
	stdin, stdout := piped.Streams()
	return []uintptr{stdin.Fd(), stdout.Fd(), 2}, func() {
		_ = stdin.Close()
		_ = stdout.Close()
	}
}

// drains reports whether the lock takes over a request to end.
func drains(lock Lock) bool {
	piped, is := lock.(Piped)
	return is && piped.Drain()
}

// isDismissed reports whether the lock has told the command to exit.
func isDismissed(lock Lock) bool {
	piped, is := lock.(Piped)
	return is && piped.Dismissed()
}

// reportCrash is called when the command has exited. A service manager may send SIGTERM to all
// processes at once, so that signal is no crash even if the keeper has not seen it yet.
func (w *watch) reportCrash() {
	piped, is := w.lock.(Piped)
	code := exitStatus(w.status)
	if is && code != 0 && !endsWaiting(syscall.Signal(code-128)) && !w.interrupted && w.ending == nil {
		piped.Crashed()
	}
}

var errLingers = errors.New("the command has no more work and has not exited")

// lingers reports whether the command has been running for the grace period without work.
func (w *watch) lingers(now time.Duration) bool {
	piped, is := w.lock.(Piped)
	if !is || !piped.Finished() {
		return false
	}
	if w.finishedAt == 0 {
		w.finishedAt = now
	}
	return !w.exited && now-w.finishedAt >= max(w.job.Schedule.Grace, maxBlink)
}
