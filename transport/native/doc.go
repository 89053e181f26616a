// Package native runs the native commands: SESSION.*, LOCK.*, SEMAPHORE.*, ELECTION.*, FENCE.CHECK,
// POOL.* and EVENTS.*. The Redis door and the HTTP door of a node share one [Service].
// It is an implementation detail of coordd, and is public only for compatibility.
//
// [Service.Read] checks the arguments of a command and the rights of its caller, and makes a
// [Call]: an op for the node, or something to wait for. A door that gathers the ops of a pipeline
// runs them itself; [Service.Do] runs one command to its end.
//
//	calls.go     the table of commands
//	acquire.go, holds.go, inquiries.go, sessions.go, pools*.go, events.go: arguments into ops
//	service.go   running a command; accounts.go: for whom
//	waits.go     waiting for a lock or an event, and what becomes of a client that goes away
//	cluster.go   about the nodes: their health, what the log does, handing leadership over
//	feed.go      events for all who follow them; pools_follow.go: changes of a pool
//
// A refusal is nil when the arguments are good. Nothing of the arguments is kept beyond what the op
// shares with them until it is encoded.
package native
