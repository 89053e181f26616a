package recovery

import (
	"testing"
	"time"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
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
		"after a restore with short tokens":  {shortTokenVersion, shortToken(then) - 1, true},
		"after a restore with long tokens":   {shortTokenVersion, uint64(then.UnixMicro()), false},
		"above a high floor":                 {shortTokenVersion, shortToken(then) + 1, false},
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
