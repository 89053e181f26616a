package transport

import (
	"context"

	"github.com/coordd/coordd/fsm/command"
)

// Syncer is a Node that can wait for its own state. A follower may answer a write before it has
// applied it.
type Syncer interface {
	// Sync returns when this node has applied every write that any node answered before the call. It
	// needs a leader, and waits a few seconds at most. An error is an *Error.
	Sync(ctx context.Context) error
}

// UserKeeper is a Node whose log defines users; see command.ChangeUsers.
type UserKeeper interface {
	Syncer

	// Users returns the users of the applied state, sorted by name, and their revision.
	Users() (users []command.User, revision uint64)

	// WatchUsers registers the one callback that is called, on any goroutine, after the users may have
	// changed. starting reports that the node is still catching up after its start, so the users
	// before the call may have been outdated for long.
	WatchUsers(changed func(starting bool))

	// AwaitUsers returns when the node has caught up once since its start, and the callback has seen
	// the result. From then on it succeeds even if ctx has ended. Its errors are those of Sync.
	AwaitUsers(ctx context.Context) error

	// ReportUsers sets what this node tells the other members about its users.
	ReportUsers(report UsersReport)

	// AskUsers returns the reports of the other members by node ID. It waits about a second for each.
	// complete is false if one is missing.
	AskUsers(ctx context.Context) (reports map[string]UsersReport, complete bool)
}

// UsersReport describes the users of one node. It is for other nodes only, because a digest allows
// guesses at a password.
type UsersReport struct {
	// Revision is that of the log's users which the node enforces.
	Revision uint64 `json:"revision"`
	// Configured has a digest of each user in the node's own configuration, by name.
	Configured map[string]string `json:"configured"`
}
