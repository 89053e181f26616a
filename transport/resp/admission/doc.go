// Package admission keeps crowds of connections from slowing the clients that are at work.
// It is an implementation detail of coordd, and is public only for compatibility.
//
// Go runs goroutines in the order in which they wake. When thousands of connections wake at once,
// each step of a commit waits behind all of them, and so do Raft's heartbeats. A [Gate] lets such a
// crowd in a few at a time, and slows long runs of answers, while single commands are slow. It
// refuses nothing.
package admission
