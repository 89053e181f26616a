package fsm

import (
	"cmp"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/ordered"
)

// counts follows the tables so that what is asked often needs no walk over them: how many locks and names there are, and the shortest session TTL.
type counts struct {
	locks       int // names held natively
	names       [command.MaxDatabases]int
	expiry      [command.MaxDatabases]expiryCount
	sessionTTLs *ordered.Map[int64, int] // TTL in ms -> live sessions that have it
}

func newCounts() counts {
	return counts{sessionTTLs: ordered.NewMap[int64, int](cmp.Compare[int64])}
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

func (n *counts) session(_ command.SessionID, before, after *row[sessionRecord]) {
	lived, lives := before != nil && !before.value.dead, after != nil && !after.value.dead
	if lived && lives && before.value.ttl == after.value.ttl {
		return
	}
	if lived {
		n.sessionTTL(before.value.ttl, -1)
	}
	if lives {
		n.sessionTTL(after.value.ttl, 1)
	}
}

func (n *counts) sessionTTL(ttl int64, change int) {
	sessions, _ := n.sessionTTLs.Get(ttl)
	if sessions += change; sessions == 0 {
		n.sessionTTLs.Delete(ttl)
		return
	}
	n.sessionTTLs.Set(ttl, sessions)
}
