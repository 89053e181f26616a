// Package native runs the native commands: SESSION.*, LOCK.*, SEMAPHORE.*, ELECTION.*, FENCE.CHECK,
// POOL.* and EVENTS.*. The Redis and HTTP listeners of a node share one [Service], which
// package embedded creates.
//
// [Service.Read] checks the arguments of a command and the rights of its caller, and returns a
// [Call]: an op for the node, or something to wait for. A listener that batches the ops of a
// pipeline runs them itself; [Service.Do] runs one command to completion.
//
//	commands.go  the table of commands; a new command is one row there, and its parser
//	calls.go     requests into calls
//	acquire.go, holds.go, inquiries.go, sessions.go, pools*.go, events.go: arguments into ops
//	service.go   running a command
//	users.go, accounts.go, rights.go, quotas.go, ledger.go: users, their rights and their usage
//	waits.go, acquire_wait.go: blocking commands, and clients that disconnect meanwhile
//	cluster.go   node health, log activity, leadership transfer
//	observe.go, origins.go, lock_inspect.go, lock_top.go, metrics.go: inspection for operators
//	feed.go      event subscriptions; pools_follow.go: pool subscriptions
//
// Parsers return a nil error reply for valid arguments. An op may alias its arguments until it is
// encoded; nothing else retains them.
package native
