package heldup

import (
	"testing"
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/pause"
	"github.com/coordd/coordd/raftnode/internal/request"
)

const (
	ms       = time.Millisecond
	maxStall = pause.Threshold
	overdue  = maxStall + pause.Interval
)

var unlock = command.Delete{Names: []command.Name{{Key: "job"}}}

// deliver returns an op as the leader proposes it.
func (p *pair) deliver(t *testing.T, delay request.Delay, op command.Op) command.Op {
	r := request.New(request.Commands, 1, op)
	r.ID = command.Request{Session: command.SessionID{Index: 1}, Number: 1}
	r.Remote, r.Delay = true, delay
	p.leader.MarkRequest(&r)
	r.Encode()
	c, _, err := command.DecodeCommand(r.Encoded[0])
	if err != nil {
		t.Fatal(err)
	}
	return c.Op
}

// writesFrom is 0 if the unlock is not stalled.
func (p *pair) writesFrom(t *testing.T, delay request.Delay) uint64 {
	late, _ := p.deliver(t, delay, unlock).(command.Late)
	return late.WritesFrom
}

type phase struct {
	fault  fault
	length time.Duration
}

func TestWhichRequestsAreStalled(t *testing.T) {
	queue := phase{healthy, time.Minute}
	for what, c := range map[string]struct {
		phases  []phase
		stalled bool
	}{
		"queue":                     {[]phase{queue}, false},
		"short pause":               {[]phase{{followerPaused, maxStall}}, false},
		"pause":                     {[]phase{{followerPaused, overdue}}, true},
		"pause in a queue":          {[]phase{queue, {followerPaused, overdue}, queue}, true},
		"short cut":                 {[]phase{{cut, maxStall}}, false},
		"cut":                       {[]phase{{cut, overdue}}, true},
		"election":                  {[]phase{{election, 500 * ms}}, false},
		"long election in a queue":  {[]phase{queue, {election, 5 * time.Second}, queue}, false},
		"cut during an election":    {[]phase{{election, time.Second}, {cut, maxStall}}, false},
		"cut beyond an election":    {[]phase{{election, time.Second}, {cut, 400 * ms}}, true},
		"cut before an election":    {[]phase{{cut, time.Second}, {election, time.Second}}, true},
		"leader paused and deposed": {[]phase{{leaderPaused, overdue}}, true},
		"short pause of all":        {[]phase{{allPaused, 400 * ms}}, false},
		"pause of all":              {[]phase{queue, {allPaused, time.Hour}, queue}, false},
		"pause of all and election": {[]phase{{allPaused, time.Minute}, {election, time.Second}}, false},
		"short pauses in a queue": {[]phase{
			{followerPaused, 200 * ms}, queue, {followerPaused, 200 * ms}, queue, {cut, 200 * ms},
		}, false},
	} {
		p := newPair(300 * ms)
		arrival := pause.Arrival{At: p.now}
		for _, phase := range c.phases {
			p.passTime(phase.length, phase.fault)
		}
		p.leader.RecordPosition(uint64(p.now.Milliseconds()), 0)
		p.leader.RecordContact(0)
		if from := p.writesFrom(t, p.follower.MeasureDelay(arrival, true)); (from != 0) != c.stalled ||
			c.stalled && from != 6101 {
			t.Errorf("%s: the writes from %d on are protected", what, from)
		}
	}
}

func TestStallFollowsElectionTimeout(t *testing.T) {
	for timeout, limit := range map[time.Duration]time.Duration{
		30 * ms: maxStall, time.Second: time.Second, 3 * time.Second: 3 * time.Second,
	} {
		for _, f := range []fault{followerPaused, cut} {
			for _, length := range []time.Duration{limit, limit + pause.Interval} {
				p := startPair(&pair{probeInterval: 300 * ms, electionTimeout: timeout})
				arrival := pause.Arrival{At: p.now}
				p.passTime(length, f)
				from := p.writesFrom(t, p.follower.MeasureDelay(arrival, true))
				if (from != 0) != (length > limit) {
					t.Errorf("timeout %s, fault %d of %s: the index is %d", timeout, f, length, from)
				}
			}
		}
	}
}

func TestTransitStallsOnlyIfNothingElseArrives(t *testing.T) {
	for _, c := range []struct {
		silence, busy time.Duration
		stalled       bool
	}{
		{maxStall, 0, false}, {overdue, 0, true}, {0, time.Minute, false},
		{maxStall, time.Minute, false}, {overdue, time.Minute, true},
	} {
		p := newPair(300 * ms)
		delay := p.follower.MeasureDelay(pause.Arrival{At: p.now}, true)
		p.deliver(t, delay, unlock)
		p.passTime(c.silence, cut)
		for range c.busy / pause.Interval {
			p.deliver(t, request.Delay{}, unlock)
			p.passTime(pause.Interval, healthy)
		}
		if from := p.writesFrom(t, delay); (from != 0) != c.stalled {
			t.Errorf("silent for %s and busy for %s: the index is %d", c.silence, c.busy, from)
		}
	}
}

func TestStartOfNodeIsNoStall(t *testing.T) {
	p := newPair(300 * ms)
	p.follower = p.newTracker()
	arrival := pause.Arrival{At: p.now}
	p.passTime(900*ms, cut)
	p.passTime(pause.Interval, healthy)
	if from := p.writesFrom(t, p.follower.MeasureDelay(arrival, true)); from != 0 {
		t.Errorf("after a start of the sender, the index is %d", from)
	}

	arrival = pause.Arrival{At: p.now}
	p.passTime(5*time.Second, election)
	p.leader = p.newTracker()
	p.passTime(time.Second, election)
	p.passTime(pause.Interval, healthy)
	if from := p.writesFrom(t, p.follower.MeasureDelay(arrival, true)); from != 0 {
		t.Errorf("after a start of the leader, the index is %d", from)
	}
}

func TestShortDelayAtProxyIsOnlyStall(t *testing.T) {
	for upstream, want := range map[time.Duration]command.Late{
		maxStall: {}, 400 * ms: {WritesFrom: 5701}, time.Second: {WritesFrom: 5101},
		1100 * ms: {WritesFrom: 5001, GrantsFrom: 5101},
	} {
		p := newPair(300 * ms)
		arrival := pause.Arrival{At: p.now, Upstream: upstream}
		p.passTime(time.Minute, healthy)
		got, _ := p.deliver(t, p.follower.MeasureDelay(arrival, true), unlock).(command.Late)
		if got.WritesFrom != want.WritesFrom || got.GrantsFrom != want.GrantsFrom {
			t.Errorf("after %s at a proxy: got %+v, want %+v", upstream, got, want)
		}
	}
}

func TestOutagesAreBounded(t *testing.T) {
	o := newOutages(ms)
	for i := range 10 * maxOutages {
		o.observe(time.Duration(i) * time.Second)
	}
	if got := o.between(0, o.last, ms); got != maxOutages*time.Second {
		t.Errorf("the outages add up to %s", got)
	}
}

func TestPacketAtEndOfLongPauseKeepsRuleForGrants(t *testing.T) {
	for _, c := range []struct {
		later time.Duration
		want  command.Late
	}{
		{time.Second, command.Late{GrantsFrom: 7201, WritesFrom: 7101}},
		{2750 * ms, command.Late{GrantsFrom: 8951}},
	} {
		p := startPair(&pair{probeInterval: 300 * ms})
		arrival := pause.Arrival{At: p.now, Later: c.later}
		p.passTime(3*time.Second, followerPaused)
		got, _ := p.deliver(t, p.follower.MeasureDelay(arrival, true), unlock).(command.Late)
		got.Op = nil
		if got != c.want {
			t.Errorf("with a packet after %s: got %+v, want %+v", c.later, got, c.want)
		}
	}
}
