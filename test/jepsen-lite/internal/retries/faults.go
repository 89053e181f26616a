package retries

import (
	"context"
	"maps"
	"slices"
	"syscall"
	"time"

	"github.com/coordd/coordd/test/jepsen-lite/cluster"
	"github.com/coordd/coordd/test/jepsen-lite/network"
)

// fault is what happens to one node in a round.
type fault struct {
	leader bool // the node is the leader, and otherwise a follower
	pause  bool // SIGSTOP
	cut    bool // its links to the other nodes deliver nothing until they heal
	stop   bool // SIGTERM, which a paused node handles when it resumes
}

var faults = map[string]fault{
	"pause-follower":      {pause: true},
	"pause-leader":        {pause: true, leader: true},
	"cut-follower":        {cut: true},
	"cut-leader":          {cut: true, leader: true},
	"stop-follower":       {stop: true},
	"stop-leader":         {stop: true, leader: true},
	"pause-stop-follower": {pause: true, stop: true},
	"pause-stop-leader":   {pause: true, stop: true, leader: true},
	"cut-stop-follower":   {cut: true, stop: true},
	"cut-stop-leader":     {cut: true, stop: true, leader: true},
}

// Faults returns the names of the faults in alphabetical order.
func Faults() []string { return slices.Sorted(maps.Keys(faults)) }

// silenceNode pauses the faulty node or cuts its links, if the fault includes that.
func (r *round) silenceNode(ctx context.Context) error {
	if r.fault.cut {
		for _, other := range r.healthy {
			for _, plane := range []network.Plane{network.Peer, network.Gossip} {
				r.nodes.Net.Set(r.faulty.Name, other.Name, plane, network.Fault{Cut: network.Drop})
				r.nodes.Net.Set(other.Name, r.faulty.Name, plane, network.Fault{Cut: network.Drop})
			}
		}
	}
	if !r.fault.pause {
		return nil
	}
	if err := r.faulty.Stop(); err != nil {
		return err
	}
	// On a busy machine, the node's threads run for some time after the signal.
	return cluster.Pause(ctx, 100*time.Millisecond)
}

// stopNode begins the planned stop, if the fault includes one.
func (r *round) stopNode(ctx context.Context) error {
	if !r.fault.stop {
		return nil
	}
	// The stop of a healthy node races with the requests. A node without links reads them first.
	delay := drawDuration(r.random, 0, 20*time.Millisecond)
	if r.fault.cut {
		delay += 500 * time.Millisecond
	}
	if err := cluster.Pause(ctx, delay); err != nil {
		return err
	}
	return syscall.Kill(r.faulty.PID(), syscall.SIGTERM)
}

// healFault returns when all nodes are ready again.
func (r *round) healFault(ctx context.Context) error {
	r.nodes.Net.Heal()
	r.faulty.Continue()
	if r.fault.stop {
		if err := r.faulty.WaitExit(ctx); err != nil {
			return err
		}
		if err := r.faulty.Start(); err != nil {
			return err
		}
	}
	return r.nodes.WaitReady(ctx, r.nodes.Nodes()...)
}
