package native

import (
	"sync/atomic"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport"
)

// fullness is whether the state may grow.
type fullness struct {
	full     atomic.Bool
	refusals atomic.Int64
}

// A full state takes growing commands again when it has a twentieth less than it may have.
// Otherwise each release would let one in.
const takesAgain = 20

// Full reports whether the state has reached MaxStateBytes or the node's memory limit.
func (s *Service) Full() bool {
	size, memory := s.sizes()
	full := s.fullness.full.Load()
	reached := func(usage fsm.Usage) bool {
		if full {
			usage.Limit -= usage.Limit / takesAgain
		}
		return usage.Full()
	}
	now := reached(size) || reached(memory)
	if now != full && s.fullness.full.CompareAndSwap(full, now) {
		s.logger.Warn("the state has reached its limit, or is below it again", "full", now,
			"bytes", size.Used, "limit", size.Limit, "memory", memory.Used, "memory_limit", memory.Limit)
	}
	return now
}

// Overfull reports whether the state is far above one of the limits of Full.
func (s *Service) Overfull() bool {
	size, memory := s.sizes()
	return size.Overfull() || memory.Overfull()
}

// sizes are those of the state in a snapshot and in memory, as far as the node reports them.
func (s *Service) sizes() (size, memory fsm.Usage) {
	if node, reports := s.node.(transport.Sized); reports {
		size = fsm.Usage{Used: node.StateBytes(), Limit: s.MaxStateBytes}
	}
	if node, reports := s.node.(transport.MemoryLimited); reports {
		memory = node.StateMemory()
	}
	return size, memory
}

// RefuseFull is the answer to a command that would make a full state grow.
func (s *Service) RefuseFull() command.Reply {
	s.fullness.refusals.Add(1)
	return fsm.OutOfMemory()
}

// FullRefusals is how many commands were refused so far because the state was full.
func (s *Service) FullRefusals() int64 { return s.fullness.refusals.Load() }

// growing are the native commands that add to the state.
var growing = map[string]bool{
	"LOCK.ACQUIRE": true, "LOCK.MACQUIRE": true, "SEMAPHORE.ACQUIRE": true,
	"ELECTION.CAMPAIGN": true, "SESSION.OPEN": true, "POOL.CREATE": true, "POOL.JOIN": true,
}
