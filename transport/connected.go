package transport

import "context"

// Connector is a Node that reports when it is cut off from its cluster. Servers then end their
// standing requests, such as subscriptions and waits, so that clients move to another node.
type Connector interface {
	// Connected returns a context that is canceled once the node has had no leader for a few
	// seconds. After the node has found a leader again, it returns a new one.
	Connected() context.Context
}

// Syncer is a Node whose own state may lag behind the replies that it has returned.
type Syncer interface {
	// Sync waits until this node has applied every command that was answered before the call. An
	// error is an *Error.
	Sync(ctx context.Context) error
}
