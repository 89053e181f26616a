// Package membership decides what a pool's worker serves, prepares and reports, from its join to
// the end of its session. It has no I/O, goroutines or clock.
//
// The caller passes events to a [State], carries out the [Action] values that they return, and
// sends each [Request] of [State.Next] to the cluster. The transcripts in testdata show the rules.
package membership
