package readiness

import (
	"context"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/raftnode/internal/metrics"
	"github.com/coordd/coordd/raftnode/internal/replica"
	"github.com/coordd/coordd/transport/peer"
)

func TestReadinessFollowsLagWithoutFlapping(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var lagMs atomic.Int64
		var last atomic.Uint64
		progress, counters := new(replica.Progress), metrics.New()
		m := NewMonitor(Config{
			Timeout: 3 * time.Second, Progress: progress, Metrics: counters,
			Logger:  slog.New(slog.DiscardHandler),
			Leader:  func() (peer.Target, <-chan struct{}) { return peer.Target{NodeID: "a"}, nil },
			Members: func() []Member { return nil }, Suspended: func() bool { return false },
			Probe: func(context.Context, peer.Target) (Report, error) {
				index, lag := last.Add(1), time.Duration(lagMs.Load())*time.Millisecond
				time.AfterFunc(lag, func() { progress.Publish(index, 0) })
				return Report{Leads: true, Index: index}, nil
			},
		})
		go m.Run(t.Context())
		for _, step := range []struct {
			lagMs  int64
			ready  bool
			losses uint64
		}{{0, true, 0}, {2500, true, 0}, {3500, false, 1}, {2500, false, 1}, {1000, true, 1}} {
			lagMs.Store(step.lagMs)
			time.Sleep(time.Minute)
			ready, connected := m.Reason() == "", m.Connected().Err() == nil
			losses := counters.ReadinessLosses.Load()
			if ready != step.ready || connected != step.ready || losses != step.losses {
				t.Errorf("%+v: ready %t, connected %t, %d losses", step, ready, connected, losses)
			}
		}
	})
}

func TestLeaderYieldsOnlyToMajorityOfVoters(t *testing.T) {
	m := &Members{
		Timeout: time.Second, Self: func() peer.Target { return peer.Target{NodeID: "a"} },
		Blocked: func(peer.NodeID, uint64) time.Duration { return 0 },
	}
	members := []Member{voter("b"), voter("c"), {Target: peer.Target{NodeID: "d"}}}
	affected := Report{Unreachable: "a"}
	for name, c := range map[string]struct {
		reports reports
		want    bool
	}{
		"both voters":             {reports{"b": affected, "c": affected}, true},
		"a voter and a non-voter": {reports{"b": affected, "d": affected}, false},
		"the previous leader":     {reports{"b": affected, "c": {Unreachable: "b"}}, false},
	} {
		if got := m.unusable(1, members, c.reports); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
