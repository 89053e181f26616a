// Package replica applies committed log entries to this node's state machine, and notifies the
// goroutines that wait for them.
//
// Progress never shows an entry before its effects are in the state and its events were published.
// After a fatal error no further entry is applied and no snapshot is taken.
package replica
