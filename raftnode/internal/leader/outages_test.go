package leader

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
	"github.com/hashicorp/raft"
)

func TestEntryCarriesTimeDroppedBeforeItsStamp(t *testing.T) {
	b := startTerm(t, 5, nil)
	elapsed := func() time.Duration {
		<-b.submit(command.Time{})
		state := b.config.Machine.Timeline()
		return time.Duration(int64(state.Now)+state.OutagesMs) * time.Millisecond
	}
	b.time.advance(time.Hour) // before the upgrade, so it must not count later
	<-b.submit(command.RaiseVersion{Version: fsm.NewestVersion})
	want := elapsed()
	if want > time.Second {
		t.Fatalf("%s have elapsed at the upgrade", want)
	}
	for _, pause := range []time.Duration{maxLead, maxLead + time.Millisecond, time.Minute} {
		b.time.advance(pause)
		want += pause
		if got := elapsed(); got != want {
			t.Fatalf("after a pause of %s, %s have elapsed, want %s", pause, got, want)
		}
	}
	b.log.mu.Lock()
	b.log.reject = raft.ErrLeadershipTransferInProgress
	b.log.mu.Unlock()
	b.time.advance(time.Minute)
	<-b.submit(command.Time{})
	b.log.mu.Lock()
	b.log.reject = nil
	b.log.mu.Unlock()
	b.time.advance(transferRetry)
	if got, want := elapsed(), want+time.Minute+transferRetry; got != want {
		t.Fatalf("after a rejected entry, %s have elapsed, want %s", got, want)
	}
}

func TestOutageBeforeTerm(t *testing.T) {
	const now = 100 * time.Second
	state := fsm.Timeline{Term: 4, Now: 5000, ClockOffset: 1_000_000}
	wall := func(outage time.Duration) clockSample {
		return clockSample{distance: 1005*time.Second + outage - now}
	}
	witnessed := wall(time.Hour)
	witnessed.unstopped, witnessed.witnessed = 12*time.Second-now, true
	last := &arrival{stamp: command.Stamp{Term: 4, Now: 5000}, monotonic: now - 6*time.Second}
	earlier := &arrival{stamp: command.Stamp{Term: 3, Now: 4000}, monotonic: now - 9*time.Second}
	for _, test := range []struct {
		name   string
		own    *arrival
		voters clockSample
		want   int64
	}{
		{"the last entry has arrived", last, wall(time.Hour), 6000},
		{"wall clocks went back", last, wall(-time.Hour), 6000},
		{"a restart", nil, wall(6 * time.Second), 6000},
		{"a restart, and wall clocks went back", nil, wall(-time.Hour), 0},
		{"another voter limits wall clocks", nil, witnessed, 7000},
		{"an earlier arrival limits wall clocks", earlier, wall(time.Hour), 8000},
		{"wall clocks limit an earlier arrival", earlier, wall(time.Second), 1000},
	} {
		var own Arrivals
		own.last.Store(test.own)
		if got := outageBefore(now, state, &own, test.voters); got != test.want {
			t.Errorf("%s: the outage is %d ms, want %d", test.name, got, test.want)
		}
	}
}

func TestOutageFromClocksThatDisagreeIsLogged(t *testing.T) {
	state := fsm.Timeline{Term: 4, Now: 5000}
	last := &arrival{stamp: command.Stamp{Term: 4, Now: 5000}}
	for _, test := range []struct {
		own    *arrival
		spread time.Duration
		warns  bool
	}{
		{nil, offsetTolerance, false},
		{nil, offsetTolerance + time.Millisecond, true},
		{last, time.Hour, false}, // the estimate uses no wall clock
	} {
		var log strings.Builder
		config := Config{Arrivals: new(Arrivals), Logger: slog.New(slog.NewTextHandler(&log, nil))}
		config.Arrivals.last.Store(test.own)
		warnOfOutageEstimate(&config, state, clockSample{spread: test.spread}, 0)
		if warned := strings.Contains(log.String(), "level=WARN"); warned != test.warns {
			t.Errorf("%+v: the log has %q", test, log.String())
		}
	}
}

func TestArrivalIsNeverBeforeStamp(t *testing.T) {
	offset, outages := command.ClockOffset{}, command.Outages{TotalMilliseconds: 9000}
	// The first entry is 7 of term 4. It has the instant 1000, and arrives at 0. The state has
	// outages of 5 s. The second has the instant 1800, and arrives after a minute.
	for _, test := range []struct {
		name              string
		index, term, then uint64 // then is the current term
		ops               []command.Op
		want              time.Duration
	}{
		{"a late entry", 8, 4, 4, nil, 900 * time.Millisecond},
		{"after an outage", 8, 4, 4, []command.Op{offset, outages}, 5400 * time.Millisecond},
		{"after an outage before the upgrade", 8, 4, 4, []command.Op{offset}, time.Minute},
		{"after a snapshot", 9, 4, 4, nil, time.Minute},
		{"in the next term", 8, 5, 5, nil, time.Minute},
		{"from a later leader", 8, 4, 5, nil, 0},
	} {
		encode := func(term uint64, now command.Instant, ops ...command.Op) []byte {
			entry := command.Entry{Term: term, Now: now}
			for _, op := range append(ops, command.Tick{}) {
				entry.Commands = append(entry.Commands, command.Command{Op: op})
			}
			return command.AppendEntry(nil, entry)
		}
		machine, clock, term := fsm.New(), &manualClock{}, uint64(4)
		machine.Apply(1, 1, encode(1, 1, command.RaiseVersion{Version: fsm.NewestVersion},
			command.Outages{TotalMilliseconds: 5000}))
		var arrivals Arrivals
		log := arrivals.Log(raft.NewInmemStore(), machine, clock, func() uint64 { return term })
		first := log.StoreLogs([]*raft.Log{{Index: 7, Term: 4, Data: encode(4, 1000)}})
		clock.advance(time.Minute)
		term = test.then
		second := log.StoreLogs([]*raft.Log{
			{Index: test.index, Term: test.term, Data: encode(test.term, 1800, test.ops...)},
		})
		if got := arrivals.last.Load().monotonic; got != test.want || first != nil || second != nil {
			t.Errorf("%s: stamped by %s (%v, %v), want %s", test.name, got, first, second, test.want)
		}
	}
}
