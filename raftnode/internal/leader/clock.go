package leader

import (
	"sync"
	"time"

	"github.com/coordd/coordd/fsm/command"
)

// maxLead is how far the replicated clock may run ahead of the last applied instant, in addition to
// the time that a commit needs. It must exceed tickInterval.
const maxLead = 500 * time.Millisecond

// replicatedClock is the source of replicated time for one term. It starts at the instant of the
// state after the term's barrier, and advances with the monotonic clock. Time beyond its lead is
// dropped permanently, so a period in which the leader was paused or could not commit does not
// count against a lease. It is safe for concurrent use.
//
// The three functions, origin and start do not change once the term runs. mu guards the rest. read
// calls roundTrip with mu held, so unixClock.mu is taken after mu and never before.
//
// Invariants:
//   - The time is base plus the monotonic time since start, unless latest is higher.
//   - base only falls, by the time that read drops. surplus grows by the same amount, until the
//     proposer takes the surplus to correct Unix time.
//   - latest is the highest instant that read has returned, or the first base.
type replicatedClock struct {
	monotonic func() time.Duration
	applied   func() command.Instant
	roundTrip func() time.Duration // to a majority of the voters

	origin command.Instant // the first base

	mu      sync.Mutex
	base    command.Instant
	start   time.Duration
	latest  command.Instant // the clock never goes back
	surplus time.Duration   // dropped, and not yet added to Unix time
}

func newReplicatedClock(
	monotonic func() time.Duration, applied func() command.Instant,
) *replicatedClock {
	base := applied()
	return &replicatedClock{
		monotonic: monotonic, applied: applied, roundTrip: func() time.Duration { return 0 },
		origin: base, base: base, latest: base, start: monotonic(),
	}
}

func (c *replicatedClock) now() command.Instant {
	instant, _ := c.read()
	return instant
}

// read returns the replicated time and the monotonic reading that belongs to it.
func (c *replicatedClock) read() (command.Instant, time.Duration) {
	applied := c.applied()
	c.mu.Lock()
	defer c.mu.Unlock()
	monotonic := c.monotonic()
	instant := c.base.Add((monotonic - c.start).Milliseconds())
	// An entry is applied one round trip after it was stamped, and the next one may have waited half
	// a round trip for it. Without that allowance, leases would last too long on slow links.
	lead := maxLead + c.roundTrip()*3/2
	if limit := applied.Add(lead.Milliseconds()); instant > limit {
		surplus := time.Duration(instant-limit) * time.Millisecond
		c.base = c.base.Add(-surplus.Milliseconds())
		c.surplus += surplus
		instant = limit
	}
	c.latest = max(c.latest, instant)
	return c.latest, monotonic
}

// droppedBy returns the milliseconds that were dropped from the start up to a result of read.
func (c *replicatedClock) droppedBy(instant command.Instant, monotonic time.Duration) int64 {
	return max(0, (monotonic-c.start).Milliseconds()-int64(instant-c.origin))
}

// dropped returns the time that was dropped since the last call of takeDropped.
func (c *replicatedClock) dropped() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.surplus
}

func (c *replicatedClock) takeDropped() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	surplus := c.surplus
	c.surplus = 0
	return surplus
}
