package raftnode

import (
	"maps"
	"sync"
	"time"

	"github.com/coordd/coordd/fsm/command"
)

// Clients that WATCH one key try again as soon as they hear that they have lost. One of them wins
// each round, so a thousand take all processors and get hardly anything done. A node therefore
// tells only some of the losers on a name at a time.
const (
	// losersAtOnce are told in each raceRound: together, so that their next tries share entries.
	losersAtOnce = 12
	raceRound    = 25 * time.Millisecond
	// racePatience is the longest that a loser waits, far below the read timeouts of clients.
	racePatience = 20 * raceRound
)

// races has the names on which transactions were lately discarded. Its zero value is ready, and it
// may be used by many goroutines. Its times are monotonic.
type races struct {
	mu      sync.Mutex
	names   map[command.Name]race
	sweptAt time.Duration
}

// race is the last round of a name that has losers.
type race struct {
	at     time.Duration
	losers int
}

// lostRace reports that WATCH has discarded a transaction, and the first name that it watched.
func lostRace(op command.Op, reply command.Reply) (name command.Name, lost bool) {
	transaction, _ := op.(command.Transaction)
	if reply.Type != command.ReplyNilArray || len(transaction.Watches) == 0 {
		return name, false
	}
	return transaction.Watches[0].Name, true
}

// lost is how long one more loser on a name waits for its reply.
func (r *races) lost(name command.Name, now time.Duration) time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	over := func(_ command.Name, one race) bool { return now >= one.at+raceRound }
	if r.names == nil {
		r.names = map[command.Name]race{}
	}
	if now-r.sweptAt > racePatience {
		maps.DeleteFunc(r.names, over)
		r.sweptAt = now
	}
	one, known := r.names[name]
	switch {
	case !known || over(name, one):
		one = race{at: now}
	case one.losers >= losersAtOnce && one.at+raceRound <= now+racePatience:
		one = race{at: one.at + raceRound}
	}
	one.losers++
	r.names[name] = one
	return max(one.at-now, 0)
}
