package heldup

import (
	"testing"
	"time"

	"github.com/coordd/coordd/internal/pause"
	"github.com/coordd/coordd/raftnode/internal/request"
)

// pair is a follower and its leader, whose log index is the time in milliseconds.
type pair struct {
	now, probeInterval time.Duration
	electionTimeout    time.Duration
	follower, leader   *Tracker
}

type fault int

const (
	healthy fault = iota
	followerPaused
	allPaused
	cut
	election     // no leader serves
	leaderPaused // the follower is a paused leader, and the leader is being elected
)

func newPair(probeInterval time.Duration) *pair {
	return startPair(&pair{probeInterval: probeInterval, electionTimeout: pause.Threshold})
}

func startPair(p *pair) *pair {
	p.follower, p.leader = p.newTracker(), p.newTracker()
	p.passTime(6*time.Second, healthy)
	return p
}

func (p *pair) newTracker() *Tracker {
	return NewTracker(Config{
		Pauses:        pause.NewMonitor(func() time.Duration { return p.now }),
		ProbeInterval: p.probeInterval, ElectionTimeout: p.electionTimeout,
	})
}

func (p *pair) passTime(d time.Duration, f fault) {
	for range d / pause.Interval {
		p.now += pause.Interval
		index := uint64(p.now.Milliseconds())
		if f != allPaused {
			p.leader.RecordPosition(index, index)
		}
		if f == healthy || f == cut || f == election {
			p.follower.RecordPosition(index, index)
		}
		if f == healthy || f == cut || f == followerPaused {
			p.leader.RecordContact(0)
		}
		if f == healthy {
			p.follower.RecordContact(0)
		}
		if f == healthy && p.now%p.probeInterval == 0 {
			p.follower.RecordProbe(p.now, p.leader.ReadClock(), true)
		}
	}
}

func TestWhichRequestsAreHeldUp(t *testing.T) {
	const second, above = time.Second, time.Second + pause.Interval
	for _, c := range []struct {
		what                   string
		fault                  fault
		length, queue, transit time.Duration
		index                  uint64 // 0 if the request, which arrives at 6000, is not held up
	}{
		{"long queue", healthy, 0, time.Minute, 0, 0},
		{"short transit", healthy, 0, 0, second, 0},
		{"long transit", healthy, 0, 0, above, 6200},
		{"short pause", followerPaused, second, 0, 0, 0},
		{"long pause", followerPaused, above, 0, 0, 6200},
		{"pause and queue", followerPaused, above, time.Minute, 0, 6200},
		{"pause beyond the history", followerPaused, time.Hour, 0, 0, 6000},
		{"short cut", cut, second, 0, 0, 0},
		{"long cut", cut, above, 0, 0, 6200},
		{"pause of all", allPaused, time.Minute, 0, 0, 0},
		{"pause of all and queue", allPaused, time.Minute, time.Minute, 0, 0},
	} {
		p := newPair(300 * time.Millisecond)
		arrival := pause.Arrival{At: p.now}
		p.passTime(c.length, c.fault)
		p.passTime(c.queue, healthy)
		delay := p.follower.MeasureDelay(arrival, true)
		p.passTime(c.transit, healthy)
		if index, heldUp := p.leader.judgeDelay(delay); index != c.index || heldUp != (c.index != 0) {
			t.Errorf("%s: held up is %t with index %d, want index %d", c.what, heldUp, index, c.index)
		}
	}
}

func TestQueueAroundPausesCountsOnlyIfLeaderRanMeanwhile(t *testing.T) {
	for _, f := range []fault{allPaused, followerPaused, cut} {
		for _, queue := range []time.Duration{600 * time.Millisecond, 6 * time.Second, time.Minute} {
			p := newPair(300 * time.Millisecond)
			arrival := pause.Arrival{At: p.now}
			p.passTime(queue, healthy)
			for pauses := 1; pauses <= 2; pauses++ {
				p.passTime(1200*time.Millisecond, f)
				p.passTime(queue, healthy)
				_, heldUp := p.leader.judgeDelay(p.follower.MeasureDelay(arrival, true))
				if heldUp != (f != allPaused) {
					t.Errorf("fault %d, %d times, queue of %v: held up is %t", f, pauses, queue, heldUp)
				}
			}
		}
	}
}

func TestRareProbesAreNoLossOfContact(t *testing.T) {
	p := newPair(2 * time.Second)
	arrival := pause.Arrival{At: p.now}
	p.passTime(time.Minute, healthy)
	if delay := p.follower.MeasureDelay(arrival, true); delay.Age != 0 {
		t.Errorf("the request has the age %s", delay.Age)
	}
}

func TestReadingOfAnotherClockIsIgnored(t *testing.T) {
	p := newPair(time.Second)
	delay := request.Delay{Sent: request.Reading{Clock: p.leader.clockID + 1}}
	if _, heldUp := p.leader.judgeDelay(delay); heldUp {
		t.Error("the request is held up")
	}
}

func TestRestartedLeaderUsesPositionOfSender(t *testing.T) {
	p := newPair(time.Second)
	arrival := pause.Arrival{At: p.now}
	p.passTime(2*time.Second, followerPaused)
	p.leader = p.newTracker()
	p.passTime(2*time.Second, followerPaused)
	if index, _ := p.leader.judgeDelay(p.follower.MeasureDelay(arrival, true)); index != 6000 {
		t.Errorf("the index is %d", index)
	}
}

func TestTruncatedEntriesLeaveHistory(t *testing.T) {
	var h history
	for i, stored := range []uint64{5, 20, 8, 30} {
		h.addSample(time.Duration(i)*pause.Interval, stored, 0)
	}
	if got := h.storedAfter(0); got != 8 {
		t.Errorf("the log ended at %d, want 8", got)
	}
}
