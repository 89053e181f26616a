package transport

// LoadReporter is a Node that measures its load. A port signals overload only if its node is one.
type LoadReporter interface {
	// Load does not block. The node measures only while Load is called several times a second.
	Load() Load
}

// Load is the result of [LoadReporter.Load].
type Load struct {
	// Applied counts the commands that the node has applied, from the clients of all nodes.
	Applied uint64
	// ShortOfCPU reports that the node or its leader keeps waiting for the CPU.
	ShortOfCPU bool
	// Backlogged reports that the leader keeps filling its log entries and has commands left over.
	// A slow disk or link alone does not cause that.
	Backlogged bool
}
