package versions

const (
	// Initial is the version of a log that was never raised.
	Initial uint32 = 1

	// BoundedWork bounds the rows that a script reads and the holds that one entry ends, and undoes
	// a script that exceeds a limit. It also raises the limits of scripts, multi-locks and deadlock
	// detection.
	BoundedWork uint32 = 2

	// Collections adds hashes, lists, sets, sorted sets and published messages.
	Collections uint32 = 3

	// CompactLocks stores native locks and their history in fewer rows. It also adds 4 KiB names,
	// SetOwned, Confined, combinations of sorted sets, and cjson and cmsgpack in scripts.
	CompactLocks uint32 = 4

	// ScoreRanges parses the bounds of a score range in a script as Redis does: an empty bound is 0.
	ScoreRanges uint32 = 5

	// WeightedRows counts a copied, popped or sorted element as several rows, and defers the
	// remaining requests of an entry whose commands have done much work.
	WeightedRows uint32 = 6

	// Metering counts the effort of a Redis command while it runs and undoes a command that exceeds
	// the budget. It also spreads large queue and pool changes over several entries.
	Metering uint32 = 7

	// Capacity replaces the limits on rows, steps and calls by one effort budget, raises the size
	// limits to fit what lock libraries send, and adds the memory limit and Restricted.
	Capacity uint32 = 8

	// Isolation keeps one request, client or worker from harming the others.
	Isolation uint32 = 9

	// Newest is the highest version that this build knows.
	Newest = Isolation
)
