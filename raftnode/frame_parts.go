package raftnode

import (
	"bytes"
	"encoding/binary"
	"sync"
	"time"

	"github.com/coordd/coordd/transport/peer"
)

// takesParts is set in the class of a frame whose sender takes the answer in parts, so that no job
// waits for the others. A leader of an older release does not know such classes: it does nothing
// and says so (refusedByOlder).
const takesParts frameClass = 0x40

// refusedByOlder recognises what an older release answers to a frame that asks for parts: nothing
// while it leads, and otherwise a whole answer in which no job was proposed. That is too short to
// be a part, which takes at least three bytes for each job.
func refusedByOlder(answer []byte, jobs int) bool {
	if len(answer) == 0 {
		return true
	}
	count, results, err := takeCount(answer)
	return err == nil && count == jobs && len(results) == jobs*leastResult &&
		bytes.Equal(results, bytes.Repeat([]byte{byte(fateNotProposed), 0}, jobs))
}

// partPause is how long the results of some jobs wait for those of others, to travel with them.
const partPause = time.Millisecond

// gathering collects the results of one frame's jobs, which come back one by one. A sender that
// takes parts is told them soon after, and another one when the last is here.
type gathering struct {
	part    func(answer []byte) // nil: the sender takes a whole answer
	respond func(answer []byte)

	mu      sync.Mutex
	results []result
	missing int
	ready   []int // jobs with results that the sender was not told, if it takes parts
	timer   *time.Timer
}

func newGathering(jobs int, part, respond func([]byte)) *gathering {
	return &gathering{results: make([]result, jobs), missing: jobs, part: part, respond: respond}
}

// put takes the result of one job.
func (g *gathering) put(i int, r result) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.results[i] = r
	g.missing--
	if g.part == nil {
		if g.missing == 0 {
			g.respond(encodeAnswer(g.results))
		}
		return
	}
	g.ready = append(g.ready, i)
	switch {
	case g.missing == 0:
		if g.timer != nil {
			g.timer.Stop()
		}
		g.respond(g.take())
	case g.timer == nil:
		g.timer = time.AfterFunc(partPause, g.tell)
	case len(g.ready) == 1:
		g.timer.Reset(partPause)
	}
}

// tell sends what is ready, unless the last result has taken it along.
func (g *gathering) tell() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if len(g.ready) > 0 {
		g.part(g.take())
	}
}

// take encodes the results that the sender was not told. What is too much for one frame is left out
// as encodeAnswer does it. mu is held.
func (g *gathering) take() []byte {
	const leastJob = leastResult + binary.MaxVarintLen32
	answer := binary.AppendUvarint(nil, uint64(len(g.ready)))
	for n, i := range g.ready {
		answer = binary.AppendUvarint(answer, uint64(i))
		others := len(g.ready) - n - 1
		answer = appendResult(answer, g.results[i], peer.MaxFrameSize-others*leastJob, n == 0)
		g.results[i] = result{}
	}
	g.ready = g.ready[:0]
	return answer
}

// decodePart hands over the results in a part of an answer, up to what it does not understand.
func decodePart(answer []byte, jobs int, put func(job int, r result)) {
	count, answer, err := takeCount(answer)
	for ; err == nil && count > 0; count-- {
		job, width := binary.Uvarint(answer)
		if width <= 0 || job >= uint64(jobs) {
			return
		}
		var r result
		if r, answer, err = takeResult(answer[width:]); err == nil {
			put(int(job), r)
		}
	}
}
