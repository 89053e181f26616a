package metrics

import (
	"sync"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
)

// Locks counts lock events by class of name. All nodes report the same counts, except for overruns,
// refusals and events from before they started. It is safe for concurrent use.
type Locks struct {
	// Queues calls yield with the name of each queue, once per waiter. It must be set before the first
	// entry is applied.
	Queues func(yield func(name command.Name))

	mu      sync.Mutex
	grants  history // by token
	waits   history // by the index of the acquire
	classes map[string]*class
	other   class
}

// class holds the counters for the names of one class.
type class struct {
	grants    uint64
	overruns  uint64
	refusals  uint64
	skips     uint64
	holding   durations
	waiting   durations
	ends      map[string]uint64 // ended holds, by reason
	abandoned map[string]uint64 // waits that ended without a grant, by reason
}

// Add counts the events of one log entry. now is the entry's replicated time.
func (l *Locks) Add(now command.Instant, events []fsm.Event) {
	if len(events) == 0 {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := range events {
		l.count(now, &events[i])
	}
}

func (l *Locks) count(now command.Instant, event *fsm.Event) {
	switch event.Type {
	case fsm.EventBegan:
		// A reader may join with an old token, which would give all tokens since then a wrong time.
		if len(l.grants.samples) > 0 || event.Mode != command.Shared.String() {
			l.grants.record(uint64(event.Token), now)
		}
		l.of(event.Name.Key).grants++
	case fsm.EventEnded:
		c := l.of(event.Name.Key)
		count(&c.ends, event.Reason)
		if began, known := l.grants.when(uint64(event.Token)); known {
			c.holding.add(now - began)
		}
	case fsm.EventQueued:
		l.waits.record(event.Waiter.Index, now)
	case fsm.EventWaiterGranted:
		if began, known := l.waits.when(event.Waiter.Index); known {
			l.of(event.Name.Key).waiting.add(now - began)
		}
	case fsm.EventWaiterGone:
		count(&l.of(event.Name.Key).abandoned, event.Reason)
	}
}

func count(reasons *map[string]uint64, reason string) {
	if *reasons == nil {
		*reasons = make(map[string]uint64)
	}
	(*reasons)[reason]++
}

// AddOverrun counts a holder that used a lock after its expiry. Only one node counts each.
func (l *Locks) AddOverrun(name string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.of(name).overruns++
}

// AddRefusal counts an acquire that found its lock taken and did not wait. Only the client's node
// counts it.
func (l *Locks) AddRefusal(name string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.of(name).refusals++
}

// AddSkips counts the acquires of one log entry that a minimum hold time has refused.
func (l *Locks) AddSkips(names []string) {
	if len(names) == 0 {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, name := range names {
		l.of(name).skips++
	}
}

// Restored discards the start times of holds and waits. Call it when the node restores a snapshot,
// which does not contain them.
func (l *Locks) Restored() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.grants, l.waits = history{}, history{}
}

var (
	byClass  = []string{"class"}
	byReason = []string{"class", "reason"}

	lockGrants = prometheus.NewDesc("coordd_lock_grants_total",
		"Grants of locks and creations of Redis keys.", byClass, nil)
	lockEnds = prometheus.NewDesc("coordd_lock_ends_total",
		"Holds that ended, by reason.", byReason, nil)
	lockOverruns = prometheus.NewDesc("coordd_lock_overruns_total",
		"Holders that released or renewed a lock after it had expired. One node counts each, so "+
			"sum over the nodes.", byClass, nil)
	lockRefusals = prometheus.NewDesc("coordd_lock_refusals_total",
		"Acquires that found the lock taken and did not wait, including those of Redis locks. The "+
			"client's node counts each, so sum over the nodes.", byClass, nil)
	lockSkips = prometheus.NewDesc("coordd_lock_minimum_time_skips_total",
		"Acquires that did not wait, and were refused because of the last holder's minimum time.",
		byClass, nil)
	lockHolding = prometheus.NewDesc("coordd_lock_hold_seconds",
		"Time for which locks were held.", byClass, nil)
	lockWaiting = prometheus.NewDesc("coordd_lock_wait_seconds",
		"Time that granted acquires spent in a queue.", byClass, nil)
	lockWaitsAbandoned = prometheus.NewDesc("coordd_lock_waits_given_up_total",
		"Waits that ended without a grant, such as by a timeout, by reason.", byReason, nil)
	lockWaiters = prometheus.NewDesc("coordd_lock_waiters",
		"Acquires that are waiting in a queue.", byClass, nil)
)

func (l *Locks) describe(descriptions chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{
		lockGrants, lockEnds, lockOverruns, lockRefusals, lockHolding, lockWaiting, lockWaitsAbandoned,
		lockWaiters, lockSkips,
	} {
		descriptions <- d
	}
}

func (l *Locks) collect(collected chan<- prometheus.Metric) {
	waiters := l.waiters()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.other.collect(otherClass, waiters[&l.other], collected)
	for name, c := range l.classes {
		c.collect(name, waiters[c], collected)
	}
}

// waiters counts the current waiters by class.
func (l *Locks) waiters() map[*class]int {
	queued := make(map[string]int)
	if l.Queues != nil {
		l.Queues(func(name command.Name) { queued[name.Key]++ })
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	waiters := make(map[*class]int)
	for name, n := range queued {
		waiters[l.of(name)] += n
	}
	return waiters
}

func (c *class) collect(name string, waiters int, to chan<- prometheus.Metric) {
	counter := func(of *prometheus.Desc, n uint64, labels ...string) {
		to <- prometheus.MustNewConstMetric(of, prometheus.CounterValue, float64(n), labels...)
	}
	counter(lockGrants, c.grants, name)
	counter(lockOverruns, c.overruns, name)
	counter(lockRefusals, c.refusals, name)
	counter(lockSkips, c.skips, name)
	to <- prometheus.MustNewConstMetric(lockWaiters, prometheus.GaugeValue, float64(waiters), name)
	to <- c.holding.metric(lockHolding, name)
	to <- c.waiting.metric(lockWaiting, name)
	for reason, n := range c.ends {
		counter(lockEnds, n, name, reason)
	}
	for reason, n := range c.abandoned {
		counter(lockWaitsAbandoned, n, name, reason)
	}
}
