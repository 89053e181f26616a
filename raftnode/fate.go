package raftnode

import "github.com/coordd/coordd/fsm/command"

// fate is what is known of a request at the end of one attempt. The numbers travel in forwarding frames and are never reused.
type fate uint8

const (
	// fateDone: every op has its reply.
	fateDone fate = 1
	// fateNotProposed: what has no reply was not proposed and will not be by this attempt: the node does not lead, or not any more.
	fateNotProposed fate = 2
	// fateBusy: as fateNotProposed, because too much is under way at the leader.
	fateBusy fate = 3
	// fateUnknown: what has no reply may have been proposed, and may yet commit.
	fateUnknown fate = 4
	// fateTooLarge: a command does not fit into a log entry, or the reply to one op not into a frame
	// between nodes. Nothing was changed: only reads answer so much.
	fateTooLarge fate = 5
	// fateDeferred: as fateNotProposed, because the last command with a reply was slow. It is sent
	// only from largeRequestsVersion on.
	fateDeferred fate = 6
)

// result is how an attempt ended: the replies of the first ops, and the fate of the rest.
type result struct {
	replies []command.Reply
	fate    fate
}

// fits reports whether the result can belong to an attempt with so many ops.
func (r result) fits(ops int) bool {
	if r.fate == fateDone {
		return len(r.replies) == ops
	}
	return r.fate > fateDone && r.fate <= fateDeferred && len(r.replies) <= ops
}
