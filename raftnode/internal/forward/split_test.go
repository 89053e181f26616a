package forward

import (
	"slices"
	"testing"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/raftnode/internal/optest"
	"github.com/coordd/coordd/raftnode/internal/request"
)

func TestRequestNeedsAboutOneEntry(t *testing.T) {
	set, script := optest.Set, optest.Script
	increment := command.Increment{Name: optest.Name("a"), Delta: 1}
	acquire := command.HoldAcquire{Names: []string{"a"}}
	multiSet := command.MultiSet{IfAbsent: true, Pairs: make([]command.Pair, 1000)}
	huge := command.Set{Value: make([]byte, command.MaxRequestBytes)}
	many := func(op command.Op) ops { return slices.Repeat(ops{op}, 2*maxRequestOps) }
	for name, c := range map[string]struct {
		ops  ops
		want int
	}{
		"one command":            {ops{set("a")}, 1},
		"an overwrite":           {ops{set("a"), set("b"), optest.Get("a"), set("a")}, 3},
		"increments":             {ops{increment, increment, increment}, 3},
		"an increment, then SET": {ops{increment, set("a")}, 1},
		"a few scripts":          {ops{script("", "a"), script("", "b"), script("", "a")}, 3},
		"scripts on one name":    {many(script("", "a")), maxReservedBytes / valueReplyBytes},
		"no keys, last":          {ops{set("a"), script("")}, 1},
		"no keys, first":         {ops{script(""), set("a")}, 1},
		"acquires":               {many(acquire), maxRequestCost / command.ProfileOf(acquire).Cost},
		"many names":             {many(multiSet), 1},
		"session ends":           {many(command.SessionClose{Session: someSession}), maxRequestOps},
		"large replies":          {many(command.GetExpire{}), maxReservedBytes / valueReplyBytes},
		"too large, last":        {ops{set("a"), huge}, 1},
		"too large, first":       {ops{huge, set("a")}, 0},
	} {
		r := request.New(request.Commands, 1, c.ops...)
		if got := newForwarder(request.Commands, nil).prefix(&r); got != c.want {
			t.Errorf("%s: %d commands, want %d", name, got, c.want)
		}
	}
}

func TestSplittingCostDoesNotGrowWithPipeline(t *testing.T) {
	f := newForwarder(request.Commands, nil)
	allocations := func(length int) float64 {
		r := request.New(request.Commands, 1, pipeline(length)...)
		return testing.AllocsPerRun(100, func() { f.prefix(&r) })
	}
	if long, short := allocations(2*maxRequestOps), allocations(2); long > short {
		t.Errorf("%.0f allocations in a long pipeline, %.0f in a short one", long, short)
	}
}
