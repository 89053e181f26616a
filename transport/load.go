package transport

// Load is the result of [Node.Load].
type Load struct {
	// Applied counts the commands that the node has applied, from the clients of all nodes.
	Applied uint64
	// ShortOfCPU reports that the node or its leader keeps waiting for the CPU.
	ShortOfCPU bool
	// Backlogged reports that the leader keeps filling its log entries and has commands left over.
	// A slow disk or link alone does not cause that.
	Backlogged bool
}
