package judge

import "time"

// The bars. The client beside a load has nothing to do with it.
const (
	// SlowerAtMost is how many times its usual p99 the client beside may have.
	SlowerAtMost = 5.0
	// WorstSlowerAtMost is the same beside one client that sends the longest commands.
	WorstSlowerAtMost = 3.0
	// LongestGap is how long that client may be without any success.
	LongestGap = 500 * time.Millisecond
	// LongestStall is the same where others use the machine too, whose disk may then stand still.
	LongestStall = 3 * time.Second
	// BudgetTime is about how long a request runs before the work budget stops it.
	BudgetTime = 500 * time.Millisecond
	// DiskStall is how long the control waits, at least, when a leader's write hangs for an election
	// timeout of 300 ms: the control may begin its write later, and end it first.
	DiskStall = 200 * time.Millisecond
	// Failover is how long a killed leader may hold a client up: docs/performance.md has the longest
	// pause after a kill, 878 ms, and this is that, rounded up.
	Failover = time.Second
	// MemoryMiB is the most memory that a node may have, as docs/operations/deploy.md says.
	MemoryMiB = 2048
)
