package raftnode

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/raftnode/internal/forward"
	"github.com/coordd/coordd/raftnode/internal/syncutil"
	"github.com/coordd/coordd/transport"
)

// Raising the machine version ends the possibility to go back to an older build. After an upgrade
// the leader therefore waits for an operator, or until every member has run for its own
// Config.FinalizeAfter. Each member measures that from its start. A time in the log would survive a
// rollback that no new build has seen, and finalize the next attempt at once.
//
// A new cluster has no older build to go back to, and raises the version in its first entry.

// foundersVersionSetting is the newest machine version that the founders' builds could run. It is
// set only if the cluster could not begin with it. Versions up to it need no finalization.
const foundersVersionSetting = command.ReservedPrefix + "founders-version"

var _ transport.Finalizer = (*Node)(nil)

// foundingOps returns the ops that give a new cluster its machine version. It waits briefly for
// members that have not started Raft yet.
func (n *Node) foundingOps(ctx context.Context) (ops []command.Op) {
	servers := n.raft.GetConfiguration().Configuration().Servers
	deadline := n.config.Clock.Monotonic() + 3*n.config.RaftTimeout
	common := n.commonVersion(ctx, servers)
	for common.silent && ctx.Err() == nil && n.config.Clock.Monotonic() < deadline {
		syncutil.Sleep(ctx, firstVersionInterval)
		common = n.commonVersion(ctx, servers)
	}
	if common.agreed > n.machine.Version() {
		ops = append(ops, command.RaiseVersion{Version: common.agreed})
	}
	if common.build > common.agreed {
		ops = append(ops, command.Setting{Key: foundersVersionSetting, Value: fmt.Sprint(common.build)})
	}
	return ops
}

// finalizesIn is how much longer this node wants an upgrade to stay reversible.
func (n *Node) finalizesIn() time.Duration {
	uptime := n.config.Clock.Monotonic() - n.startedMonotonic
	return max(n.config.FinalizeAfter, uptime) - uptime
}

// awaitsFinalization reports whether the members agree to a version that must not be raised yet.
func (n *Node) awaitsFinalization(common memberVersion) bool {
	founders, _ := strconv.ParseUint(n.machine.Setting(foundersVersionSetting), 10, 32)
	return common.wait > 0 && common.agreed > max(n.machine.Version(), uint32(founders))
}

// heldForRollback is the reason why the version does not rise during the wait for finalization.
func (n *Node) heldForRollback(common memberVersion) heldBack {
	return heldBack{
		why: fmt.Sprintf("the upgrade to version %d is not finalized, so that it can be rolled back; "+
			"\"coordd upgrade finalize\" finalizes it now, and otherwise that happens in %s",
			common.agreed, common.wait.Round(time.Second)),
		certain:     n.isReady.Load(), // otherwise the raise may be in the part of the log that it lacks
		finalizesIn: common.wait,
	}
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

// finalizeHere raises the version without waiting, as leader.
func (n *Node) finalizeHere(ctx context.Context) error {
	route, _ := n.leadership.route()
	if route.term == nil {
		return forward.ErrNoLeader()
	}
	asked := n.raft.GetConfiguration().Configuration().Servers
	common := n.commonVersion(ctx, asked)
	switch current := n.machine.Version(); {
	case current == fsm.NewestVersion:
		return nil
	case common.agreed <= current:
		return transport.Errorf(command.CodeGeneric, "the upgrade was not finalized, because %s; "+
			"upgrade, start or remove that member first", common.held.why)
	}
	return n.raiseVersion(ctx, route.term, common.agreed, asked)
}
