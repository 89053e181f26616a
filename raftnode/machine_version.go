package raftnode

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/raftnode/internal/leader"
	"github.com/coordd/coordd/raftnode/internal/request"
	"github.com/hashicorp/raft"
)

// classMachineVersion asks a node for the newest machine version that it agrees to. Every node
// answers, not only the leader. Builds without machine versions respond with nothing, and support
// the oldest one.
const classMachineVersion frameClass = 6

// Members are polled for as long as the version could rise: often at first, because a new cluster
// waits for it, and then once a second.
const (
	firstVersionInterval = 20 * time.Millisecond
	versionInterval      = time.Second
)

// versionWatch raises the machine version when every member agrees, and remembers who does not.
type versionWatch struct {
	newest atomic.Bool // the machine has the newest version that this build knows

	mu   sync.Mutex
	held heldBack
}

// heldBack describes which member blocks a new version, and why. It is certain if the member said
// so, rather than not responding.
type heldBack struct {
	why     string
	certain bool
}

func (w *versionWatch) set(held heldBack) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.held = held
}

func (w *versionWatch) reason() heldBack {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.held
}

// agreedVersion is the newest machine version that this node agrees to.
func (n *Node) agreedVersion() uint32 { return n.config.MachineVersion }

// machineVersionAnswer holds the version that this node agrees to, and then the newest one that its
// build can run. Older builds send and read only the first.
func (n *Node) machineVersionAnswer() []byte {
	answer := binary.AppendUvarint(nil, uint64(n.agreedVersion()))
	return binary.AppendUvarint(answer, uint64(fsm.NewestVersion))
}

// buildVersionOf is the newest version that the sender of a machineVersionAnswer is known to run.
func buildVersionOf(answer []byte) uint64 {
	agreed, width := binary.Uvarint(answer)
	if width <= 0 {
		return uint64(fsm.OldestVersion)
	}
	build, _ := binary.Uvarint(answer[width:])
	return max(agreed, build)
}

// watchVersions asks the members until the machine has the newest version that this build knows.
// Every node asks, so that each can report who blocks the version; the leader raises it.
func (n *Node) watchVersions(ctx context.Context) {
	interval := firstVersionInterval
	timer := time.NewTimer(interval)
	defer timer.Stop()
	for n.machine.Version() < fsm.NewestVersion {
		select {
		case <-timer.C:
		case <-ctx.Done():
			return
		}
		interval = min(2*interval, versionInterval)
		timer.Reset(interval)
		asked := n.raft.GetConfiguration().Configuration().Servers
		version, held := n.commonVersion(ctx, asked)
		n.versions.set(held)
		route, _ := n.leadership.route()
		if route.term != nil && version > n.machine.Version() {
			n.raiseVersion(ctx, route.term, version, asked)
		}
	}
	n.versions.set(heldBack{})
	n.versions.newest.Store(true)
	n.updateMemoryLimit(ctx) // a new cluster should not wait for watchMemory
}

// commonVersion is the newest version that all members agree to. When that is not the newest of
// this build, it says why.
func (n *Node) commonVersion(
	ctx context.Context, servers []raft.Server,
) (version uint32, held heldBack) {
	ctx, cancel := context.WithTimeout(ctx, n.config.RaftTimeout)
	defer cancel()
	reasons := make([]heldBack, len(servers))
	versions := make([]uint32, len(servers))
	var asking sync.WaitGroup
	for i, server := range servers {
		asking.Go(func() { versions[i], reasons[i] = n.versionOf(ctx, server) })
	}
	asking.Wait()
	version = fsm.NewestVersion
	for i, one := range versions {
		if one < version {
			version, held = one, reasons[i]
		}
	}
	if len(servers) == 0 {
		return fsm.OldestVersion, heldBack{why: "the members are not known yet"}
	}
	return version, held
}

// versionOf asks one member. The reason says why it does not agree to the newest version.
func (n *Node) versionOf(
	ctx context.Context,
	server raft.Server,
) (version uint32, reason heldBack) {
	if server.ID == raft.ServerID(n.self().NodeID) {
		return n.agreedVersion(), heldBackByChoice(server.ID, n.agreedVersion())
	}
	answer, err := n.port.Forward(ctx, targetOf(server), []byte{byte(classMachineVersion)})
	if err != nil {
		return fsm.OldestVersion, heldBack{why: fmt.Sprintf("member %s does not answer", server.ID)}
	}
	agreed, width := binary.Uvarint(answer)
	if width <= 0 {
		why := fmt.Sprintf("member %s runs an older build, which knows version %d",
			server.ID, fsm.OldestVersion)
		return fsm.OldestVersion, heldBack{why, true}
	}
	version = uint32(min(agreed, uint64(fsm.NewestVersion)))
	return version, heldBackByChoice(server.ID, version)
}

func heldBackByChoice(id raft.ServerID, version uint32) heldBack {
	why := fmt.Sprintf("member %s agrees to version %d at most, by its configuration or its build",
		id, version)
	return heldBack{why, true}
}

// raiseVersion proposes the new version and waits for the outcome. The caller retries a failure.
// It does nothing if the members have changed since they were asked.
func (n *Node) raiseVersion(
	ctx context.Context, term *leader.Term, version uint32, asked []raft.Server,
) {
	unlock, err := n.lockMembers(ctx)
	if err != nil {
		return
	}
	defer unlock()
	if !slices.Equal(asked, n.raft.GetConfiguration().Configuration().Servers) {
		return
	}
	select {
	case result := <-term.Propose(command.RaiseVersion{Version: version}):
		if result.Outcome == request.Done {
			n.log.Info("the machine version was raised", "version", version)
		}
	case <-ctx.Done():
	}
}
