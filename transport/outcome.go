package transport

import (
	"errors"
	"fmt"
	"slices"

	"github.com/coordd/coordd/fsm/command"
)

// Error is a failure that is not a reply of the machine: no leader, an unknown outcome, a node that stops.
type Error struct {
	Code command.Code
	Text string // a sentence: what happened, to what, what to do next; without the RESP prefix
	// ForClients says that a port tells clients the text, also with CodeNoLeader, which has words of
	// its own for them otherwise.
	ForClients bool
}

// Error implements error.
func (e *Error) Error() string { return e.Code.Prefix() + " " + e.Text }

// Errorf makes an *Error.
func Errorf(code command.Code, format string, arguments ...any) *Error {
	return &Error{Code: code, Text: fmt.Sprintf(format, arguments...)}
}

// CodeOf finds the code in an error chain; CodeNone when there is none.
func CodeOf(err error) command.Code {
	if coded, ok := errors.AsType[*Error](err); ok {
		return coded.Code
	}
	return command.CodeNone
}

// Retry says what a caller may do after an error.
type Retry string

// The ways to retry.
const (
	RetryNever     Retry = "never"        // the same request gives the same error
	RetryLater     Retry = "later"        // nothing happened; the same request may succeed after a pause
	RetryIdentical Retry = "same-request" // only under the same session and request number, otherwise it may take effect twice
	RetryReopen    Retry = "new-session"  // open a new session first; everything the old one held is lost
)

// Outcome is one row of the error table.
type Outcome struct {
	Code     command.Code
	Name     string // stable, for programs
	Definite bool   // true: nothing happened and nothing will; false: it may have happened, or may yet
	Status   int    // HTTP
	Retry    Retry
	Meaning  string // a sentence for people
}

// Outcomes is the one error table, in order of the codes. [HTTPOutcomes] continues it.
var Outcomes = []Outcome{
	{command.CodeNone, "ok", true, 200, RetryNever, "No error."},
	{command.CodeGeneric, "bad_request", true, 400, RetryNever,
		"The request is invalid. The message says why."},
	{command.CodeWrongType, "wrong_type", true, 409, RetryNever,
		"The key holds a value of the wrong type for this command."},
	{command.CodeLocked, "locked", true, 409, RetryLater,
		"A Redis command cannot change a native lock."},
	{command.CodeHeld, "held", true, 409, RetryLater,
		"Another client holds the lock. The message says which one, and for how long."},
	{command.CodeNotHeld, "not_held", true, 409, RetryNever,
		"The lock is not held with that token. It has expired, or was released or revoked."},
	{command.CodeNoSession, "no_session", true, 410, RetryReopen,
		"The session is unknown or has ended, and its locks are lost."},
	{command.CodeBadSecret, "bad_secret", true, 403, RetryNever, "The secret does not belong to that session."},
	{command.CodeStaleRequest, "stale_request", true, 409, RetryNever,
		"The client has already acknowledged this request number, so the request was not run."},
	{command.CodeLimit, "limit", true, 429, RetryLater,
		"The request exceeds a limit. Nothing was changed."},
	{command.CodeReserved, "reserved", true, 403, RetryNever, "Names that begin with \"coordd:\" cannot be written."},
	{command.CodeExecAbort, "exec_abort", true, 400, RetryNever,
		"The transaction was discarded because one of its commands was invalid."},
	{command.CodeNoScript, "no_script", true, 404, RetryNever,
		"No script with that SHA1 is cached. Send the script with EVAL."},
	{command.CodeMalformed, "malformed", true, 400, RetryNever, "The command could not be decoded."},
	{command.CodeWaitTimeout, "wait_timeout", true, 408, RetryLater,
		"The wait timed out before the lock became free."},
	{command.CodeCancelled, "cancelled", true, 409, RetryLater, "The wait was cancelled."},
	{command.CodeNoLeader, "no_leader", true, 503, RetryLater,
		"The node found no leader in time. The request was not run."},
	{command.CodeUnknownOutcome, "unknown_outcome", false, 504, RetryIdentical,
		"The request was sent to the leader, and may or may not have taken effect."},
	{command.CodeNoAuth, "no_auth", true, 401, RetryNever, "The connection has not authenticated."},
	{command.CodeWrongPassword, "wrong_password", true, 401, RetryNever,
		"The user name or password is wrong."},
	{command.CodeShuttingDown, "shutting_down", true, 503, RetryLater,
		"This node is stopping. Use another node."},
	{command.CodeBusy, "busy", true, 429, RetryLater,
		"This node is overloaded. The request was not run."},
	{command.CodeConflict, "conflict", true, 409, RetryNever,
		"The name is in use with another mode, limit or number of permits; an owner or request " +
			"number was reused for a different request; a token was granted for another run of the " +
			"job; or the holders differ from the fingerprint of a forced unlock."},
	{command.CodeDeadlock, "deadlock", true, 409, RetryLater,
		"Waiting would cause a deadlock. Release your locks, and try again."},
	{command.CodeNoCandidate, "no_candidate", true, 404, RetryLater,
		"No candidate with that name is waiting in the election."},
	{command.CodeTooOld, "too_old", true, 410, RetryNever,
		"The events after this position are no longer retained. Read a list, and continue from its " +
			"position."},
	{command.CodeNoPool, "no_pool", true, 404, RetryNever,
		"The pool does not exist, or was deleted and created again."},
	{command.CodePoolExists, "pool_exists", true, 409, RetryNever, "A pool of that name exists with other settings."},
	{command.CodePoolBusy, "pool_busy", true, 409, RetryLater, "The pool still has workers."},
	{command.CodeNoWorker, "no_worker", true, 410, RetryNever,
		"The session is not that worker of the pool. Stop its work, and join again."},
	{command.CodeWorkerBusy, "worker_busy", true, 409, RetryLater,
		"Another live session uses this worker ID. The message says for how long."},
	{command.CodeNoPermission, "no_permission", true, 403, RetryNever,
		"The user has no permission for this command or this name."},
	{command.CodeNoProtocol, "no_protocol", true, 400, RetryNever,
		"HELLO asked for a protocol version other than 2 or 3."},
	{command.CodeNotBusy, "not_busy", true, 409, RetryNever,
		"No script is running that could be killed."},
	{command.CodeOutOfMemory, "out_of_memory", true, 507, RetryLater,
		"The state has reached its size or memory limit. Releases, renewals and deletions still work."},
	{command.CodeQuota, "quota", true, 429, RetryLater,
		"The user has reached a quota or rate limit on this node. Releases and renewals still work."},
	{command.CodeDone, "done", true, 409, RetryNever,
		"This run of the job has already succeeded. Skip its work."},
}

// What only an HTTP door says, of a request that has not become a command, or of an answer that could not be told. No reply carries it, so it has no number and no first word.
var (
	NotFound = Outcome{Name: "not_found", Definite: true, Status: 404, Retry: RetryNever,
		Meaning: "There is no such path."}
	MethodNotAllowed = Outcome{Name: "method_not_allowed", Definite: true, Status: 405,
		Retry:   RetryNever,
		Meaning: "The path does not support this method. The Allow header lists its methods."}
	TooLarge = Outcome{Name: "too_large", Definite: true, Status: 413, Retry: RetryNever,
		Meaning: "The request body is too large. The request was not run."}
	UnsupportedMediaType = Outcome{Name: "unsupported_media_type", Definite: true, Status: 415,
		Retry: RetryNever, Meaning: "The Content-Type of the request is not application/json."}
	Internal = Outcome{Name: "internal", Definite: false, Status: 500,
		Retry:   RetryIdentical,
		Meaning: "The response could not be encoded. The request may have taken effect."}
)

// CrossOrigin refuses what the page of another site made a browser ask for.
var CrossOrigin = Outcome{
	Name: "cross_origin", Definite: true, Status: 403, Retry: RetryNever,
	Meaning: "The request came from a web page of another origin, or of an unknown host name.",
}

// HTTPOutcomes continues the table with what only the HTTP doors say.
var HTTPOutcomes = []Outcome{
	NotFound, MethodNotAllowed, CrossOrigin, TooLarge, UnsupportedMediaType, Internal,
}

// OutcomeOf is the table's row of a code. Codes this build does not know count as indefinite, which is always safe.
func OutcomeOf(code command.Code) Outcome {
	if i, found := slices.BinarySearchFunc(Outcomes, code, func(o Outcome, code command.Code) int { return int(o.Code) - int(code) }); found {
		return Outcomes[i]
	}
	return Outcome{Code: code, Name: "unknown_code", Definite: false, Status: 500,
		Retry: RetryIdentical, Meaning: "This version of coordd does not know the error code."}
}
