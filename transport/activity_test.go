package transport

import (
	"slices"
	"testing"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
)

func TestActivityCountsBySecond(t *testing.T) {
	var a Activity
	began := fsm.Event{Type: fsm.EventBegan}
	ended := func(reason string) fsm.Event {
		return fsm.Event{Type: fsm.EventEnded, Reason: reason}
	}
	a.Add(1_200, 2, []fsm.Event{began, {Type: fsm.EventQueued}})
	a.Add(1_900, 1, []fsm.Event{ended(fsm.ReasonReleased), began})
	a.Add(3_000, 1, []fsm.Event{ended(fsm.ReasonForced), ended(fsm.ReasonExpired)})
	a.Add(3_001, 1, []fsm.Event{{Type: fsm.EventWaiterGone, Reason: fsm.ReasonTimeout}})
	want := []Second{
		{At: 1_000, Commands: 3, Grants: 2, Releases: 1, Queued: 1},
		{At: 3_000, Commands: 2, Losses: 2, Timeouts: 1},
	}
	if got := a.Last(); !slices.Equal(got, want) {
		t.Errorf("counted %+v, want %+v", got, want)
	}
}

func TestActivityDropsOldSeconds(t *testing.T) {
	var a Activity
	for second := range command.Instant(3 * ActivitySeconds) {
		a.Add(second*1000, 1, nil)
	}
	if got := a.Last(); len(got) != ActivitySeconds || got[0].At != 2*ActivitySeconds*1000 {
		t.Errorf("%d seconds are left, starting at %d", len(got), got[0].At)
	}
	a.Add(10*ActivitySeconds*1000, 1, nil) // after an outage
	if got := a.Last(); len(got) != 1 {
		t.Errorf("%d seconds are left after a long pause", len(got))
	}
}
