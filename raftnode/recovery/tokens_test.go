package recovery

import (
	"testing"
	"time"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/tokenscale"
)

// stateAt returns a state with the given machine version, newest token and Unix time.
func stateAt(t *testing.T, version uint32, token uint64, at time.Time) *fsm.Machine {
	t.Helper()
	machine := fsm.New()
	entry := command.Entry{Term: 1, Commands: []command.Command{
		{Op: command.RaiseVersion{Version: version}},
		{Op: command.ClockOffset{Milliseconds: at.UnixMilli()}},
	}}
	if applied := machine.Apply(token, 1, command.AppendEntry(nil, entry)); applied.Fatal != nil {
		t.Fatal(applied.Fatal)
	}
	return machine
}

func TestShortTokensAreUsedOnlyIfTokensStillIncrease(t *testing.T) {
	then := time.Date(2030, time.March, 1, 0, 0, 0, 0, time.UTC)
	now := then.Add(time.Hour)
	for name, test := range map[string]struct {
		version uint32
		token   uint64
		short   bool
	}{
		"small tokens":                       {shortTokenVersion, 4711, true},
		"after a restore with short tokens":  {shortTokenVersion, tokenscale.At(then) - 1, true},
		"after a restore with long tokens":   {shortTokenVersion, uint64(then.UnixMicro()), false},
		"above a high floor":                 {shortTokenVersion, tokenscale.At(then) + 1, false},
		"release 0.9 may have restored":      {elapsedTokenVersion - 1, tokenscale.At(then) + 1, false},
		"an older release may have restored": {shortTokenVersion - 1, 4711, false},
	} {
		token, err := lastToken(stateAt(t, test.version, test.token, then), Options{Now: now})
		if err != nil || (token < 1e14) != test.short {
			t.Errorf("%s: tokens begin after %d (error %v)", name, token, err)
		}
		if granted := test.token + 99_000*3600; token <= granted {
			t.Errorf("%s: tokens begin after %d, and %d may have been granted", name, token, granted)
		}
	}
}

// raisedState returns a state at log index 11 whose tokens were raised.
func raisedState(t *testing.T, token uint64, at time.Time) *fsm.Machine {
	t.Helper()
	machine := stateAt(t, elapsedTokenVersion, 10, at)
	machine.Apply(11, 1, command.AppendEntry(nil, command.Entry{Term: 1, Commands: []command.Command{
		{Op: command.RaiseTokens{Above: command.Token(token)}},
	}}))
	return machine
}

func TestRestoreStartsAtClockOrAddsElapsedSteps(t *testing.T) {
	const clock, hour = 22_000_000_000_000, 360_000_000
	then := tokenscale.Time(clock)
	now := then.Add(time.Hour)
	for name, test := range map[string]struct {
		token   uint64
		options Options
		want    uint64
	}{
		"small tokens":         {4711, Options{}, clock + hour},
		"just behind":          {clock - 1, Options{}, clock + hour},
		"just ahead":           {clock + 1, Options{}, clock + 1 + hour},
		"grows to 15 digits":   {1e14 - 1, Options{}, 1e14 - 1 + hour},
		"microseconds":         {uint64(then.UnixMicro()), Options{}, uint64(now.UnixMicro())},
		"above microseconds":   {MaxTokenFloor, Options{}, MaxTokenFloor + hour},
		"dropped entries":      {clock, Options{Reached: 500}, clock + hour},
		"dropped raise":        {4711, Options{Reached: 500, Raised: 3e13}, 3e13 + hour},
		"outdated floor":       {clock, Options{TokenFloor: clock + 5}, clock + hour},
		"small outdated floor": {clock + 1, Options{TokenFloor: 7}, clock + 1 + hour},
		"floor from the clock": {4711, Options{TokenFloor: 1e13}, clock + hour},
		"largest small floor":  {4711, Options{TokenFloor: 1e13 - 1}, 1e13 - 1 + 1e6},
		"floor above clock":    {clock, Options{TokenFloor: 3e13}, 3e13 + 1e6},
		"floor, dropped":       {5e9, Options{TokenFloor: 7, Reached: 511}, 5e9 + 500 + 1e6},
		"floor, dropped raise": {11, Options{TokenFloor: 7, Reached: 12, Raised: 5e9}, 5e9 + 1 + 1e6},
	} {
		test.options.Now = now
		got, err := lastToken(raisedState(t, test.token, then), test.options)
		if err != nil || got != test.want {
			t.Errorf("%s: tokens begin after %d, want %d (error %v)", name, got, test.want, err)
		}
	}
}

func TestLaterRestoreOfOneStateStartsHigher(t *testing.T) {
	const clock = 22_000_000_000_000
	then := tokenscale.Time(clock)
	for _, token := range []uint64{4711, clock - 1e6, clock, clock + 1e6, 1e14, 1e15, MaxTokenFloor} {
		for _, dropped := range []uint64{0, 10, 1e7} {
			state, previous := raisedState(t, token, then), token+dropped
			for since := -clockTolerance; since < 3*time.Minute; since += 100 * time.Millisecond {
				got, err := lastToken(state, Options{Now: then.Add(since), Reached: 11 + dropped})
				if err != nil || got <= previous {
					t.Fatalf("token %d after %v: %d follows %d (error %v)", token, since, got, previous, err)
				}
				previous = got
			}
		}
	}
}

func TestRecoveryOfRestoredStateWithoutLogStaysAtClock(t *testing.T) {
	now := tokenscale.Time(22_000_000_000_000)
	state := raisedState(t, 4711, now)
	for _, pause := range []time.Duration{30 * 24 * time.Hour, time.Second, time.Hour, time.Second} {
		now = now.Add(pause)
		got, err := lastToken(state, Options{Now: now, Reached: state.AppliedIndex() + 20})
		if err == nil {
			state, err = state.SuccessorWith(fsm.Succession{Index: got, UnixMs: now.UnixMilli()})
		}
		if want := tokenscale.At(now); err != nil || got != want {
			t.Fatalf("after %v: tokens begin after %d, want %d (error %v)", pause, got, want, err)
		}
	}
}

func TestFloorAllowsRestoreOfStateFromTheFuture(t *testing.T) {
	const clock = 22_000_000_000_000
	now := tokenscale.Time(clock)
	state := raisedState(t, clock-5e6, now.AddDate(10, 0, 0))
	for floor, want := range map[uint64]uint64{clock - 4e6: clock, clock + 1: clock + 1 + 1e6} {
		if got, err := lastToken(state, Options{Now: now, TokenFloor: floor}); got != want || err != nil {
			t.Errorf("floor %d: tokens begin after %d, want %d (error %v)", floor, got, want, err)
		}
	}
}
