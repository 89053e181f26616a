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

// maxNotifyDelay is how long a node may take to report an outcome that it has applied. That needs
// no other node, so faults do not excuse a delay.
const maxNotifyDelay = 100 * time.Millisecond

// checkNotifyDelay reports a node that kept a waiter waiting although it knew the outcome.
func (c *client) checkNotifyDelay(name string, waiter command.WaiterID, asked time.Duration) {
	at, known := c.life.told.of(waiter)
	if !known || c.life.over.Load() {
		return
	}
	if late := c.world.elapsed() - max(at, asked); late > maxNotifyDelay {
		c.world.violate(waits, "node %d notified %s only after %s that its wait for %q was over", c.place,
			waiter, late, name)
	}
}
