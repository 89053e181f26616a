// Package raftnode is one node of a cluster: Raft, its stores, the state machine of package fsm,
// membership, and failover. Its API is supported, but most programs that want a node in their own
// process use package embedded, which also sets up the client ports.
//
// # The request path
//
// Execute classifies the ops of a connection, and the internal packages do the rest:
//
//	request    the type that travels from the connection to the log, and the fair queue
//	forward    numbers requests, sends them to the leader, and retries them
//	frame      their format between nodes
//	leader     one leader term: proposals, linearizable reads and replicated time
//	schedule   decides what enters the next log entry, and when
//	replica    applies committed entries and wakes waiters
//
// docs/architecture.md follows a command through them, and DESIGN.md gives the reasons.
//
// # The cluster
//
//	identity    which cluster this is: founding, joining, copies, retirement, rollbacks
//	membership  who is a member: changes and their checks, moved, dead and replaced nodes
//	readiness   whether the node can serve, and whether it keeps its clients
//	failover    early elections, and leaders that yield
//	upgrade     raises the machine version
//	peers       asks several nodes at once
//
// # Concurrency
//
// Node.live starts the goroutines of a node. leadership.run owns the current leader term and
// publishes the route to the leader. No mutex of the request path is held while another is taken;
// in particular, a request's Done function is called without a lock.
package raftnode
