package request

import "github.com/coordd/coordd/fsm/command"

// Outcome says what happened to the commands of an attempt that have no reply. The values appear in
// frames and are never reused.
type Outcome uint8

// The outcomes.
const (
	// Done means that every command has a reply.
	Done Outcome = 1
	// NotProposed means that this attempt has not proposed them and never will.
	NotProposed Outcome = 2
	// Busy is NotProposed because the leader's queue is full.
	Busy Outcome = 3
	// Unknown means that they may have been proposed, and may still commit.
	Unknown Outcome = 4
	// TooLarge means that a command does not fit into a log entry, or the reply to a read not into a
	// frame. Nothing was changed.
	TooLarge Outcome = 5
	// Deferred is NotProposed because the last command with a reply was slow, or the request has
	// needed many entries.
	Deferred Outcome = 6
	// ReplyLost means that the first of them is a read that ran in an earlier attempt, and whose reply
	// was too large to store. It is sent only from command.VersionStoredReads on. If the first is a
	// write, it was held up and undone, and the others must not run; see command.HeldUp.
	ReplyLost Outcome = 7
)

// Result is the replies to the first commands of an attempt, and the outcome of the others.
type Result struct {
	Replies []command.Reply
	Outcome Outcome
}

// Valid reports whether the result can belong to an attempt with the given number of commands.
func (r Result) Valid(commands int) bool {
	if r.Outcome == Done {
		return len(r.Replies) == commands
	}
	return r.Outcome > Done && r.Outcome <= ReplyLost && len(r.Replies) <= commands
}

// Reject ends an attempt of each request without any reply.
func Reject(requests []Request, outcome Outcome) {
	for i := range requests {
		requests[i].Done(Result{Outcome: outcome})
	}
}
