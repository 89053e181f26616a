package native

import (
	"context"
	"fmt"
	"testing"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
)

// A follower answers each SET, and its client disconnects, before the follower applies the entry.
func TestLockQuotaCountsRequestsThatAreAppliedLater(t *testing.T) {
	node := command.SessionID{Index: 1}
	l := newLedger()
	var unapplied []fsm.Event
	l.sync = func(context.Context) error {
		l.applyEvents(node, unapplied)
		unapplied = unapplied[:0]
		return nil
	}
	who := &Account{usage: &usage{ledger: l}}
	who.usage.quota.Store(&tally{locks: 5})
	granted := 0
	for lane := uint64(1); lane <= 60; lane++ {
		l.connect(lane, who)
		ticket, refusal := who.Admit(Demand{Locks: 1})
		if refusal == nil && lane%2 == 0 { // the other requests find their key taken
			granted++
			name := command.Name{Key: fmt.Sprint(lane)}
			cause := fsm.Cause{Op: command.Set{}, Node: node, Lane: lane}
			unapplied = append(unapplied, fsm.Event{Type: fsm.EventChanged, Cause: cause},
				fsm.Event{Type: fsm.EventBegan, Name: name})
		}
		ticket.EndAnswered(lane)
		l.connect(lane, nil)
	}
	if used := who.usage.used[locks]; granted != 5 || used != 5 || len(l.answered) > 0 {
		t.Errorf("%d locks were granted and %d counted, want 5; %d lanes are remembered",
			granted, used, len(l.answered))
	}
}
