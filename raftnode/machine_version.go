package raftnode

import (
	"bytes"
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
	"github.com/coordd/coordd/transport"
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

// versionWatch remembers why the machine version does not rise.
type versionWatch struct {
	newest atomic.Bool // the machine has the newest version that this build knows

	mu   sync.Mutex
	held heldBack
}

// heldBack describes what blocks a new version. It is certain if a member said so, rather than not
// responding.
type heldBack struct {
	why         string
	certain     bool
	finalizesIn time.Duration // 0 unless only the finalization is missing
}

// memberVersion is what one member, or all members together, allow.
type memberVersion struct {
	agreed uint32
	held   heldBack      // why agreed is not the newest version
	build  uint32        // the newest version that the members that responded can run
	wait   time.Duration // until an upgrade may be finalized without an operator
	silent bool          // a member did not respond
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

// machineVersionAnswer holds the version that this node agrees to, the newest one that its build
// can run, and finalizesIn in milliseconds. Older builds send and read only the first.
func (n *Node) machineVersionAnswer() []byte {
	answer := binary.AppendUvarint(nil, uint64(n.agreedVersion()))
	answer = binary.AppendUvarint(answer, uint64(fsm.NewestVersion))
	return binary.AppendUvarint(answer, uint64(n.finalizesIn().Milliseconds()))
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
		common := n.commonVersion(ctx, asked)
		if n.awaitsFinalization(common) {
			n.versions.set(n.heldForRollback(common))
			continue
		}
		n.versions.set(common.held)
		route, _ := n.leadership.route()
		if route.term != nil && common.agreed > n.machine.Version() {
			_ = n.raiseVersion(ctx, route.term, common.agreed, asked) // the next round retries
		}
	}
	n.versions.set(heldBack{})
	n.versions.newest.Store(true)
	n.updateMemoryLimit(ctx) // a new cluster should not wait for watchMemory
}

// commonVersion asks all members, and returns what they allow together.
func (n *Node) commonVersion(ctx context.Context, servers []raft.Server) memberVersion {
	if len(servers) == 0 {
		held := heldBack{why: "the members are not known yet"}
		return memberVersion{agreed: fsm.OldestVersion, held: held}
	}
	ctx, cancel := context.WithTimeout(ctx, n.config.RaftTimeout)
	defer cancel()
	members := make([]memberVersion, len(servers))
	var asking sync.WaitGroup
	for i, server := range servers {
		asking.Go(func() { members[i] = n.versionOf(ctx, server) })
	}
	asking.Wait()
	common := memberVersion{agreed: fsm.NewestVersion, build: fsm.NewestVersion}
	for _, one := range members {
		if one.agreed < common.agreed {
			common.agreed, common.held = one.agreed, one.held
		}
		common.build, common.wait = min(common.build, one.build), max(common.wait, one.wait)
		common.silent = common.silent || one.silent
	}
	return common
}

// versionOf asks one member.
func (n *Node) versionOf(ctx context.Context, server raft.Server) memberVersion {
	answer := n.machineVersionAnswer()
	if server.ID != raft.ServerID(n.self().NodeID) {
		var err error
		answer, err = n.port.Forward(ctx, targetOf(server), []byte{byte(classMachineVersion)})
		if err != nil {
			held := heldBack{why: fmt.Sprintf("member %s does not answer", server.ID)}
			return memberVersion{fsm.OldestVersion, held, fsm.NewestVersion, 0, true}
		}
	}
	var fields [3]uint64 // those that an older build does not send are 0
	for i, rest := 0, bytes.NewReader(answer); i < len(fields); i++ {
		fields[i], _ = binary.ReadUvarint(rest)
	}
	member := memberVersion{
		agreed: uint32(min(max(fields[0], uint64(fsm.OldestVersion)), uint64(fsm.NewestVersion))),
		build:  uint32(min(buildVersionOf(answer), uint64(fsm.NewestVersion))),
		wait:   time.Duration(fields[2]) * time.Millisecond,
	}
	member.held = heldBack{certain: true, why: fmt.Sprintf(
		"member %s agrees to version %d at most, by its configuration or its build",
		server.ID, member.agreed)}
	if len(answer) == 0 {
		member.held.why = fmt.Sprintf("member %s runs an older build, which knows version %d",
			server.ID, fsm.OldestVersion)
	}
	return member
}

// raiseVersion proposes the new version and waits for the outcome. It does nothing if the members
// have changed since they were asked. After an error with CodeNoLeader, the caller may try again.
func (n *Node) raiseVersion(
	ctx context.Context, term *leader.Term, version uint32, asked []raft.Server,
) error {
	unlock, err := n.lockMembers(ctx)
	if err != nil {
		return err
	}
	defer unlock()
	if !slices.Equal(asked, n.raft.GetConfiguration().Configuration().Servers) {
		return transport.Errorf(command.CodeNoLeader, "the members have just changed; retry")
	}
	select {
	case result := <-term.Propose(command.RaiseVersion{Version: version}):
		if result.Outcome == request.Done {
			n.log.Info("the machine version was raised", "version", version)
			return nil
		}
	case <-ctx.Done():
	}
	return transport.Errorf(command.CodeUnknownOutcome,
		"machine version %d was proposed, and the outcome is unknown; repeat the command", version)
}
