package schedule

import (
	"slices"
	"testing"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/raftnode/internal/optest"
	"github.com/coordd/coordd/raftnode/internal/request"
)

// fillWindow proposes one request after another, and returns how many batches were in flight. It
// then applies them with the given reply and long commands.
func fillWindow(s *Scheduler, all ops, reply command.Reply, long ...int) int {
	for lane := uint64(1); !s.Full(); lane++ {
		r := optest.Numbered(lane, all...)
		r.Done = func(request.Result) {}
		s.Add(r, 0)
		s.Start(s.Next(0, command.EntrySize{}), 0)
	}
	batches := slices.Clone(s.inFlight)
	for _, b := range batches {
		s.Applied(b, Report{Replies: slices.Repeat([]command.Reply{reply}, b.Len()), Long: long}, 0)
	}
	s.RejectWaiting()
	return len(batches)
}

func TestWindowIsLimitedByBytesAndCost(t *testing.T) {
	for name, c := range map[string]struct {
		ops  ops
		want int
	}{
		"small":                  {ops{optest.Set("k")}, 8},
		"a quarter of the bytes": {ops{optest.SetLarge("k")}, 4},
		"a quarter of the cost":  {slices.Repeat(ops{optest.SetNX("k")}, maxBatchCost/4), 4},
		"full batches":           {slices.Repeat(ops{optest.SetNX("k")}, maxBatchCost), minWindow},
	} {
		if got := fillWindow(&Scheduler{MaxInFlight: 8}, c.ops, command.OK()); got != c.want {
			t.Errorf("%s: %d batches were in flight, want %d", name, got, c.want)
		}
	}
}

func TestOnlyScriptsThatWereCheapFillTheWindow(t *testing.T) {
	s, script := &Scheduler{MaxInFlight: 8}, ops{optest.Script("same", "k")}
	got := []int{
		fillWindow(s, script, command.Again()), // it may not have run
		fillWindow(s, script, command.OK()),
		fillWindow(s, script, command.OK(), 0),
		fillWindow(s, script, command.OK()),
	}
	if want := []int{minWindow, minWindow, 8, minWindow}; !slices.Equal(got, want) {
		t.Errorf("%v batches were in flight, want %v", got, want)
	}
}
