package resp

import "time"

const (
	// restTime is after how much silence a connection may be one of a crowd that wakes at once.
	restTime = 500 * time.Millisecond
	// singleBytes is the most that the arguments of a single command have.
	singleBytes = 4 << 10
	// pacedBytes is after how many bytes of one batch's answers a connection may have to pause.
	pacedBytes = 128 << 10
	// A pipeline is cut into parts where it overwrites its own keys, or reads much between writes.
	// The leader takes short parts for single commands, and does not slow them. So after freeParts,
	// each counts as partBytes of answers, which cost the nodes about as much.
	freeParts = 4
	partBytes = 128 << 10
)

// arrive has a connection that is new, or has rested, wait at the gate before it gives the node
// work. depart must follow.
func (c *connection) arrive() {
	if c.atWork || c.carriesKeepalives {
		return
	}
	c.atWork = true
	c.depart()
	c.place = c.server.gate.Enter()
	c.delayed = c.place.Delayed()
}

// depart gives up the place at the gate, if the connection has one.
func (c *connection) depart() {
	c.place.Leave()
	c.place = nil
}

// isSingleWrite reports whether the time that a batch takes is that of a commit and nothing else.
func (b *batch) isSingleWrite() bool {
	return len(b.ops) == 1 && b.bytes <= singleBytes && !b.ops[0].ReadOnly()
}

// pace pauses between two answers when much was written since the last pause.
func (a *answering) pace() {
	if written := a.c.sink.written.Load(); written-a.paced >= pacedBytes {
		a.c.server.gate.Pace(written - a.paced)
		a.paced = written
	}
}

// pacePart pauses between two parts of a pipeline that has many.
func (a *answering) pacePart() {
	if a.parts++; a.parts > freeParts {
		a.c.server.gate.Pace(partBytes)
	}
}
