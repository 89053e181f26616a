package fsm

import (
	"fmt"
	"slices"
	"testing"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/versions"
)

// outage commits a further outage.
func (l *testLog) outage(milliseconds int64) {
	l.must(command.Outages{TotalMilliseconds: l.m.state.outages + milliseconds})
}

// runFor takes a lock with a minimum time, and releases it.
func (l *testLog) runFor(name string, atLeast int64) {
	token := l.number(l.must(command.HoldAcquire{
		Names: []string{name}, TTLMilliseconds: 1000, AtLeast: atLeast,
	})[0], "token")
	l.must(command.HoldRelease{Name: name, Hold: command.HoldRef{Token: command.Token(token)}})
}

// expectFreeAt checks the replies about a reserved name, and that it is free from an instant on.
func (l *testLog) expectFreeAt(name string, at command.Instant) {
	l.t.Helper()
	try := command.HoldAcquire{Names: []string{name}, TTLMilliseconds: 1000}
	l.now = at - 1
	l.must(command.Expire{})
	if until := l.number(l.must(command.LockInfo{Name: name})[0], "until_ms"); until != int64(at) {
		l.t.Errorf("%s is reserved until %d, want %d", name, until, at)
	}
	if next, _ := l.m.NextDeadline(); next != at {
		l.t.Errorf("the next deadline is %d, want %d", next, at)
	}
	l.expectCode(try, command.CodeHeld)
	l.now = at
	l.must(try)
}

func TestOutageCountsAgainstMinimumTime(t *testing.T) {
	l := newTestLog(t)
	l.outage(500_000) // before the grant, so it does not count
	granted := l.now
	l.runFor("cron", 17_000)
	l.outage(6000)
	l.must(command.Outages{TotalMilliseconds: 506_000}, command.Outages{TotalMilliseconds: 1})
	l.mustRestore()
	l.expectFreeAt("cron", granted+11_000)
}

func TestOutageDuringHoldCountsAgainstMinimumTimeButNotTTL(t *testing.T) {
	l := newTestLog(t)
	granted := l.now
	l.must(command.HoldAcquire{Names: []string{"cron"}, TTLMilliseconds: 1000, AtLeast: 9000})
	l.outage(6000)
	l.now += 999
	if token := l.number(l.must(command.LockInfo{Name: "cron"})[0], "token"); token == 0 {
		t.Fatal("the outage has ended the hold")
	}
	l.expectFreeAt("cron", granted+3000)
}

func TestOutageDoesNotShortenLockDelay(t *testing.T) {
	l := newTestLog(t)
	granted := l.now
	l.must(command.HoldAcquire{
		Names: []string{"cron"}, TTLMilliseconds: 1000, Delay: 2000, AtLeast: 9000,
	})
	l.now += 1000
	l.must(command.Expire{})
	l.outage(1_000_000)
	if cause := l.m.state.reservedBecause(keyOf(name("cron"))); cause != "delay" {
		t.Errorf("the name is reserved for %q, want delay", cause)
	}
	l.expectFreeAt("cron", granted+3000)
}

func TestReservationFromBeforeUpgradeKeepsItsEnd(t *testing.T) {
	l := atVersion(t, versions.LateCommands)
	granted := l.now
	l.runFor("cron", 9000)
	l.must(command.RaiseVersion{Version: versions.Jobs})
	l.outage(6000)
	l.expectFreeAt("cron", granted+9000)
}

func TestOutageEndsReservationsWithoutVisitingThem(t *testing.T) {
	var efforts []effort
	for _, count := range []int{30, 3000} {
		l := newTestLog(t)
		l.outage(1)
		l.fill(count, func(i int) command.Op {
			return command.HoldAcquire{
				Names: []string{fmt.Sprint("job", i)}, TTLMilliseconds: 1000, AtLeast: 60_000,
			}
		})
		l.now += 1000
		for more := true; more; {
			more = l.must(command.Expire{})[0].Integer > 0
		}
		l.outage(59_000)
		efforts = append(efforts, l.m.state.meter.measured)
		if size := l.must(command.DatabaseSize{})[0].Integer; size != 0 || !l.m.HasWork() {
			t.Errorf("DBSIZE is %d and HasWork is %t, want 0 and true", size, l.m.HasWork())
		}
		for l.m.HasWork() {
			l.must(command.Expire{})
		}
		if left := l.m.state.acquires.Len() + l.m.state.minimumEnds.Len(); left != 0 {
			t.Errorf("%d rows are left", left)
		}
	}
	if efforts[0] == 0 || efforts[0] != efforts[1] {
		t.Errorf("the efforts of the outages are %v, want equal ones", efforts)
	}
}

func TestListWaitsForEndOfMinimumTime(t *testing.T) {
	l := newTestLog(t)
	l.runFor("cron", 9000)
	l.outage(6000)
	for clock, want := range map[command.Instant]command.Instant{
		l.now + 2999: 0, l.now + 3000: l.now + 3000,
	} {
		if _, wait := l.m.Read(clock, []command.Op{command.DatabaseSize{}}); wait != want {
			t.Errorf("a read at %d waits for %d, want %d", clock, wait, want)
		}
	}
}

func TestOnlyMinimumTimesCountAsSkips(t *testing.T) {
	l := newTestLog(t)
	l.must(command.HoldAcquire{Names: []string{"delayed"}, TTLMilliseconds: 1000, Delay: 9000})
	l.now += 1000
	l.must(command.HoldAcquire{Names: []string{"held"}, TTLMilliseconds: 1000, AtLeast: 9000})
	l.runFor("cron", 9000)
	var tries []command.Command
	for _, name := range []string{"delayed", "held", "cron", "free"} {
		try := command.HoldAcquire{Names: []string{name}, TTLMilliseconds: 1000}
		tries = append(tries, command.Command{Op: try})
	}
	if skipped := l.seal(tries...).Skipped; !slices.Equal(skipped, []string{"cron"}) {
		t.Errorf("skipped %q, want only cron", skipped)
	}
}

func TestRestoreCountsTimeSinceBackup(t *testing.T) {
	l := newTestLog(t)
	l.must(command.ClockOffset{Milliseconds: 1_000_000})
	l.outage(500)
	backup := int64(l.now) + 1_000_000
	for unix, want := range map[int64]int64{backup + 7000: 7500, backup - 7000: 500, 0: 500} {
		next, err := l.m.SuccessorWith(Succession{Index: 1000, UnixMs: unix})
		if err != nil {
			t.Fatal(err)
		}
		if got := next.Timeline().OutagesMs; got != want {
			t.Errorf("a restore at %d has outages of %d ms, want %d", unix, got, want)
		}
	}
}
