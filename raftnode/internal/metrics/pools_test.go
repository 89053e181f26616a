package metrics

import (
	"testing"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
)

func TestPoolMetrics(t *testing.T) {
	m := New()
	m.Pools.Stats = func() []fsm.PoolStats {
		return []fsm.PoolStats{{
			Name: "p", Active: 3, Reserved: 1, Partitions: 64, Unowned: 16, Moving: 9, Preparing: 4,
			Draining: 2, Overdue: 1, CountImbalance: 1.25, Starting: 1,
		}}
	}
	m.Pools.Add([]fsm.PoolObservation{
		{Pool: "p", Step: fsm.PoolGrant, Count: 64}, {Pool: "p", Step: fsm.PoolLoadMove, Count: 5},
		{Pool: "p", Step: fsm.PoolHandover, Count: 2, Took: 250},
		{Pool: "p", Step: fsm.PoolWarmup, Count: 1, Took: 1000},
		{Pool: "p", Step: fsm.PoolWarmupTimeout, Count: 3, Took: 9000},
	}, nil)
	for metric, want := range map[string]string{
		"workers":               "p,active 3\np,leaving 0\np,reserved 1",
		"starting_workers":      "p 1",
		"unowned_partitions":    "p 16",
		"moving_partitions":     "draining,p 2\npreparing,p 4\nwaiting,p 3",
		"overdue_partitions":    "p 1",
		"imbalance_ratio":       "count,p 1.25",
		"grants_total":          "p 64",
		"load_moves_total":      "p 5",
		"handover_seconds":      "p 2 in 0.5s",
		"warmup_seconds":        "p 1 in 1s",
		"warmup_timeouts_total": "p 3",
	} {
		if got := gathered(t, m, "coordd_pool_"+metric); got != want {
			t.Errorf("%s:\n%s\nwant:\n%s", metric, got, want)
		}
	}
	m.Pools.Add(nil, []fsm.Event{
		{Type: fsm.EventPoolChanged, Name: command.Name{Key: "p"}, Reason: fsm.ReasonDeleted},
	})
	if got := gathered(t, m, "coordd_pool_grants_total"); got != "p 0" {
		t.Errorf("a pool that was deleted and created again has %s", got)
	}
}

func TestPoolNamesThatAreNotUTF8GetDistinctLabels(t *testing.T) {
	m := New()
	m.Pools.Stats = func() []fsm.PoolStats {
		return []fsm.PoolStats{{Name: "\xff"}, {Name: "\xfe"}, {Name: `"\xff"`}}
	}
	want := `"\"\\xff\"" 0` + "\n" + `"\xfe" 0` + "\n" + `"\xff" 0`
	if got := gathered(t, m, "coordd_pool_partitions"); got != want {
		t.Errorf("got\n%s", got)
	}
}
