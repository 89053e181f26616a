package raftnode

import (
	"context"
	"strings"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/raftnode/internal/leader"
	"github.com/coordd/coordd/raftnode/internal/upgrade"
	"github.com/coordd/coordd/transport"
	"github.com/coordd/coordd/transport/peer"
)

func newVersions(n *Node) *upgrade.Versions {
	return upgrade.New(upgrade.Config{
		Machine: n.machine, Logger: n.log,
		Agreed: n.config.MachineVersion, FinalizeAfter: n.config.FinalizeAfter,
		PollTimeout: n.config.RaftTimeout, CommandTimeout: n.config.queueTimeout(),
		Monotonic: n.config.Clock.Monotonic, Stopped: n.running.Done(),
		Members: n.members, LockMembers: n.membership.Lock, CaughtUp: n.isReady.Load,
		Ask: func(ctx context.Context, to peer.Target) ([]byte, error) {
			if to.NodeID == n.self().NodeID {
				return n.versions.Report(), nil
			}
			return n.ask(ctx, to, classMachineVersion, nil)
		},
		Term: func() *leader.Term {
			route, _ := n.leadership.route()
			return route.term
		},
	})
}

// FinalizeUpgrade implements transport.Finalizer.
func (n *Node) FinalizeUpgrade(ctx context.Context) error {
	if err := n.administer(ctx, adminRequest{Action: actionFinalize}); err != nil {
		if strings.Contains(err.Error(), "is unknown to this version") { // all that old builds say
			return transport.Errorf(command.CodeGeneric, "the upgrade was not finalized, because the "+
				"leader runs an older build; upgrade every member first")
		}
		return err
	}
	_ = n.Sync(ctx) // the upgrade is final even if this node shows it a moment later
	return nil
}
