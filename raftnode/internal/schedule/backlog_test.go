package schedule

import (
	"slices"
	"testing"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/raftnode/internal/optest"
	"github.com/coordd/coordd/raftnode/internal/request"
)

// runBatchFrom fills the queue up to a number of requests, and runs one batch.
func runBatchFrom(s *Scheduler, queued int, op command.Op) {
	for s.Queued() < queued {
		r := optest.Numbered(0, op)
		r.Done = func(request.Result) {}
		s.Add(r, 0)
	}
	b := s.Next(0, command.EntrySize{})
	s.Start(b, 0)
	s.Applied(b, Report{Replies: slices.Repeat([]command.Reply{command.OK()}, b.Len())}, 0)
}

func TestBacklogIsWorkLeftOverByFullBatches(t *testing.T) {
	for name, test := range map[string]struct {
		op     command.Op
		queued int
		want   bool
	}{
		"full batches":         {optest.SetNX("k"), maxBatchCost, false},
		"little left over":     {optest.SetNX("k"), maxBatchCost + minLeftOver - 1, false},
		"enough left over":     {optest.SetNX("k"), maxBatchCost + minLeftOver, true},
		"waiting for one name": {optest.Set("k"), 2 * maxBatchCost, false},
	} {
		s := &Scheduler{MaxInFlight: 8}
		for i := 1; i <= backlogBatches+1; i++ {
			runBatchFrom(s, test.queued, test.op)
			if want := test.want && i >= backlogBatches; s.Backlogged() != want {
				t.Errorf("%s: after %d batches, got %t, want %t", name, i, s.Backlogged(), want)
			}
		}
		if runBatchFrom(s, 0, nil); s.Backlogged() {
			t.Errorf("%s: the backlog has outlasted the load", name)
		}
	}
}
