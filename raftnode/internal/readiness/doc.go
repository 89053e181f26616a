// Package readiness decides continuously whether a node can serve.
//
// A node probes its leader, which returns its applied index. The node is ready while it has applied
// the index of a recent probe. That one check covers the links in both directions, the node's disk
// and its state machine. Heartbeats cover none of them.
//
// The leader also polls the members. It passes on which of them are not ready, and yields if a
// majority of the voters cannot use it.
package readiness
