package peer

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// silences records since when followers have not responded to this node's requests as leader.
type silences struct {
	mu    sync.Mutex
	term  uint64
	since map[raft.ServerID]time.Time // of the first failure after the last response
}

func (s *silences) record(id raft.ServerID, term uint64, responded bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if term > s.term || s.since == nil {
		s.term, s.since = term, map[raft.ServerID]time.Time{}
	}
	switch _, silent := s.since[id]; {
	case term < s.term:
	case responded:
		delete(s.since, id)
	case !silent:
		s.since[id] = time.Now()
	}
}

// Silence returns for how long a follower has failed to respond to the requests of this node, which
// must be the leader of term. It is 0 for a follower that responds.
func (t *RaftTransport) Silence(id NodeID, term uint64) time.Duration {
	return t.silences.duration(id, term)
}

// Blocked is like Silence for a follower that responds to heartbeats but not to entries, as on a
// link that loses large packets.
func (t *RaftTransport) Blocked(id NodeID, term uint64) time.Duration {
	if t.Silence(id, term) > t.port.timeouts.TakeOver { // two election timeouts without a heartbeat
		return 0
	}
	return t.blocked.duration(id, term)
}

func (s *silences) duration(id NodeID, term uint64) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	if since, silent := s.since[raft.ServerID(id)]; silent && term == s.term {
		return time.Since(since)
	}
	return 0
}
