package main

import (
	"context"
	"time"

	"github.com/coordd/coordd/internal/testkit"
	"github.com/coordd/coordd/internal/testkit/localcluster"
	"github.com/coordd/coordd/test/compat/cluster"
)

// watchElections records each loss of a leader, whether it was killed or stepped down, for example
// after a disk stall. The returned function stops watching and returns, for each term change, when
// the previous leader was last seen.
func watchElections(ctx context.Context, servers *cluster.Cluster) func() []time.Time {
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan []time.Time, 1)
	go func() {
		var lost []time.Time
		var term uint64
		var lastSeen time.Time
		for ctx.Err() == nil {
			asked := time.Now()
			if leader, status := localcluster.Leading(ctx, servers.Nodes); leader != nil {
				if term > 0 && status.Term != term {
					lost = append(lost, lastSeen)
				}
				term, lastSeen = status.Term, asked
			}
			_ = testkit.Sleep(ctx, time.Until(asked.Add(100*time.Millisecond))) // the loop checks ctx
		}
		done <- lost
	}()
	return func() []time.Time {
		cancel()
		return <-done
	}
}

// spontaneous returns the leader losses that did not follow a kill.
func spontaneous(lost, kills []time.Time) []time.Time {
	const slack = 500 * time.Millisecond // how long before its kill a leader may last have been seen
	var own []time.Time
	for _, at := range lost {
		if !followsOne(kills, at.Add(slack).UnixMicro()) {
			own = append(own, at)
		}
	}
	return own
}
