package heldup

import (
	"testing"
	"time"

	"github.com/coordd/coordd/internal/pause"
	"github.com/coordd/coordd/raftnode/internal/request"
)

// lead lets the pair's follower serve as the leader. If it is cut off, its log does not grow, and
// the other node hears no leader.
func (p *pair) lead(d time.Duration, cutOff bool) {
	applied := uint64(p.now.Milliseconds())
	for range d / pause.Interval {
		p.now += pause.Interval
		if !cutOff {
			applied = uint64(p.now.Milliseconds())
			p.leader.RecordContact(0)
		}
		p.leader.RecordPosition(applied, applied)
		p.follower.RecordPosition(applied, applied)
		p.follower.RecordLeading()
		p.follower.RecordProbe(p.now, p.follower.ReadClock(), true)
	}
}

func TestRequestAtCutOffLeaderDatesFromItsTerm(t *testing.T) {
	for _, away := range []time.Duration{pause.Interval, 600 * ms, time.Minute} {
		for _, transit := range []time.Duration{0, time.Second, 30 * time.Second} {
			p := newPair(300 * ms)
			p.lead(time.Second, false)
			arrival, last := pause.Arrival{At: p.now}, uint64(p.now.Milliseconds())
			p.lead(maxStall, true)
			p.passTime(away, cut)
			delay := p.follower.MeasureDelay(arrival, true)
			p.passTime(transit, cut)
			if got := p.writesFrom(t, delay); got != last+1 {
				t.Errorf("after %s and a transit of %s: writes count from %d, want %d",
					away, transit, got, last+1)
			}
		}
	}
}

func TestRequestJustBeforeEndOfTermIsBackdated(t *testing.T) {
	p := newPair(300 * ms)
	p.lead(time.Second, false)
	p.now += pause.Interval / 2
	arrival := pause.Arrival{At: p.now}
	p.follower.RecordTermEnd()
	p.passTime(time.Second, cut)
	if stall := p.follower.MeasureDelay(arrival, true).Stall; stall.Age < unknownTransit {
		t.Errorf("got %+v", stall)
	}
}

func TestOtherRequestsOfFormerLeaderAreNotBackdated(t *testing.T) {
	// Each case returns the delay of an attempt.
	for name, attempt := range map[string]func(p *pair) request.Delay{
		"quick handover": func(p *pair) request.Delay {
			arrival := pause.Arrival{At: p.now}
			p.lead(maxStall, false)
			return p.follower.MeasureDelay(arrival, true)
		},
		"queue of a node that still leads": func(p *pair) request.Delay {
			arrival := pause.Arrival{At: p.now}
			p.lead(time.Minute, false)
			return p.follower.MeasureDelay(arrival, false)
		},
		"arrival after the term": func(p *pair) request.Delay {
			p.passTime(pause.Interval, healthy)
			arrival := pause.Arrival{At: p.now}
			p.passTime(time.Minute, healthy)
			return p.follower.MeasureDelay(arrival, true)
		},
		// The successor may have granted the lock that this request releases.
		"arrival just after the term": func(p *pair) request.Delay {
			p.follower.RecordTermEnd()
			arrival := pause.Arrival{At: p.now + ms}
			p.passTime(time.Second, healthy)
			return p.follower.MeasureDelay(arrival, true)
		},
		"end of the term noticed late": func(p *pair) request.Delay {
			p.passTime(2*pause.Interval, healthy)
			arrival := pause.Arrival{At: p.now}
			p.follower.RecordTermEnd()
			p.passTime(time.Second, healthy)
			return p.follower.MeasureDelay(arrival, true)
		},
		"arrival just after a pause": func(p *pair) request.Delay {
			p.passTime(2*time.Second, followerPaused)
			p.lead(2*pause.Interval, true)
			arrival := pause.Arrival{At: p.now}
			p.passTime(time.Second, healthy)
			return p.follower.MeasureDelay(arrival, true)
		},
	} {
		p := newPair(300 * ms)
		p.lead(time.Second, false)
		if delay := attempt(p); delay.Stall != (request.Stall{}) {
			t.Errorf("%s: got %+v", name, delay.Stall)
		}
	}
}
