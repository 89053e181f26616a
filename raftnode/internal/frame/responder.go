package frame

import (
	"encoding/binary"
	"sync"
	"time"

	"github.com/coordd/coordd/raftnode/internal/request"
	"github.com/coordd/coordd/transport/peer"
)

// partDelay is how long a result waits for others to share its part.
const partDelay = time.Millisecond

// responder collects the results of one frame, which arrive one by one, and sends them back.
type responder struct {
	part    func([]byte)
	respond func([]byte)

	mu      sync.Mutex
	results []request.Result
	missing int
	unsent  []int // indexes of the results for the next part
	timer   *time.Timer
}

func newResponder(requests int, part, respond func([]byte)) *responder {
	return &responder{
		results: make([]request.Result, requests), missing: requests, part: part, respond: respond,
	}
}

func (r *responder) put(index int, result request.Result) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.results[index] = result
	r.missing--
	r.unsent = append(r.unsent, index)
	switch {
	case r.missing == 0:
		if r.timer != nil {
			r.timer.Stop()
		}
		r.respond(r.encodePart())
	case r.timer == nil:
		r.timer = time.AfterFunc(partDelay, r.flush)
	case len(r.unsent) == 1:
		r.timer.Reset(partDelay)
	}
}

func (r *responder) flush() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.unsent) > 0 {
		r.part(r.encodePart())
	}
}

// encodePart consumes the unsent results. Replies that exceed the peer port's limit are omitted and
// reported as unknown, so the sender retries their commands under the same numbers. r.mu is held.
func (r *responder) encodePart() []byte {
	const minBytes = minResultBytes + binary.MaxVarintLen32
	data := binary.AppendUvarint(nil, uint64(len(r.unsent)))
	for n, index := range r.unsent {
		data = binary.AppendUvarint(data, uint64(index))
		others := len(r.unsent) - n - 1
		data = appendResult(data, r.results[index], peer.MaxFrameSize-others*minBytes, n == 0)
		r.results[index] = request.Result{}
	}
	r.unsent = r.unsent[:0]
	return data
}
