// Package poolwork makes a command a worker of a pool, for "coordd pool work".
//
// A [Member] joins the pool with the Go client, and translates between the client's handler and
// JSON lines on the command's standard input and output. It is an underlock.Lock, so the command is
// gone before its partitions can have other owners. docs/protocol/pools.md specifies the messages.
package poolwork
