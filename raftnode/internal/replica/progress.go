package replica

import (
	"context"
	"sync"

	"github.com/coordd/coordd/fsm/command"
)

// Progress is the log position that this node's state machine has applied. Raft's AppliedIndex
// counts entries that are only queued, and would let a read see stale state. The zero value is the
// empty log. It is safe for concurrent use.
type Progress struct {
	mu      sync.Mutex
	index   uint64
	stamped uint64 // see StampedIndex
	instant command.Instant
	changed chan struct{} // closed at the next change; nil while no goroutine waits
}

// Publish advances the position. A lower index or instant changes nothing.
func (p *Progress) Publish(index uint64, instant command.Instant) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.index, p.instant = max(p.index, index), max(p.instant, instant)
	if instant != 0 {
		p.stamped = max(p.stamped, index)
	}
	p.wake()
}

// reset sets the position to that of a restored snapshot.
func (p *Progress) reset(index uint64, instant command.Instant) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.index, p.stamped, p.instant = index, index, instant
	p.wake()
}

func (p *Progress) wake() {
	if p.changed != nil {
		close(p.changed)
		p.changed = nil
	}
}

// StampedIndex returns the index of the last applied entry that had an instant. Every node
// publishes that index, unlike a barrier's. It does not wait for an entry that is being applied.
func (p *Progress) StampedIndex() uint64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.stamped
}

// Instant returns the replicated time of the state.
func (p *Progress) Instant() command.Instant {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.instant
}

// WaitIndex waits until the log is applied up to index, or returns the error of ctx.
func (p *Progress) WaitIndex(ctx context.Context, index uint64) error {
	return p.wait(ctx, func() bool { return p.index >= index })
}

// WaitInstant waits until the replicated time of the state reaches instant, or returns the error of
// ctx.
func (p *Progress) WaitInstant(ctx context.Context, instant command.Instant) error {
	return p.wait(ctx, func() bool { return p.instant >= instant })
}

func (p *Progress) wait(ctx context.Context, reached func() bool) error {
	for {
		p.mu.Lock()
		if reached() {
			p.mu.Unlock()
			return nil
		}
		if p.changed == nil {
			p.changed = make(chan struct{})
		}
		changed := p.changed
		p.mu.Unlock()
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
