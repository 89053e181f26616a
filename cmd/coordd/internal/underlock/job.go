package underlock

import (
	"context"
	"fmt"
	"syscall"
	"time"
)

// Job is what to run, and how it ends.
type Job struct {
	Path      string   // the program's file
	Arguments []string // with the program's name first
	Schedule  Schedule
	Subject   Subject

	// StopTimeout is how long the remaining processes may run after a forwarded SIGTERM, or after a
	// runner has sent one to each process. It counts from the command's exit, is at least
	// Schedule.Grace, and does not apply to a Piped lock.
	StopTimeout time.Duration

	// IsService is set if a successor starts the same processes, as a leader's or a worker's does.
	// Daemons then survive only if the command ends by itself.
	IsService bool
}

// Take takes the lock, and returns it with what the command is to find in its environment, as NAME=value. It returns soon after ctx ends.
type Take func(ctx context.Context) (lock Lock, environment []string, err error)

// InterruptedError is a signal that came while the lock was awaited.
type InterruptedError struct {
	Signal  syscall.Signal
	Subject Subject
}

// Error implements error.
func (e *InterruptedError) Error() string {
	return fmt.Sprintf("interrupted (%v) while %s; the command was not started",
		e.Signal, e.Subject.wording().waiting)
}

// LostError is a lock that was lost while the command ran, or before it was started.
type LostError struct {
	Subject Subject
	Reason  error
	Ended   bool          // the command had to be ended for it
	Spare   time.Duration // from the end of the last process to the deadline; negative if late
	Deaf    bool          // part of what ran could not be ended, and has ended by itself

	Cancelled bool // the command had already exited after SIGTERM, so it must not be restarted
}

// Error implements error.
func (e *LostError) Error() string {
	const onlyTokens = "so only the fencing token protected its last writes"
	words := e.Subject.wording()
	switch {
	case !e.Ended:
		return fmt.Sprintf("%s was lost before the command was started: %v", words.name, e.Reason)
	case e.Deaf && e.Spare <= 0:
		return fmt.Sprintf("%s was lost (%v); the command could not be stopped and ran until it "+
			"exited: %s, %s", words.name, e.Reason, words.passedOn, onlyTokens)
	case e.Spare > 0:
		return fmt.Sprintf("%s was lost (%v); the command was ended, %v before %s",
			words.name, e.Reason, e.Spare.Round(time.Millisecond), words.canPassOn)
	}
	return fmt.Sprintf("%s was lost (%v); the command was ended, but %s, %s",
		words.name, e.Reason, words.passedOn, onlyTokens)
}

// Unwrap gives the reason.
func (e *LostError) Unwrap() error { return e.Reason }

// UnmarkedError is a job's command that exited with 0, although its work may be incomplete. The
// exit code must not report success, or a platform would not repeat the run.
type UnmarkedError struct {
	Loss error // why the lock was lost; nil if the command was asked to end
}

// Error implements error.
func (e *UnmarkedError) Error() string {
	const result = "so the run is not marked as done"
	if e.Loss != nil {
		return fmt.Sprintf("the command exited with 0 after its lock was lost (%v), %s", e.Loss, result)
	}
	return "the command exited with 0 after it was asked to end, " + result
}

// StartError is a command that could not be started.
type StartError struct {
	Path string
	Err  error
}

// Error implements error.
func (e *StartError) Error() string { return fmt.Sprintf("%s cannot be started: %v", e.Path, e.Err) }

// Unwrap gives the reason.
func (e *StartError) Unwrap() error { return e.Err }
