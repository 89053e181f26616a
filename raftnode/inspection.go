package raftnode

import (
	"context"
	"encoding/json"
	runtimemetrics "runtime/metrics"
	"time"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/inspection"
	"github.com/coordd/coordd/raftnode/datadir"
	"github.com/coordd/coordd/raftnode/internal/peers"
	"github.com/coordd/coordd/raftnode/internal/request"
	"github.com/coordd/coordd/transport"
	"github.com/coordd/coordd/transport/peer"
)

// inspectionCatchUp is how long a member waits for the state that a query refers to.
const inspectionCatchUp = surveyTimeout / 2

// inspector implements inspection.Node.
type inspector struct{ *Node }

// Inspection is for coordd's own listeners, which use it to report lock holders and resources.
func (n *Node) Inspection() inspection.Node { return inspector{n} }

func (n *Node) newRecorder() *inspection.Recorder {
	n.machine.EnableTrace()
	recorder := &inspection.Recorder{
		GrantTimes: func() inspection.GrantTimes { return n.metrics.Locks.GrantTimes() },
		Measure:    n.measureResources,
		OnRefusal:  func(name string) { n.metrics.Locks.AddRefusal(name) },
	}
	recorder.Holds.Origins = &recorder.Origins
	return recorder
}

// Recorder implements inspection.Node.
func (n inspector) Recorder() *inspection.Recorder { return n.recorder }

// ClientSessions implements inspection.Node.
func (n inspector) ClientSessions() int { return n.machine.ClientSessions() }

// Scan implements inspection.Node. It reads this node's own state, so that a console that is open
// at a follower costs the leader only one small read.
func (n inspector) Scan(
	ctx context.Context, pattern string, yield func(*fsm.NameSummary),
) (inspection.Moment, error) {
	if err := n.refusal(); err != nil {
		return inspection.Moment{}, err
	}
	probe := request.New(request.Reads, n.OpenLane(), command.SessionList{Count: 1, Nodes: true})
	replies, err := n.reads.Do(ctx, probe)
	if err != nil {
		return inspection.Moment{}, err
	}
	text, _ := replies[0].Lookup("position")
	clock, _ := replies[0].Lookup("now_ms")
	position, err := command.ParsePosition(string(text.Text))
	if err != nil || !n.awaitIndex(ctx, position.Index, n.config.queueTimeout()) {
		return inspection.Moment{}, n.loadingUnlessReady(errBehind)
	}
	index, now := n.machine.SummarizeNames(pattern, yield)
	return inspection.Moment{Index: index, Now: max(now, command.Instant(clock.Integer))}, nil
}

func (n *Node) awaitIndex(ctx context.Context, index uint64, timeout time.Duration) bool {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	defer context.AfterFunc(n.running, cancel)()
	return n.progress.WaitIndex(ctx, index) == nil
}

// Gather implements inspection.Node.
func (n inspector) Gather(ctx context.Context, query *inspection.Query) []inspection.Report {
	status := n.Status()
	if len(status.Members) == 0 {
		status.Members = []transport.Member{status.Own().Member}
	}
	encoded, _ := json.Marshal(query) // it has only plain values
	frame := append([]byte{byte(classInspection)}, encoded...)
	ask := func(ctx context.Context, to peer.Target) (report inspection.Report, _ error) {
		if string(to.NodeID) == status.NodeID {
			return n.inspect(ctx, query), nil
		}
		// A report can be large, and must not delay forwarded commands.
		answer, err := n.port.ForwardApart(ctx, to, frame, nil)
		if err == nil {
			err = json.Unmarshal(answer, &report)
		}
		return report, err
	}
	reports := make([]inspection.Report, len(status.Members))
	for reply := range peers.Ask(ctx, surveyTimeout, targetsOf(status.Members), ask) {
		if reply.Err != nil {
			reply.Value = inspection.Report{Missing: true}
		}
		reply.Value.NodeID = string(reply.From.NodeID)
		reports[reply.Index] = reply.Value
	}
	return reports
}

// inspect answers a query. A node that lags answers with what it has.
func (n *Node) inspect(ctx context.Context, query *inspection.Query) inspection.Report {
	n.awaitIndex(ctx, query.Read.Index, inspectionCatchUp)
	return n.recorder.Answer(query)
}

// serveInspection answers another member without blocking its connection.
func (n *Node) serveInspection(payload []byte, respond func(answer []byte)) {
	var query inspection.Query
	if json.Unmarshal(payload, &query) != nil {
		respond(nil)
		return
	}
	go func() {
		answer, _ := json.Marshal(n.inspect(n.running, &query)) // nil counts as no answer
		respond(answer)
	}()
}

func (n *Node) measureResources() inspection.Resources {
	memory := n.StateMemory()
	samples := []runtimemetrics.Sample{
		{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"},
	}
	runtimemetrics.Read(samples)
	free, total := datadir.Space(n.config.DataDir)
	return inspection.Resources{
		StateMemory: memory.Used, MaxStateMemory: memory.Limit, DiskFree: free, DiskTotal: total,
		ProcessMemory: int64(samples[0].Value.Uint64() - samples[1].Value.Uint64()),
	}
}

// recordHistory samples the node's counters until ctx ends. It starts when the node has caught up,
// because replaying the log would look like a burst of requests.
func (n *Node) recordHistory(ctx context.Context) {
	const interval = inspection.SampleInterval
	for {
		now := time.Now()
		totals := n.activity.Total()
		commit, write := n.metrics.Latencies()
		n.recorder.History.Add(now, inspection.Counts{
			Commands: int64(totals.Commands), Grants: int64(totals.Grants),
			Queued: int64(totals.Queued), Losses: int64(totals.Losses),
			Conflicts: n.recorder.Conflicts.Total(), Commit: commit, Sync: write,
		}, n.StateMemory().Used)
		for id, member := range n.gossiped() {
			member.NodeID = id
			n.locations.remember(&member)
		}
		// All nodes sample at the same multiples of the interval, so that their series line up.
		select {
		case <-time.After(now.Add(interval * 3 / 2).Truncate(interval).Sub(now)):
		case <-ctx.Done():
			return
		}
	}
}
