package native

import (
	"maps"
	"time"

	"github.com/coordd/coordd/fsm/command"
)

// The ledger counts a Redis key when this node applies the entry that creates it. A follower may
// answer the request before that, and the client may already have disconnected. The request
// therefore stays reserved, and its lane known, until the node has caught up. Only a request that
// these reservations would refuse waits for that.

// maxUnapplied is the number of such reservations at which a user's next request waits in any case.
// It bounds the lanes that are remembered.
const maxUnapplied = 4096

// answeredLane is a lane with a request that may not have been applied yet.
type answeredLane struct {
	owner    *usage
	answered int64 // owner.answered after its last request
}

// EndAnswered is End for a Redis request of a lane, which this node may apply later.
func (t *Ticket) EndAnswered(lane uint64) {
	if t == nil {
		return
	}
	u, l := t.owner, t.owner.ledger
	l.mu.Lock()
	defer l.mu.Unlock()
	if quota := u.quota.Load(); t.demand[locks] > 0 && quota != nil &&
		quota[locks] > 0 {
		u.answered += int64(t.demand[locks])
		l.answered[lane] = answeredLane{u, u.answered}
	}
	l.end(t)
}

// ownerOf returns the user of a lane, or nil. mu must be held.
func (l *ledger) ownerOf(lane uint64) *usage {
	if owner := l.lanes[lane]; owner != nil {
		return owner
	}
	return l.answered[lane].owner
}

// awaitApplied waits until the quota of locks has room for demand even if all unapplied requests
// create keys, or has no room in any case. mu must be held, and is released meanwhile.
func (u *usage) awaitApplied(demand, limit int, run syncRunner) *command.Reply {
	l := u.ledger
	for start := time.Now(); demand > 0 && limit > 0; {
		room := int64(limit - u.used[locks] - u.pending[locks] - demand)
		answered := u.answered
		if room < 0 || answered-u.applied <= min(room, maxUnapplied) {
			return nil
		}
		l.mu.Unlock()
		err := run(l.sync)
		l.mu.Lock()
		if CodeOf(err) == command.CodeNoLeader {
			return new(Refusal(err))
		} else if err != nil {
			refusal := command.Errorf(command.CodeBusy, "this node cannot check the quota of the user "+
				"%s, because it has no leader or lags behind; nothing was done; retry", u.name)
			return &refusal
		}
		u.applied = max(u.applied, answered)
		maps.DeleteFunc(l.answered, func(_ uint64, lane answeredLane) bool {
			return lane.answered <= lane.owner.applied
		})
		// Other connections may use up the room again and again.
		if time.Since(start) > QuotaTimeout &&
			u.used[locks]+u.pending[locks]+int(u.answered-u.applied)+demand > limit {
			return u.refuse(locks, limit)
		}
	}
	return nil
}
