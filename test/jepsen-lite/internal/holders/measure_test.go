//go:build integration

package holders

import (
	"slices"
	"testing"

	"github.com/coordd/coordd/test/jepsen-lite/history"
)

func TestViolationsNeedHealthyMajority(t *testing.T) {
	note := func(op string, from, until float64) history.Event {
		return history.Event{
			Op: op, Key: "k", Sent: int64(from * 1e9), Until: int64(until * 1e9), At: int64(until * 1e9),
		}
	}
	type notes = []history.Event
	lost, granted, outage := note(opLost, 0, 30), note(opGranted, 0, 19), note(OpOutage, 20, 25)
	busy := slices.Concat(slices.Repeat(notes{granted}, laterJobs), notes{note(OpStall, 0, 40)})
	for name, c := range map[string]struct {
		events notes
		want   int
	}{
		"loss":                    {notes{lost}, 1},
		"loss after outage":       {notes{outage, lost}, 0},
		"loss in outage":          {notes{lost, note(OpOutage, 25, 40)}, 0},
		"loss long after outage":  {notes{note(OpOutage, 1, 20), lost}, 1},
		"loss before outage":      {notes{lost, note(OpOutage, 30, 40)}, 1},
		"loss after short stall":  {notes{note(OpStall, 25, 25.6), lost}, 1},
		"loss after two stalls":   {notes{note(OpStall, 25, 25.6), note(OpStall, 27, 27.6), lost}, 0},
		"slow release":            {notes{note(opStillHeld, 1, 15)}, 0},
		"leak counts once":        {notes{note(opStillHeld, 1, 17), note(opStillHeld, 1, 18)}, 1},
		"release waits in outage": {notes{outage, note(opStillHeld, 19, 35)}, 0},
		"leak outlasts outage":    {notes{outage, note(opStillHeld, 19, 41)}, 1},
		"leak before outage":      {notes{note(opStillHeld, 1, 17), outage, note(opStillHeld, 1, 26)}, 1},
		"leak beside later jobs":  {slices.Concat(busy, notes{note(opStillHeld, 18, 35)}), 1},
		"release waits in stall":  {slices.Concat(busy, notes{note(opStillHeld, 20, 36)}), 0},
		"short pause":             {notes{granted, note(opGranted, 0, 28)}, 0},
		"pause until the end":     {notes{granted, note(OpStopped, 0, 30)}, 1},
		"pause in outage":         {notes{granted, outage, note(opGranted, 0, 30)}, 0},
		"pause outlasts outage":   {notes{granted, outage, note(opGranted, 0, 36)}, 1},
	} {
		if m := Measure(c.events); m.Violations() != c.want {
			t.Errorf("%s: %+v, want %d violations", name, m, c.want)
		}
	}
}
