package fsm

import "github.com/coordd/coordd/fsm/command"

// counts follows the tables so that what is asked often needs no walk over them: how many locks and names there are, and the shortest session TTL.
type counts struct {
	locks        int // names held natively
	marks        int // of ticks
	reservations int // of room for the marks of lost runs
	names        [command.MaxDatabases]int
	expiry       [command.MaxDatabases]expiryCount
	shortestTTL  int64 // of a live session, in ms; 0 if there is none
}

func (n *counts) name(key nameKey, before, after *nameRecord) {
	if before != nil {
		n.names[key.database]--
		n.locks -= native(*before)
		n.expiry[key.database].add(*before, -1)
	}
	if after != nil {
		n.names[key.database]++
		n.locks += native(*after)
		n.expiry[key.database].add(*after, 1)
	}
}

func native(record nameRecord) int {
	if record.holding == holdingHolds {
		return 1
	}
	return 0
}

func (s *state) countSession(_ command.SessionID, before, after *sessionRecord) {
	lived, lives := before != nil && !before.dead, after != nil && !after.dead
	if lived && lives && before.ttl == after.ttl {
		return
	}
	if lived {
		s.countSessionTTL(before.ttl, -1)
	}
	if lives {
		s.countSessionTTL(after.ttl, 1)
	}
}

func (s *state) countSessionTTL(ttl int64, change int) {
	sessions, _ := s.sessionTTLs.Get(ttl)
	if sessions += change; sessions == 0 {
		s.sessionTTLs.Delete(ttl)
	} else {
		s.sessionTTLs.Set(ttl, sessions)
	}
	s.counts.shortestTTL, _, _ = s.sessionTTLs.Min()
}
