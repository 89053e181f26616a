package overload

import (
	"sync"
	"time"
)

const (
	// minStall is the shortest time without a reply that is a stall, and not just a slow commit.
	minStall = 400 * time.Millisecond
	// drainFactor is the ratio of the time in which a stall's queue drains to the stall's length,
	// at five sixths of the capacity.
	drainFactor = 5
	// maxDrainTime keeps a long outage from turning the protection off for minutes.
	maxDrainTime = 10 * time.Second
	// maxDrainingQueue is the most acquires that get time to drain, and all that a node can have at
	// its leader. Without a limit, stalls that keep coming would hide a peak of any size.
	maxDrainingQueue = 4096
)

// stalls detects times in which acquires were in progress and none was answered, such as one long
// sync or an election. They leave a queue at any load. The zero value has seen no stall.
type stalls struct {
	mu           sync.Mutex
	waitingSince time.Time
	drainedAt    time.Time
}

// observeFirstRequest is called when acquires begin at a node that had none in progress.
func (s *stalls) observeFirstRequest(now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.waitingSince = now
}

// observeReply is called when acquires end.
func (s *stalls) observeReply(now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if length := now.Sub(s.waitingSince); length >= minStall {
		if end := now.Add(min(drainFactor*length, maxDrainTime)); end.After(s.drainedAt) {
			s.drainedAt = end
		}
	}
	s.waitingSince = now
}

// draining reports whether a queue may still be the result of a stall.
func (s *stalls) draining(now time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return now.Before(s.drainedAt)
}
