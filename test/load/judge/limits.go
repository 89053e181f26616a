package judge

import "time"

// The limits that apply under every load.
const (
	// LongestGap is the time without a successful reply at which an unrelated client fails the load.
	LongestGap = time.Second
	// DiskStall is the control server latency from which the machine counts as stalled. It is below
	// the election timeout of 300 ms because the control's write may start later than the leader's
	// and finish earlier.
	DiskStall = 200 * time.Millisecond
	// Failover is the longest that a client may wait after the leader was killed. It is the longest
	// pause in bench/RESULTS.md, rounded up.
	Failover = time.Second
	// MemoryMiB is the memory limit of a node, as documented in docs/operations/deploy.md.
	MemoryMiB = 2048
)
