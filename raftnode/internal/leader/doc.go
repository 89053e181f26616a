// Package leader runs one node's leadership of one Raft term: it proposes log entries, answers
// linearizable reads, and keeps replicated time.
//
// A term starts only when everything that earlier terms committed is applied. Every entry carries
// its term, and no state outlives it, because Raft does not report that a node lost one term and
// won a later one.
package leader
