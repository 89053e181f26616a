package native

import (
	"sync/atomic"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
)

// stateLimit tracks whether the state may grow.
type stateLimit struct {
	full     atomic.Bool
	refusals atomic.Int64
}

// A full state accepts growing commands again once it is 5% below its limit. Otherwise every
// release would admit one more command.
const hysteresisDivisor = 20

// Full reports whether the state has reached MaxStateBytes or the node's memory limit.
func (s *Service) Full() bool {
	size, memory := s.sizes()
	full := s.stateLimit.full.Load()
	reached := func(usage fsm.Usage) bool {
		if full {
			usage.Limit -= usage.Limit / hysteresisDivisor
		}
		return usage.Full()
	}
	now := reached(size) || reached(memory)
	if now != full && s.stateLimit.full.CompareAndSwap(full, now) {
		message := "state size is below its limit again"
		if now {
			message = "state size limit reached"
		}
		s.logger.Warn(message, "full", now,
			"bytes", size.Used, "limit", size.Limit, "memory", memory.Used, "memory_limit", memory.Limit)
	}
	return now
}

// Overfull reports whether the state is far above one of the limits of Full.
func (s *Service) Overfull() bool {
	size, memory := s.sizes()
	return size.Overfull() || memory.Overfull()
}

// StateUsage returns the limit of Full that the state is closest to, and the state's size by the
// same measure. Without a limit, it returns the state's memory.
func (s *Service) StateUsage() fsm.Usage {
	size, memory := s.sizes()
	share := func(usage fsm.Usage) float64 { return float64(usage.Used) / float64(usage.Limit) }
	if size.Limit > 0 && (memory.Limit == 0 || share(size) > share(memory)) {
		return size
	}
	return memory
}

// sizes returns the size of the state in a snapshot and in memory.
func (s *Service) sizes() (size, memory fsm.Usage) {
	return fsm.Usage{Used: s.node.StateBytes(), Limit: s.maxStateBytes}, s.node.StateMemory()
}

// RefuseFull counts a command that is refused because the state is full, and returns its error.
func (s *Service) RefuseFull() command.Reply {
	s.stateLimit.refusals.Add(1)
	return fsm.OutOfMemory()
}

// FullRefusals returns the number of commands refused because the state was full.
func (s *Service) FullRefusals() int64 { return s.stateLimit.refusals.Load() }
