package raftnode

import (
	"context"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/raftnode/internal/leader"
)

// startTerm starts this node's leadership of a Raft term, with the tasks that only a leader runs.
func (n *Node) startTerm(ctx context.Context, number uint64) (*leader.Term, error) {
	term, err := leader.Start(ctx, leader.Config{
		Term: number, Log: n.raft, Peers: n.port, Clock: n.config.Clock, Machine: n.machine,
		Progress: &n.progress, Metrics: n.metrics, MaxInFlight: n.config.EntriesInFlight,
		Identity: command.Identity{ClusterID: n.clusterID(), ClusterName: n.config.ClusterName},
		Founding: n.versions.FoundingOps,

		ElectionTimeout: n.config.RaftTimeout,
		ClockTimeout:    n.timeouts.clocks,
		TransferTimeout: n.timeouts.refusal,

		Leads: n.leads, Voters: n.voters, Stalled: n.failover.Yielding,
		OnLost: n.leadership.look, OnFatal: n.fatal,
		RaftShutdown: n.raftEnded, Tasks: &n.leaderTasks,
	})
	if err != nil {
		return nil, err
	}
	if n.gossip != nil {
		term.Go(func(ctx context.Context) { n.doubtWorkers(ctx, term) })
	}
	term.Go(func(ctx context.Context) { n.watchGoneNodes(ctx, term) })
	return term, nil
}
