package identity

import (
	"sync"
	"time"

	"github.com/coordd/coordd/internal/syncutil"
	"github.com/coordd/coordd/raftnode/internal/bootstrap"
)

// maxSightings bounds the nodes of other clusters that are remembered.
const maxSightings = 256

// handshakeSightings remembers the nodes of other clusters that took part in recent handshakes. The
// members of a cluster keep dialing the address of an absent member, so a node that starts there
// learns of the cluster even without a list to join.
type handshakeSightings struct {
	ttl     time.Duration
	changed chan struct{}

	mu   sync.Mutex
	seen map[bootstrap.Sighting]time.Time
}

func newHandshakeSightings(ttl time.Duration) *handshakeSightings {
	return &handshakeSightings{
		ttl: ttl, changed: make(chan struct{}, 1), seen: make(map[bootstrap.Sighting]time.Time),
	}
}

func (s *handshakeSightings) add(sighting bootstrap.Sighting) {
	s.mu.Lock()
	defer s.mu.Unlock()
	_, known := s.seen[sighting]
	if known || len(s.seen) < maxSightings {
		s.seen[sighting] = time.Now()
	}
	if !known {
		syncutil.Signal(s.changed)
	}
}

func (s *handshakeSightings) list() (recent []bootstrap.Sighting) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for sighting, at := range s.seen {
		if time.Since(at) > s.ttl {
			delete(s.seen, sighting)
		} else {
			recent = append(recent, sighting)
		}
	}
	return recent
}
