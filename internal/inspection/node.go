package inspection

import (
	"context"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
)

// Node is the part of a node that inspection needs. It is safe for concurrent use.
type Node interface {
	// Recorder returns the node's own recorder.
	Recorder() *Recorder
	// Scan calls yield for every name, as [fsm.Machine.SummarizeNames] does, in a state that includes
	// everything that was committed before the call. An error is a *transport.Error.
	Scan(ctx context.Context, pattern string, yield func(*fsm.NameSummary)) (Moment, error)
	// ClientSessions counts the sessions of clients in the node's own state.
	ClientSessions() int
	// Gather sends the query to every member, including this node, and returns one report for each.
	// It needs no leader, and waits about a second for a member that does not respond.
	Gather(ctx context.Context, query *Query) []Report
}

// Moment identifies the state that a read has seen.
type Moment struct {
	Index uint64
	Now   command.Instant
}
