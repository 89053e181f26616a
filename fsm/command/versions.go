package command

import "github.com/coordd/coordd/fsm/internal/versions"

// VersionCapacity is the machine version from which MaxElementsPerRequest and MaxRequestBytes apply
// and Restricted is available.
const VersionCapacity = versions.Capacity

// VersionStoredReads is the machine version from which a read with a request number and a lane runs
// only once. A repetition gets the first reply, or CodeUnknownOutcome if that was too large.
const VersionStoredReads = versions.Continuity

// VersionLateCommands is machine version 15, from which a late command does not change what came
// after it.
const VersionLateCommands = versions.LateCommands

// VersionJobs is machine version 16, from which the cluster decides on scheduled jobs.
const VersionJobs = versions.Jobs

// VersionFailures is machine version 17, from which the cluster records the failures of jobs, and
// counts those of each worker.
const VersionFailures = versions.Failures

// introduce registers a kind that a later machine version added. Older machines would stop at an
// entry that contains it, so nodes do not propose it until the cluster has that version.
func introduce[T Op, P fields[T]](
	version uint32,
	word string,
	names func(T) nameList,
	claim func(T) Claim,
	profile profiler[T],
	events eventsFunc,
) {
	describe[T, P](word, names, claim, profile, events)
	var zero T
	rows[zero.Kind()].since = version
}

// SinceOf returns the lowest machine version that can run op and the ops in it. The first version
// is 1.
func SinceOf(op Op) uint32 {
	row, _ := rowOf(op.Kind())
	version := max(versions.Initial, row.since)
	if script, is := op.(Script); is && len(script.Program) > 0 && script.Program[0] > 1 {
		version = versions.CompactLocks // the first version that reads program format 2
		if script.Program[0] > 2 {
			version = versions.Capacity
		}
	}
	if confined, is := op.(Confined); is && confined.Op != nil {
		version = max(version, SinceOf(confined.Op))
	}
	if numbered, is := op.(Numbered); is && numbered.Op != nil {
		version = max(version, SinceOf(numbered.Op))
	}
	if transaction, is := op.(Transaction); is {
		for _, inner := range transaction.Ops {
			version = max(version, SinceOf(inner))
		}
	}
	return version
}
