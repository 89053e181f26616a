package main

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/coordd/coordd/bench/internal/peak"
	"github.com/coordd/coordd/internal/testkit"
	"github.com/coordd/coordd/internal/testkit/process"
)

// situation is what else happens during a peak. Most of them slow a cluster down without
// overloading it, so that a limit on acquires can only do harm.
type situation struct {
	load         peak.Load
	bottleneck   bottleneck
	disks, links bool // the nodes get emulated disks, or are reached through relays
	follower     bool // the clients use a follower, and only the leader is short of CPU
	clientQuota  bool // the load generator has one and a half times the quota of a server
	// disturb runs from the beginning of the peak. Its context ends with the peak.
	disturb func(context.Context, *peakRun) error
}

// bottleneck is what limits a cluster's rate for a whole run. The zero value is a CPU quota, and
// the servers have none with any other value.
type bottleneck struct {
	write     time.Duration // of the emulated disks
	roundTrip time.Duration // between nodes
	names     int           // of each job's MultiLock
}

func (b bottleneck) isQuota() bool { return b == bottleneck{} }

// loopCallers returns how many callers measure the base rate. A slow log needs enough of them to
// fill its entries.
func (b bottleneck) loopCallers() int {
	if b.write+b.roundTrip > 0 {
		return 2048
	}
	return 256
}

var situations = map[string]situation{
	"":              {},
	"try":           {load: peak.Load{Try: true}},
	"short-session": {load: peak.Load{ShortSession: true}},
	"batch":         {load: peak.Load{Batch: 800, ShortSession: true}},
	"redis":         {load: peak.Load{Redis: 300}},
	"impatient":     {load: peak.Load{Impatient: true}},
	"bursts":        {load: peak.Load{Burst: 500}},
	"follower":      {follower: true},
	"client-quota":  {clientQuota: true},
	"neighbors":     {disturb: takeCPU},
	"slow-link":     {links: true, disturb: slowLinks},
	"pauses":        {links: true, disturb: pauseClients},
	"stalls":        {disturb: stallFollowers},
	"slow-disks":    {disks: true, disturb: slowDisks},
	"failover":      {disturb: killLeader},
	"disk-20ms":     {bottleneck: bottleneck{write: 20 * time.Millisecond}},
	"disk-50ms":     {bottleneck: bottleneck{write: 50 * time.Millisecond}},
	"disk-100ms":    {bottleneck: bottleneck{write: 100 * time.Millisecond}},
	"distant":       {bottleneck: bottleneck{roundTrip: 100 * time.Millisecond}},
	"multi-lock":    {bottleneck: bottleneck{names: 100}},
}

// slowLinks raises the delay gradually. A request then takes up to twice that, or 0.9 s.
func slowLinks(ctx context.Context, r *peakRun) error {
	const steps, step = 30, 15 * time.Millisecond
	var delay atomic.Int64
	for _, link := range r.links {
		link.Intercept(func([]byte) { time.Sleep(time.Duration(delay.Load())) })
	}
	for i := 0; i < steps && testkit.Sleep(ctx, 100*time.Millisecond) == nil; i++ {
		delay.Add(int64(step))
	}
	return nil
}

// pauseClients stops a distant client process for one of every three seconds.
func pauseClients(ctx context.Context, r *peakRun) error {
	for _, link := range r.links {
		link.Intercept(func([]byte) { time.Sleep(50 * time.Millisecond) })
	}
	return alternate(ctx, 2*time.Second, time.Second, r.generator)
}

func stallFollowers(ctx context.Context, r *peakRun) error {
	return alternate(ctx, 50*time.Millisecond, 350*time.Millisecond,
		r.nodes[1].Process, r.nodes[2].Process)
}

// takeCPU stops each node for random times, as busy neighbors on its host would.
func takeCPU(ctx context.Context, r *peakRun) error {
	var nodes errgroup.Group
	for _, node := range r.nodes {
		nodes.Go(func() (err error) {
			for err == nil && testkit.Sleep(ctx, 15*time.Millisecond) == nil {
				err = node.Process.Suspend()
				time.Sleep(rand.N(200 * time.Millisecond))
				err = errors.Join(err, node.Process.Resume())
			}
			return err
		})
	}
	return nodes.Wait()
}

func slowDisks(ctx context.Context, r *peakRun) error {
	if err := r.delayWrites(throttledWrite); err != nil {
		return err
	}
	<-ctx.Done()
	return r.delayWrites(0)
}

func killLeader(ctx context.Context, r *peakRun) error {
	if testkit.Sleep(ctx, 3*time.Second) == nil {
		r.nodes[0].Kill()
	}
	return nil
}

// alternate lets processes run and suspends them in turn, until the context ends.
func alternate(
	ctx context.Context, running, suspended time.Duration, processes ...*process.Process,
) (err error) {
	for err == nil && testkit.Sleep(ctx, running) == nil {
		for _, p := range processes {
			err = errors.Join(err, p.Suspend())
		}
		time.Sleep(suspended)
		for _, p := range processes {
			err = errors.Join(err, p.Resume())
		}
	}
	return err
}
