package raftnode

import (
	"errors"
	"sync"
	"time"

	"github.com/coordd/coordd/transport/peer"
)

// slowFrame is after which time a frame of small jobs makes room for another one: these jobs wait
// their turns at the leader, and others need not wait with them.
const slowFrame = 20 * time.Millisecond

// forwarding is a frame on its way to another node and back.
type forwarding struct {
	courier *courier
	batch   []*job // nil where the result has come
	large   bool   // the jobs are not small
	once    sync.Once
}

// sendThere sends a batch to another node, and takes its results back as they come.
func (c *courier) sendThere(on leg, leader peer.Target, batch []*job, lowWater uint64) {
	f := &forwarding{courier: c, batch: batch, large: !c.small(batch[0])}
	if !f.large {
		defer time.AfterFunc(slowFrame, f.makeRoom).Stop()
	}
	frame := newFrame(c.class, len(batch))
	for _, j := range batch {
		frame = appendJob(frame, j.commands(lowWater))
	}
	err := f.exchange(on, leader, frame)
	f.makeRoom()
	left := result{fate: fateUnknown}
	switch {
	case errors.Is(err, peer.ErrTooLarge):
		left.fate = fateTooLarge
	case err != nil && peer.Unsent(err):
		left.fate = fateNotProposed
	}
	for i := range batch {
		f.put(i, left)
	}
	nudge(c.kick)
}

// exchange asks for the answer in parts, and for a whole one where the leader is of an older
// release.
func (f *forwarding) exchange(on leg, leader peer.Target, frame []byte) error {
	caller := f.courier.caller
	if apart := f.courier.apart; apart != nil && (f.large || f.courier.class == classReads) {
		caller = apart // how much a read answers is not known before
	}
	if !on.whole.Load() {
		frame[0] |= byte(takesParts)
		answer, err := caller.ForwardInParts(on.ctx, leader, frame, f.take)
		if err != nil || !refusedByOlder(answer, len(f.batch)) {
			f.take(answer)
			return err
		}
		on.whole.Store(true)
		frame[0] &^= byte(takesParts)
	}
	answer, err := caller.ForwardInParts(on.ctx, leader, frame, nil)
	if err == nil {
		for i, r := range decodeAnswer(answer, len(f.batch)) {
			f.put(i, r)
		}
	}
	return err
}

// take gives the jobs of a part their results.
func (f *forwarding) take(answer []byte) {
	decodePart(answer, len(f.batch), f.put)
	nudge(f.courier.kick)
}

// put gives one job its result, the first that comes.
func (f *forwarding) put(i int, r result) {
	if j := f.batch[i]; j != nil {
		f.batch[i] = nil
		f.courier.back(j, r)
	}
}

// makeRoom lets another frame be sent.
func (f *forwarding) makeRoom() {
	f.once.Do(func() {
		c := f.courier
		c.mu.Lock()
		defer c.mu.Unlock()
		c.frames--
		if f.large {
			c.largeFrames--
		}
		nudge(c.kick)
	})
}
