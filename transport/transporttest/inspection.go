package transporttest

import (
	"context"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/inspection"
)

// Inspection implements transport.Node.
func (n *Node) Inspection() inspection.Node { return inspector{n} }

type inspector struct{ *Node }

// newRecorder returns a recorder that knows grant times only from its own records.
func (n *Node) newRecorder() *inspection.Recorder {
	n.machine.EnableTrace()
	recorder := &inspection.Recorder{
		GrantTimes: func() inspection.GrantTimes {
			return func(command.Token) (command.Instant, bool) { return 0, false }
		},
		Measure: func() inspection.Resources {
			return inspection.Resources{StateMemory: n.machine.Memory().Used}
		},
	}
	recorder.Holds.Origins = &recorder.Origins
	return recorder
}

// Recorder implements inspection.Node.
func (n inspector) Recorder() *inspection.Recorder { return n.recorder }

// ClientSessions implements inspection.Node.
func (n inspector) ClientSessions() int { return n.machine.ClientSessions() }

// Scan implements inspection.Node.
func (n inspector) Scan(
	_ context.Context, pattern string, yield func(*fsm.NameSummary),
) (inspection.Moment, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.expire()
	index, _ := n.machine.SummarizeNames(pattern, yield)
	return inspection.Moment{Index: index, Now: n.now()}, nil
}

// Gather implements inspection.Node. The other members never respond.
func (n inspector) Gather(_ context.Context, query *inspection.Query) []inspection.Report {
	var reports []inspection.Report
	for _, member := range n.Status().Members {
		report := inspection.Report{Missing: true}
		if member.Self {
			report = n.recorder.Answer(query)
		}
		report.NodeID = member.NodeID
		reports = append(reports, report)
	}
	return reports
}
