// Package logqueue keeps a log destination that is slow, stuck or gone from blocking the program.
//
// While the destination works, a line is written before the call returns, so a crash loses no
// line. Once a write takes too long, calls return at once until the destination has caught up.
// Their lines are queued, and dropped if the queue is full.
package logqueue
