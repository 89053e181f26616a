package raftnode

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/coordd/coordd/raftnode/internal/cpuwait"
	"github.com/coordd/coordd/transport"
)

// leaderLoadLife is how long the leader's answer about its CPU counts if no newer one arrives. An
// overloaded leader can take seconds to answer.
const leaderLoadLife = 5 * time.Second

// load is what a node knows about its own CPU and that of its leader.
type load struct {
	cpu         cpuwait.Probe
	asking      atomic.Bool
	leaderShort atomic.Pointer[time.Time] // when the leader said so; nil if it did not
}

// Load implements transport.LoadReporter.
func (n *Node) Load() transport.Load {
	route, _ := n.leadership.route()
	short := n.load.cpu.Short(n.running)
	if route.known() && route.term == nil {
		if !n.load.asking.Swap(true) {
			go n.askLeaderLoad(route)
		}
		said := n.load.leaderShort.Load()
		short = short || said != nil && time.Since(*said) < leaderLoadLife
	}
	return transport.Load{Applied: n.metrics.Commands.Load(), ShortOfCPU: short}
}

func (n *Node) askLeaderLoad(to route) {
	defer n.load.asking.Store(false)
	ctx, cancel := context.WithTimeout(n.running, surveyTimeout)
	defer cancel()
	switch answer, err := n.ask(ctx, to.leader, classShortOfCPU, nil); {
	case err != nil:
	case len(answer) > 0:
		n.load.leaderShort.Store(new(time.Now()))
	default:
		n.load.leaderShort.Store(nil)
	}
}

// shortOfCPUAnswer is empty unless this node is short of CPU, like that of an older build.
func (n *Node) shortOfCPUAnswer() []byte {
	if n.load.cpu.Short(n.running) {
		return []byte{1}
	}
	return nil
}
