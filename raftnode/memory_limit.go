package raftnode

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/raftnode/internal/request"
	"github.com/coordd/coordd/raftnode/internal/syncutil"
	"github.com/hashicorp/raft"
)

// Every node holds the whole state, so the smallest Config.MaxStateMemory counts. The leader asks
// the members for theirs and commits the smallest. The machine then enforces it entry by entry,
// however many requests are already on their way.

// classMemoryLimit asks a node for its Config.MaxStateMemory.
const classMemoryLimit frameClass = 12

const (
	memoryInterval = time.Second
	// A node warns from warnPercent of the limit on, and again only after the state has been below
	// calmPercent.
	warnPercent, calmPercent = 80, 75
)

// StateMemory implements transport.MemoryLimited. The node's own limit counts even before the
// cluster has committed one.
func (n *Node) StateMemory() fsm.Usage {
	usage := n.machine.Memory()
	usage.Limit = smallerLimit(usage.Limit, n.config.MaxStateMemory)
	return usage
}

// smallerLimit is min for limits, of which 0 is none.
func smallerLimit(a, b int64) int64 {
	if a <= 0 || b > 0 && b < a {
		return max(b, 0)
	}
	return a
}

func reaches(usage fsm.Usage, percent int64) bool {
	return usage.Limit > 0 && usage.Used >= usage.Limit/100*percent
}

// memoryNotices are the sentences that the status shows near the limit.
func memoryNotices(usage fsm.Usage) []string {
	if !reaches(usage, warnPercent) {
		return nil
	}
	effect := "at the limit, new locks and keys are refused with OOM"
	if usage.Full() {
		effect = "new locks and keys are refused with OOM"
	}
	return []string{fmt.Sprintf("the state takes %.1f MiB of its memory limit of %.1f MiB; %s",
		float64(usage.Used)/(1<<20), float64(usage.Limit)/(1<<20), effect)}
}

func (n *Node) memoryLimitAnswer() []byte {
	return binary.AppendVarint(nil, n.config.MaxStateMemory)
}

// watchMemory warns near the limit and, on the leader, keeps the replicated limit up to date.
func (n *Node) watchMemory(ctx context.Context) {
	warned := false
	for syncutil.Sleep(ctx, memoryInterval); ctx.Err() == nil; syncutil.Sleep(ctx, memoryInterval) {
		n.updateMemoryLimit(ctx)
		usage := n.StateMemory()
		if !warned && reaches(usage, warnPercent) {
			warned = true
			n.log.Warn("the state is near its memory limit; delete keys or give the nodes more memory",
				"bytes", usage.Used, "limit", usage.Limit)
		}
		warned = warned && reaches(usage, calmPercent)
	}
}

// updateMemoryLimit commits the smallest limit if this node leads and the limit has changed.
func (n *Node) updateMemoryLimit(ctx context.Context) {
	route, _ := n.leadership.route()
	if route.term == nil || n.machine.Version() < command.SinceOf(command.Restricted{}) {
		return
	}
	limit, complete := n.smallestMemoryLimit(ctx)
	current := n.machine.Memory().Limit
	if !complete {
		limit = smallerLimit(limit, current) // the silent member may be the smallest
	}
	if limit == current {
		return
	}
	op := command.Setting{Key: fsm.MemoryLimitSetting}
	if limit > 0 {
		op.Value = strconv.FormatInt(limit, 10)
	}
	select {
	case result := <-route.term.Propose(op):
		if result.Outcome == request.Done {
			n.log.Info("the cluster's memory limit was set to that of its smallest member", "limit", limit)
		}
	case <-ctx.Done():
	}
}

// smallestMemoryLimit asks all members. It is complete when every one has answered.
func (n *Node) smallestMemoryLimit(ctx context.Context) (limit int64, complete bool) {
	ctx, cancel := context.WithTimeout(ctx, memoryInterval)
	defer cancel()
	servers := n.raft.GetConfiguration().Configuration().Servers
	limits, answered := make([]int64, len(servers)), make([]bool, len(servers))
	var asking sync.WaitGroup
	for i, server := range servers {
		asking.Go(func() { limits[i], answered[i] = n.memoryLimitOf(ctx, server) })
	}
	asking.Wait()
	for _, one := range limits {
		limit = smallerLimit(limit, one)
	}
	return limit, len(servers) > 0 && !slices.Contains(answered, false)
}

func (n *Node) memoryLimitOf(ctx context.Context, server raft.Server) (limit int64, ok bool) {
	if server.ID == raft.ServerID(n.self().NodeID) {
		return n.config.MaxStateMemory, true
	}
	answer, err := n.port.Forward(ctx, targetOf(server), []byte{byte(classMemoryLimit)})
	limit, width := binary.Varint(answer)
	return limit, err == nil && width > 0
}
