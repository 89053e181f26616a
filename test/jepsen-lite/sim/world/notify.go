package world

import (
	"sync"
	"time"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
)

// outcomes records when a node applied the entry that ended each wait.
type outcomes struct {
	mu sync.Mutex
	at map[command.WaiterID]time.Duration
}

func (o *outcomes) note(events []fsm.Event, at time.Duration) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, event := range events {
		if event.Type != fsm.EventWaiterGranted && event.Type != fsm.EventWaiterGone {
			continue
		}
		if o.at == nil {
			o.at = make(map[command.WaiterID]time.Duration)
		}
		if _, known := o.at[event.Waiter]; !known {
			o.at[event.Waiter] = at
		}
	}
}

func (o *outcomes) of(waiter command.WaiterID) (at time.Duration, known bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	at, known = o.at[waiter]
	return at, known
}

// handovers has the deadlines of the grants to waiters. The record's mutex guards it.
type handovers struct {
	deadlines map[command.WaiterID]time.Duration // in replicated time
	lead      time.Duration                      // the maximum of replicated minus true time
}

func (h *handovers) note(twin *fsm.Machine, applied fsm.Applied, at time.Duration) {
	lead := time.Duration(applied.Now)*time.Millisecond - at
	if h.deadlines == nil {
		h.deadlines, h.lead = make(map[command.WaiterID]time.Duration), lead
	}
	h.lead = max(h.lead, lead)
	for _, event := range applied.Events {
		if event.Type == fsm.EventWaiterGranted {
			grant, _ := twin.WaiterOutcome(event.Name.Key, event.Waiter)
			h.deadlines[event.Waiter] = time.Duration(integer(grant, "deadline_ms")) * time.Millisecond
		}
	}
}

// estimateError allows for the delay of the probe from which a node estimates the leader's time.
const estimateError = time.Second

// mayHaveExpired reports whether a node could not rule out, at a true time, that a grant had ended.
// It must then ask the leader before it reports the grant.
func (r *record) mayHaveExpired(waiter command.WaiterID, at time.Duration) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	deadline, granted := r.handovers.deadlines[waiter]
	return granted && deadline <= at+r.handovers.lead+estimateError
}

// maxNotifyDelay is how long a node may take to report an outcome that it has applied. That needs
// no other node, so faults do not excuse a delay, unless it is a grant that may have expired.
const maxNotifyDelay = 100 * time.Millisecond

// checkNotifyDelay reports a node that kept a waiter waiting although it knew the outcome.
func (c *client) checkNotifyDelay(name string, waiter command.WaiterID, asked time.Duration) {
	at, known := c.life.told.of(waiter)
	if !known || c.life.over.Load() || c.world.record.mayHaveExpired(waiter, max(at, asked)) {
		return
	}
	if late := c.world.elapsed() - max(at, asked); late > maxNotifyDelay {
		c.world.violate(waits, "node %d notified %s only after %s that its wait for %q was over", c.place,
			waiter, late, name)
	}
}
