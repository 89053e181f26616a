// Package stats keeps the statistics behind SLOWLOG, LATENCY and INFO. The zero value of each type
// is ready for concurrent use.
//
// Invariant: memory is bounded, and recording a request that is not slow takes no lock and
// allocates nothing.
package stats
