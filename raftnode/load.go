package raftnode

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/coordd/coordd/raftnode/internal/cpuwait"
	"github.com/coordd/coordd/transport"
)

// leaderLoadLife is how long the leader's answer about its load counts if no newer one arrives. An
// overloaded leader can take seconds to answer.
const leaderLoadLife = 5 * time.Second

// The bits of the leader's answer, which is empty if none is set.
const (
	loadShortOfCPU byte = 1 << iota
	loadBacklogged
)

// load is what a node knows about its own CPU and about the load of its leader.
type load struct {
	cpu    cpuwait.Probe
	asking atomic.Bool
	leader atomic.Pointer[leaderLoad] // nil if the last answer was empty
}

type leaderLoad struct {
	bits     byte
	received time.Time
}

// Load implements transport.Node.
func (n *Node) Load() transport.Load {
	route, _ := n.leadership.route()
	bits := n.measureLoad()
	if route.known() && route.term == nil {
		if !n.load.asking.Swap(true) {
			go n.askLeaderLoad(route)
		}
		if said := n.load.leader.Load(); said != nil && time.Since(said.received) < leaderLoadLife {
			bits |= said.bits
		}
	}
	return transport.Load{
		Applied:    n.metrics.Commands.Load(),
		ShortOfCPU: bits&loadShortOfCPU != 0,
		Backlogged: bits&loadBacklogged != 0,
	}
}

// measureLoad returns the bits that describe this node alone.
func (n *Node) measureLoad() (bits byte) {
	if n.config.DedicatedProcess && n.load.cpu.Short(n.running) {
		bits |= loadShortOfCPU
	}
	if route, _ := n.leadership.route(); route.term != nil && route.term.Backlogged() {
		bits |= loadBacklogged
	}
	return bits
}

func (n *Node) askLeaderLoad(to route) {
	defer n.load.asking.Store(false)
	ctx, cancel := context.WithTimeout(n.running, surveyTimeout)
	defer cancel()
	switch answer, err := n.ask(ctx, to.leader, classLoad, nil); {
	case err != nil:
	case len(answer) > 0:
		n.load.leader.Store(&leaderLoad{bits: answer[0], received: time.Now()})
	default:
		n.load.leader.Store(nil)
	}
}

// encodeLoad returns the answer to classLoad.
func (n *Node) encodeLoad() []byte {
	if bits := n.measureLoad(); bits != 0 {
		return []byte{bits}
	}
	return nil
}
