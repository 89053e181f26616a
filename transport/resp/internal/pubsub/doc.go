// Package pubsub pushes published messages, keyspace events and cache invalidations to the clients
// of one node. It derives all three from the node's log on goroutines of its own, which run only
// while a client needs them, so neither Raft nor a publisher waits for a subscriber.
//
// Invariant: nothing is lost silently. A subscriber that has missed a message or a keyspace event
// is disconnected, and a tracking client that may have missed a change must flush its cache.
package pubsub
