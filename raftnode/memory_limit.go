package raftnode

import (
	"context"
	"encoding/binary"
	"fmt"
	"strconv"
	"time"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/syncutil"
	"github.com/coordd/coordd/raftnode/internal/request"
)

// Every node holds the whole state, so the smallest Config.MaxStateMemory counts. The leader asks
// the members for theirs and commits the smallest. The machine then enforces it entry by entry,
// however many requests are already on their way.

const (
	memoryInterval = time.Second
	// A node warns from warnPercent of the limit on, and again only after the state has been below
	// calmPercent.
	warnPercent, calmPercent = 80, 75
)

// StateMemory implements transport.Node. The node's own limit counts even before the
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

// markNotices is memoryNotices for the share of the limit that the marks of jobs may use.
func markNotices(usage fsm.Usage) []string {
	if !reaches(usage, warnPercent) {
		return nil
	}
	return []string{fmt.Sprintf("the marks of jobs take %.1f MiB of their limit of %.1f MiB, at "+
		"which new runs are refused with OOM; see coordd jobs",
		float64(usage.Used)/(1<<20), float64(usage.Limit)/(1<<20))}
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
	limit, complete = max(n.config.MaxStateMemory, 0), true
	for _, reply := range n.broadcast(ctx, memoryInterval, classMemoryLimit, nil) {
		theirs, width := binary.Varint(reply.Value)
		limit, complete = smallerLimit(limit, theirs), complete && reply.Err == nil && width > 0
	}
	return limit, complete
}
