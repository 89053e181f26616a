package transport

import "context"

// Connector is a Node that reports when it is cut off from its cluster. Servers then end their
// standing requests, such as subscriptions and waits, so that clients move to another node.
type Connector interface {
	// Connected returns a context that is canceled once the node has had no leader for a few
	// seconds. After the node has found a leader again, it returns a new one.
	Connected() context.Context
}
