package leader

import (
	"testing"
	"time"

	"github.com/coordd/coordd/fsm/command"
)

// testClock is a replicated clock whose inputs the test sets.
type testClock struct {
	monotonic time.Duration
	applied   command.Instant
	*replicatedClock
}

func newTestClock(applied command.Instant) *testClock {
	b := &testClock{applied: applied, monotonic: time.Hour}
	b.replicatedClock = newReplicatedClock(
		func() time.Duration { return b.monotonic }, func() command.Instant { return b.applied })
	return b
}

func TestS09_ClockStartsAtAppliedInstant(t *testing.T) {
	c := newTestClock(42_000)
	if now := c.now(); now != 42_000 {
		t.Fatalf("it begins at %d", now)
	}
	c.monotonic += 120 * time.Millisecond
	if now := c.now(); now != 42_120 {
		t.Fatalf("after 120 ms it reads %d", now)
	}
}

func TestS13_TimeWithoutCommitsIsDropped(t *testing.T) {
	c := newTestClock(1000)
	c.monotonic += 10 * time.Second // the leader was stopped, or its disk was
	if now := c.now(); now != 1500 {
		t.Fatalf("it runs %d ms ahead of the applied instant", now-1000)
	}
	if c.dropped() != 9500*time.Millisecond {
		t.Fatalf("it dropped %s", c.dropped())
	}
	c.applied = 1500 // the entry is applied; nothing of the surplus comes back
	for range 20 {
		c.monotonic += 10 * time.Millisecond
		c.applied = c.now()
	}
	if now := c.now(); now != 1700 {
		t.Fatalf("200 ms later it reads %d: the surplus was caught up", now)
	}
}

func TestLeaderClockNeverGoesBack(t *testing.T) {
	c := newTestClock(0)
	last := command.Instant(0)
	for step := range 100 {
		c.monotonic += time.Duration(step*7%40) * time.Millisecond
		if step%9 == 0 {
			c.applied = last
		}
		if now := c.now(); now < last || now > c.applied+500 {
			t.Fatalf("step %d: %d after %d, with %d applied", step, now, last, c.applied)
		} else {
			last = now
		}
	}
}

func TestS27_MedianIgnoresOneWrongClock(t *testing.T) {
	wrong := 3 * time.Hour
	for _, values := range [][]time.Duration{
		{0, time.Millisecond, wrong}, {-wrong, 0, time.Millisecond}, {0, 1, 2, wrong, -wrong},
	} {
		if got := median(values); got.Abs() > time.Second {
			t.Errorf("the median of %v is %s", values, got)
		}
	}
}

func TestS30_LeaderTicksWhileStateHasDeadline(t *testing.T) {
	const ms = time.Millisecond
	type state = housekeepingState
	for _, c := range []struct {
		name  string
		state state
		want  task
		wait  time.Duration
	}{
		{"no deadline", state{sinceProposal: time.Hour}, noTask, 0},
		{"far deadline", state{hasDeadline: true, deadline: 90_000}, noTask, 250 * ms},
		{"idle", state{hasDeadline: true, deadline: 90_000, sinceProposal: 250 * ms}, tickTask, 0},
		{"near deadline", state{now: 1000, hasDeadline: true, deadline: 1040}, noTask, 40 * ms},
		{"deadline reached", state{now: 1000, hasDeadline: true, deadline: 1000}, expireTask, 0},
		{"expiry in flight", state{hasDeadline: true, expiring: true}, noTask, 250 * ms},
		{"pending grants", state{hasWork: true}, expireTask, 0},
		{"Unix time lags", state{unixLags: true}, tickTask, 0},
	} {
		if got, wait := c.state.due(); got != c.want || wait != c.wait {
			t.Errorf("%s: task %d in %s, want %d in %s", c.name, got, wait, c.want, c.wait)
		}
	}
	if maxLead <= tickInterval {
		t.Errorf("with a lead of %s, the clock drops time between two ticks", maxLead)
	}
}
