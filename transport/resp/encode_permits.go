package resp

import (
	"runtime"

	"github.com/coordd/coordd/transport/resp/wire"
)

// newEncodePermits limits the encoding of large replies to half of the CPUs. Go runs a goroutine
// for 10 ms at a time, so a hundred encoders would starve Raft for a second.
func newEncodePermits() semaphore { return newSemaphore(max(1, runtime.GOMAXPROCS(0)/2)) }

// encodePermit is one reply's use of those permits. The first chunk needs none, and none is held
// during a write, because the client may not read.
type encodePermit struct {
	permits semaphore
	write   flow
	held    bool
}

// flow writes a full chunk and acquires a permit for the next one.
func (p *encodePermit) flow(to []byte) []byte {
	if len(to) < wire.FlowBytes {
		return to
	}
	p.release()
	to = p.write(to)
	p.permits <- struct{}{} // permit holders never block on I/O
	p.held = true
	return to
}

func (p *encodePermit) release() {
	if p.held {
		p.held = false
		p.permits.release()
	}
}

// appendThrottled is appendCoded for a reply that may be large.
func (c *connection) appendThrottled(to []byte, s *slot, write flow) []byte {
	p := encodePermit{permits: c.server.encodePermits, write: write}
	defer p.release()
	return c.appendCoded(to, s, p.flow)
}
