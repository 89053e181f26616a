// Package schedule decides which commands enter the next log entry, and when.
//
// It keeps these invariants:
//
//   - The commands of a connection enter the log in order, and are in one batch at a time.
//   - Keepalives go first, and no request starves.
//   - Every request that was added gets exactly one result.
//
// The package has no goroutine, lock or clock. Time is an argument, read from a monotonic clock.
package schedule
