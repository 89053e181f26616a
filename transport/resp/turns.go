package resp

import (
	"runtime"

	"github.com/coordd/coordd/transport/resp/wire"
)

// newTurns has places for the connections that encode a long answer, on half of the processors. Go
// gives each goroutine 10 ms: a hundred at once would keep Raft from running for a second.
func newTurns() places { return newPlaces(max(1, runtime.GOMAXPROCS(0)/2)) }

// turn is one answer's use of those places. Its first piece needs none, and it keeps none while it
// writes, since its client may not read.
type turn struct {
	places places
	write  flow
	taken  bool
}

// flow implements flow.
func (t *turn) flow(to []byte) []byte {
	if len(to) < wire.FlowBytes {
		return to
	}
	t.leave()
	to = t.write(to)
	t.places <- struct{}{} // whoever has one only computes
	t.taken = true
	return to
}

func (t *turn) leave() {
	if t.taken {
		t.taken = false
		t.places.leave()
	}
}

// appendInTurns is appendCoded for an answer that may be long.
func (c *connection) appendInTurns(to []byte, s *slot, write flow) []byte {
	t := turn{places: c.server.turns, write: write}
	defer t.leave()
	return c.appendCoded(to, s, t.flow)
}
