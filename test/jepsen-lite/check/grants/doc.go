// Package grants checks the counterpart of mutual exclusion: a client that could have had a lock,
// permits, leadership or a partition did get it.
//
// A Judge replays the committed log and tracks the holders and waiters of each name, so it needs no
// search and no clock other than the log's. It finds three kinds of violations:
//
//   - an unjustified refusal (refusals.go): nothing conflicted with the request, either before or
//     within its entry
//   - an unjustified wait (waits.go): the first waiter could have been granted, and the next entry
//     did not grant it; or a wait, lease or reservation ended too late or too early
//   - a partition without an owner, or a worker without a partition, in a stable pool (pools.go)
//
// Where the log is ambiguous, the judge decides in favor of the cluster. It shares no code with the
// state machine. Both the simulation and the runs with real processes use it.
package grants
