package client

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/coordd/coordd/transport/resp/wire"
)

var (
	// ErrLost is what every [LostError] is: a lock that was held, or a session with every lock it held, must be considered another's.
	ErrLost = errors.New("lost")

	// ErrReleased is the cause with which a lock's context ends when it is released.
	ErrReleased = errors.New("the lock was released")

	// ErrClosed is returned by a client or session that was closed, and is the cause with which the contexts of its locks end.
	ErrClosed = errors.New("closed")

	// ErrNoLeader is what an [UnreachableError] is when nodes answer and none of them finds a leader: the cluster has no majority at present.
	ErrNoLeader = errors.New("the cluster has no leader")
)

// ServerError is an error that the cluster answered.
type ServerError struct {
	Code    string // its first word, such as "ERR" or "NOTHELD"
	Text    string // the sentence, beginning with the code
	details []byte // a JSON object, or nothing
	unsure  bool   // an earlier attempt at the request may have taken effect
}

// Error implements error with the cluster's sentence.
func (e *ServerError) Error() string { return e.Text }

// UnreachableError says that no answer was had. What the request asked for may have happened if it was sent.
type UnreachableError struct {
	Attempts int
	Sent     bool  // at least one attempt went out and was not answered
	Cause    error // of the last attempt
}

// Error implements error.
func (e *UnreachableError) Error() string {
	fate := "nothing was sent"
	if e.Sent {
		fate = "it may or may not have taken effect"
	}
	return fmt.Sprintf("no answer after %d attempts (%s): %v", e.Attempts, fate, e.Cause)
}

// Unwrap gives the cause of the last attempt.
func (e *UnreachableError) Unwrap() error { return e.Cause }

// Is reports that the error is ErrNoLeader when that is what the last node said.
func (e *UnreachableError) Is(target error) bool {
	return target == ErrNoLeader && hasCode(e.Cause, "LOADING")
}

// HeldError says that a lock is held by another, or reserved. What the cluster did not tell is zero.
type HeldError struct {
	Name      string        // the lock
	Mode      Mode          // how it is held
	Holder    string        // who holds it, in the cluster's words
	Session   string        // the holder's session
	Owner     string        // and owner id in it
	Client    string        // the name of the holder's process
	Metadata  string        // what the holder says of itself, at most 256 bytes
	ID        string        // the hold's
	Token     uint64        // the holder's
	Remaining time.Duration // how long the holder has at least without renewing; 0 when there is no end
	Queued    int           // how many wait
	Holders   int           // how many hold it, if it is shared or a semaphore
	Used      int           // permits of a semaphore in use
	Limit     int           // of all its permits
	Reserved  string        // why nobody gets it although nobody holds it: "delay", "floor", "unacknowledged" or "handover"; else empty
	Until     time.Duration // how long it is reserved

	// WaitsFor is the lock that the queue of this free lock waits for, because a multi-lock needs
	// both. Reserved is then "handover". It is empty if the user may not read that name.
	WaitsFor string
}

// Error implements error.
func (e *HeldError) Error() string {
	text := fmt.Sprintf("lock %q is held by %s", e.Name, e.Holder)
	if e.Holder == "another" { // the cluster did not name the holder
		text += " client"
	}
	switch {
	case e.WaitsFor != "":
		return fmt.Sprintf("lock %q is not held, but its queue waits for %q, which a multi-lock "+
			"needs too; %d waiting", e.Name, e.WaitsFor, e.Queued)
	case e.Reserved == "handover" && e.Until <= 0:
		return fmt.Sprintf("lock %q is reserved (handover) for its next waiter, which may need "+
			"another lock first; %d waiting", e.Name, e.Queued)
	case e.Reserved != "":
		return fmt.Sprintf("lock %q is reserved (%s) for %v more; %d waiting", e.Name, e.Reserved, e.Until, e.Queued)
	}
	var details []string
	if e.Client != "" && e.Client != e.Owner { // Holder names the owner
		details = append(details, fmt.Sprintf("client %q", e.Client))
	}
	if e.Token != 0 {
		details = append(details, fmt.Sprintf("token %d", e.Token))
	}
	if len(details) > 0 {
		text += " (" + strings.Join(details, ", ") + ")"
	}
	if e.Remaining != 0 {
		text += fmt.Sprintf(" for %v more unless renewed", e.Remaining)
	}
	return fmt.Sprintf("%s; %d waiting", text, e.Queued)
}

// LossReason says how a lock was lost.
type LossReason string

// The reasons. A cluster may tell others.
const (
	LossUnrenewed    LossReason = "unrenewed"     // no keepalive was answered in time
	LossSessionEnded LossReason = "session_ended" // the cluster does not know the session any more
	LossKilled       LossReason = "killed"        // an operator ended the session
	LossForced       LossReason = "forced"        // an operator ended the hold
	LossMaxHold      LossReason = "max_hold"      // it was held for as long as MaxHold allows
	LossExpired      LossReason = "expired"       // a lease's time was over
	LossReassigned   LossReason = "reassigned"    // a partition was given on without its worker, by an operator or a takeover
	LossAdopted      LossReason = "adopted"       // another process goes on with the session
)

// LostError says how a lock, or a session with all its locks, was lost. It is ErrLost to errors.Is.
type LostError struct {
	Session string
	Name    string // the lock; empty when the whole session was lost
	Token   uint64 // with which it was held
	Reason  LossReason
	Actor   string // the operator, if one ended it
	Why     string // and the operator's reason

	// Reserved tells that nobody else is granted the lock before this loss is acknowledged, by [Held.Release], or the deadline that the holder had when it was lost has
	// passed: time in which to end the work. Otherwise another may have it already.
	Reserved bool

	cause error
}

// Error implements error.
func (e *LostError) Error() string {
	what := fmt.Sprintf("session %s and every lock it held are lost", e.Session)
	if e.Name != "" {
		what = fmt.Sprintf("lock %q (token %d) is lost", e.Name, e.Token)
	}
	return what + ": " + e.reason()
}

func (e *LostError) reason() string {
	var text string
	switch e.Reason {
	case LossUnrenewed:
		text = "no keepalive was answered in time"
	case LossSessionEnded:
		text = "the session has expired or was closed"
	case LossKilled:
		text = "the session was ended by an operator"
	case LossForced:
		text = "it was force-unlocked"
	case LossMaxHold:
		text = "it reached its maximum hold time"
	case LossExpired:
		text = "its TTL expired"
	case LossAdopted:
		text = "another process has adopted the session"
	case LossReassigned:
		text = "it was granted to the next holder immediately"
	default:
		text = strings.ReplaceAll(string(e.Reason), "_", " ")
	}
	if e.Actor != "" {
		text += " by " + e.Actor
	}
	if e.Why != "" {
		text += ": " + e.Why
	}
	return text
}

// Is reports that every LostError is ErrLost.
func (e *LostError) Is(target error) bool { return target == ErrLost }

// Unwrap gives the cluster's answer, if that is how the loss became known.
func (e *LostError) Unwrap() error { return e.cause }

// DeadlockError says that an acquire was refused because waiting would never have ended. Release something and begin anew.
type DeadlockError struct {
	Name  string         // the lock that was asked for
	Cycle []DeadlockStep // the refused owner first; each waits for what the next one holds, and the last for the first
}

// DeadlockStep is one owner of a circle of owners that wait for each other.
type DeadlockStep struct {
	Session, Owner string
	WaitsFor       string // a lock
	HeldBySession  string
	HeldByOwner    string
}

// Error implements error.
func (e *DeadlockError) Error() string {
	var steps []string
	for _, step := range e.Cycle {
		steps = append(steps, fmt.Sprintf("%s/%s waits for %q", step.Session, step.Owner, step.WaitsFor))
	}
	return fmt.Sprintf("lock %q: waiting would be a deadlock: %s", e.Name, strings.Join(steps, ", "))
}

// ConflictError says that a lock cannot be taken in this way because it is in use in another: the owner holds it in another mode or with other permits, or
// the semaphore has another limit.
type ConflictError struct {
	Name    string
	Mode    Mode // what is there, as the rest is
	Limit   int
	Used    int
	Permits int
	Text    string // the cluster's sentence
}

// Error implements error.
func (e *ConflictError) Error() string { return fmt.Sprintf("lock %q: %s", e.Name, e.Text) }

// indefiniteError wraps the error of a request that has had an effect, or may have one later,
// whatever the error itself says.
type indefiniteError struct{ error }

// Unwrap returns the error.
func (e indefiniteError) Unwrap() error { return e.error }

// Definite reports whether an error of this package means that what was asked for has not happened and will not. When it does not, the
// request may have taken effect, or may yet.
//
// It is false for the error of a Do or Run method that has called its function.
func Definite(err error) bool {
	if err == nil || errors.As(err, new(indefiniteError)) || isAfterWork(err) {
		return false
	}
	if over, ok := errors.AsType[*waitError](err); ok {
		return over.definite
	}
	if unreachable, ok := errors.AsType[*UnreachableError](err); ok {
		return !unreachable.Sent
	}
	if server, ok := errors.AsType[*ServerError](err); ok {
		return outcomes[server.Code].definite && !server.unsure
	}
	return errors.As(err, new(*HeldError)) || errors.As(err, new(*DeadlockError)) ||
		errors.As(err, new(*ConflictError)) || errors.As(err, new(*WorkerBusyError)) ||
		errors.As(err, new(*NotOwnerError)) || errors.Is(err, ErrClosed)
}

// serverError turns an error answer into an error of this package; nil for any other answer.
func serverError(value wire.Value) error {
	if value.Type != wire.Error {
		return nil
	}
	message, details := wire.SplitDetails(value.Text)
	text := string(message)
	return &ServerError{Code: wire.ReplyError(text).Code(), Text: text, details: details}
}

// hasCode reports whether an error is the cluster's answer with that code word.
func hasCode(err error, code string) bool { return codeOf(err) == code }

// codeOf is the code word of the cluster's answer; empty when the error is none. The reply within a
// loss belongs to another request, and to another session if the loss ended the caller's context.
func codeOf(err error) string {
	if server, is := errors.AsType[*ServerError](err); is && !errors.Is(err, ErrLost) {
		return server.Code
	}
	return ""
}

func isUnreachable(err error) bool {
	_, is := errors.AsType[*UnreachableError](err)
	return is
}
