package raftnode

import (
	"slices"
	"time"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
)

// handOver makes one entry of a busy lock's hand-over. The last holder asks again before the new
// one releases. That acquire can only join the queue, so it loses nothing when it waits for a
// moment and shares the entry of the release. The proposer's goroutine uses it.
type handOver struct {
	name  string        // that the last entry gave to an exclusive waiter; empty: none
	until time.Duration // monotonic
	rest  int           // entries after which nothing waits
	hits  int           // hand-overs in a row
}

// handOverRest is for how many entries nothing waits after a release has not come in time. Holders
// may work for long, or the release may lie behind the acquire on one connection.
const handOverRest = 16

// handOverHabit is after how many hand-overs in a row one late release counts as chance.
const handOverHabit = 3

// landed notes what an entry handed over, and how long it took. The grant's way to its client and
// the release's way back take about two such times.
func (h *handOver) landed(name string, now, took time.Duration) {
	h.name, h.until = name, now+min(3*took, crowdMost)
	if h.rest > 0 {
		h.name, h.rest = "", h.rest-1
	}
	if h.hits++; h.name == "" {
		h.hits = 0
	}
}

// handedOver is the last name that an entry gave to an exclusive waiter, or empty.
func handedOver(events []fsm.Event) string {
	for i := len(events) - 1; i >= 0; i-- {
		if e := &events[i]; e.Type == fsm.EventWaiterGranted && e.Mode == command.Exclusive.String() {
			return e.Name.Key
		}
	}
	return ""
}

// patience is how long the parcels may still wait: not at all when one does more than to queue.
func (h *handOver) patience(now time.Duration, waiting []*parcel) time.Duration {
	if !h.onlyQueue(waiting) {
		return 0
	}
	if now >= h.until && h.hits < handOverHabit {
		h.rest = handOverRest
	}
	return max(h.until-now, 0)
}

// onlyQueue reports that all parcels that are not under way can only join the lock's queue.
func (h *handOver) onlyQueue(waiting []*parcel) bool {
	return h.name != "" && !slices.ContainsFunc(waiting, h.hurries)
}

func (h *handOver) hurries(one *parcel) bool {
	return !one.inFlight && slices.ContainsFunc(one.commands, func(c command.Command) bool {
		numbered, _ := c.Op.(command.Numbered)
		acquire, _ := numbered.Op.(command.HoldAcquire)
		return acquire.WaitMilliseconds == 0 || acquire.Reentrant ||
			!slices.Contains(acquire.Names, h.name)
	})
}
