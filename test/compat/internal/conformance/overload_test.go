//go:build integration && linux

package conformance

import (
	"strings"
	"testing"
	"time"

	"github.com/coordd/coordd/internal/testkit/respproxy"
)

// These cases overload a Locker, but not the nodes: a tap delays each batch, which limits the
// Locker to the same rate on any machine.
const (
	batchSize  = 128
	batchDelay = 500 * time.Millisecond
	// cyclesPerSecond is the capacity, because each cycle needs an open and an acquire.
	cyclesPerSecond = int(batchSize / 2 * time.Second / batchDelay)
	tooManyCalls    = "this Locker has too many calls"
)

// delayBatches holds back the first reply of each batch, so that the tap has read the whole batch
// before any of it is answered.
func delayBatches(c call, _ *respproxy.Message) func(*respproxy.Message) {
	if c.pipelined {
		return nil
	}
	return func(*respproxy.Message) { time.Sleep(batchDelay) }
}

func TestBurstOfReleasesCostsNoOtherLock(t *testing.T) {
	allInterfacesAtOnce(t, func(r *run) {
		r.ownWorker()
		l, tap := r.tapped()
		holds := make([]*hold, batchSize*int(safeTTL/batchDelay)) // their closes take a whole TTL
		for i := range holds {
			holds[i] = l.start(r.numbered(i), fields{"ttl_ms": time.Minute})
		}
		for _, h := range holds {
			h.entered()
		}
		bystander := l.lock(r.name, fields{"ttl_ms": safeTTL})
		tap.set(delayBatches)
		for _, h := range holds {
			h.send("leave")
		}
		r.eventually("all sessions are closed", func() bool {
			return len(tap.seen(closing)) >= len(holds)
		})
		bystander.leave(ok)
	})
}

// The interfaces take turns. A worker that is short of CPU time has ever longer round trips, and
// rightly drops calls whose sessions it has already opened.
func TestLockerKeepsGrantingAtTwiceItsCapacity(t *testing.T) {
	alone(t, func(r *run) { r.overload(2) })
}

// Python cannot have a thread for each of these calls.
func TestLockerKeepsGrantingAtTenTimesItsCapacity(t *testing.T) {
	onlyInFull(t)
	alone(t, func(r *run) { r.overload(10) }, "asyncio", "node", "java")
}

// overload offers a multiple of the capacity. It judges the calls from the seventh second on, when
// the oldest calls of the backlog have reached the end of their time.
func (r *run) overload(factor int) {
	const settling, judged = 6, 5 // seconds
	r.ownWorker()
	l, tap := r.tapped()
	bystander := l.lock(r.name, fields{"ttl_ms": safeTTL})
	tap.set(delayBatches)
	start, rate := time.Now(), factor*cyclesPerSecond
	calls := make([]*hold, (settling+judged)*rate)
	for i := range calls {
		time.Sleep(time.Until(start.Add(time.Duration(i) * time.Second / time.Duration(rate))))
		calls[i] = l.start(r.numbered(i), noWait, fields{"work_ms": 0})
	}
	from, until := start.Add(settling*time.Second), time.Now()
	isJudged := func(at time.Time) bool { return at.After(from) && at.Before(until) }
	entered, refused, unanswered := map[string]bool{}, 0, 0
	for _, h := range calls {
		switch e := h.await("left"); {
		case e.kind() == ok:
			entered[h.entered().names[0]] = true
		case e.kind() != unavailable:
			r.Fatalf("a call gave %v", e)
		case strings.Contains(e.Get("message"), tooManyCalls):
			refused++
		default:
			unanswered++
		}
	}
	// The last batch of a backlog is sent with any time that is left, so a call can end while its
	// request is on its way. Only such a call may blame the nodes.
	if sent := len(tap.seen(open)) - len(entered); unanswered > min(sent, batchSize) {
		r.Errorf("%d calls do not name the overload; %d sessions got no lock", unanswered, sent)
	}
	// A busy machine completes fewer batches, so the capacity is counted and not computed. A lock
	// counts with the batch that has acquired it.
	capacity, granted, counts := 0, 0, false
	for _, c := range tap.seen(open, acquire) {
		if !c.pipelined {
			if counts = isJudged(c.at); counts {
				capacity += batchSize / 2
			}
		}
		if counts && c.command == acquire && entered[c.words[1]] {
			granted++
		}
	}
	r.Logf("%d granted, of a capacity of %d; %d of %d calls refused",
		granted, capacity, refused, len(calls))
	if refused == 0 || capacity == 0 {
		r.Error("the calls did not overload the Locker")
	}
	if granted < capacity*8/10 {
		r.Error("want at least 80% of the capacity")
	}
	bystander.leave(ok)
}

func TestNoKindOfRequestWaitsForTheBacklogOfAnother(t *testing.T) {
	const backlog = 6 * batchSize
	read := func(l locker, name string) (wait func() event) {
		o := l.call("holder", fields{"name": name})
		return func() event { return o.await("holder") }
	}
	cycle := func(l locker, name string) (wait func() event) {
		h := l.start(name, fields{"work_ms": 0})
		return func() event { return h.await("left") }
	}
	for name, c := range map[string]struct {
		many, one               func(locker, string) func() event
		manyCommand, oneCommand string
	}{
		"reads": {read, cycle, lockInfo, acquire},
		"opens": {cycle, read, open, lockInfo},
	} {
		t.Run(name, func(t *testing.T) {
			allInterfacesAtOnce(t, func(r *run) {
				r.user = fullUser
				r.ownWorker()
				l, tap := r.tapped()
				l.hasNoHolder(r.name)
				before := len(tap.seen(c.oneCommand))
				tap.set(delayBatches)
				var waits []func() event
				for i := range backlog {
					waits = append(waits, c.many(l, r.numbered(i)))
				}
				tap.awaitMore(c.manyCommand, batchSize)
				single := c.one(l, r.name)
				r.eventually("the single call is sent", func() bool {
					return len(tap.seen(c.oneCommand)) > before
				})
				tap.set(nil)
				l.expect("the single call", single(), ok)
				for _, wait := range waits {
					if e := wait(); !strings.Contains(e.Get("message"), tooManyCalls) {
						l.expect("a call of the backlog", e, ok)
					}
				}
				many := tap.seen(c.manyCommand)
				if !tap.seen(c.oneCommand)[before].at.Before(many[len(many)-1].at) {
					r.Errorf("%s was sent only after the last %s", c.oneCommand, c.manyCommand)
				}
			})
		})
	}
}

func TestTimeoutWithoutABacklogBlamesTheNodes(t *testing.T) {
	each(t, func(r *run) {
		l, tap := r.tapped()
		l.cycle(r.name)
		tap.silence()
		e := l.start(r.name, noWait).fails(unavailable)
		if strings.Contains(e.Get("message"), tooManyCalls) {
			r.Errorf("a single call gave %v", e)
		}
	})
}
