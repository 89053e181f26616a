package suite

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/coordd/coordd/test/jepsen-lite/fleet"
	"github.com/coordd/coordd/test/jepsen-lite/internal/holders"
	"github.com/coordd/coordd/test/jepsen-lite/nemesis"
	"github.com/coordd/coordd/test/jepsen-lite/network"
	"github.com/coordd/coordd/test/jepsen-lite/run"
	"github.com/coordd/coordd/test/jepsen-lite/workload"
)

// Suite is a list of runs.
type Suite struct {
	Name  string
	About string
	Runs  []Run
}

// Run is one of them, under a name that says what it is.
type Run struct {
	Name string
	Plan run.Plan
}

// All are the suites.
func All() []Suite {
	return []Suite{
		{"pr", "every kind of fault once, on three and five nodes, about 30 s each", pr()},
		{
			"partial",
			"partial failures that outlast a 30 s lock, on three and five nodes; ten minutes",
			partial(),
		},
		{
			"availability",
			"faults of every strength at the leader, a follower and all nodes; 15 minutes per build",
			availability(),
		},
		{"voters", "instances with the setting voters come and go under faults; 20 minutes", voters()},
		{"jobs", "scheduled jobs under faults and full quotas; three minutes", jobs()},
	}
}

// Find finds a suite.
func Find(name string) (Suite, error) {
	var names []string
	for _, one := range All() {
		if one.Name == name {
			return one, nil
		}
		names = append(names, one.Name)
	}
	return Suite{}, fmt.Errorf("there is no suite %q; the suites are %s", name, strings.Join(names, ", "))
}

// plan is one with all workloads, on the cluster that coordd init creates.
func plan(nodes int, duration time.Duration, seed uint64, nemeses ...string) run.Plan {
	p := run.Default()
	p.Secure = true
	p.Workloads, p.Nemeses, p.Nodes, p.Duration, p.Seed = workload.Names(), nemeses, nodes, duration, seed
	return p
}

// prHold is for how long a fault stays: several election timeouts, and longer than the TTL. prCalm is for how long it is quiet in between, beside the time until all is whole again.
const (
	prHold = 2500 * time.Millisecond
	prCalm = 500 * time.Millisecond
)

// pr names the nemeses of each run; a run is over when each has worked once.
func pr() []Run {
	bolt := func(p *run.Plan) { p.LogStore = "bolt" }
	failpoints := func(p *run.Plan) { p.Failpoints = true }
	namespaces := func(p *run.Plan) { p.Network = network.Namespaces }
	compact := func(p *run.Plan) { p.Compact, p.SnapshotEntries = true, 200 }
	rows := []struct {
		nodes   int
		nemeses string
		change  func(*run.Plan)
	}{
		{3, "isolate-leader,isolate-one,client-leader", nil},
		{5, "isolate-leader,halves,pause-client,raft-only,gossip-only", bolt},
		{3, "one-way-out,one-way-in,client-lag", nil},
		{3, "kill-leader,kill-one,kill-client,kill-client-and-leader", nil},
		{5, "kill-all,power-loss-majority", nil},
		{5, "kill-leader,pause-leader,pause-stale-ack,majorities-ring", nil},
		{3, "pause-leader,pause-one,pause-late-read", nil},
		{3, "pause-all,pause-holder,pause-stale-ack,bridge", nil},
		{3, "flapping,resets,delay,disorder,loss", nil},
		{3, "raise-tokens,transfer,membership,wipe,careless-operator,change-users", nil},
		{3, "forget,move-one,move-all,renew-passwords,renew-certificates", bolt},
		{3, "raise-tokens,kill-one,isolate-one,narrow,kill-leader", compact},
		{3, "disk-full,disk-full-majority,disk-slow", nil},
		{3, "disk-stuck,disk-hiccup,disk-error,power-loss,power-loss-all", nil},
		{3, "clock-wall,clock-strobe,clock-rate,crash-point,crash-mid-apply", failpoints},
		{3, "bit-flip,torn-tail,damage-files,rogue-raft,rogue-gossip", nil},
		{5, "random", nil},
		{3, "one-way-out,loss,delay", namespaces},
		{3, "client-clock-rate,client-clock-step,client-clock-strobe,node-suspend", failpoints},
		{5, "client-clock-slow,client-suspend,machine-suspend", failpoints},
		{5, "power-loss-majority,kill-all", bolt},
		{5, "no-outbound,no-inbound,large-packets,disk-slow-follower,disk-slow-all", nil},
		{3, "isolate-one", lasting},
		{3, "isolate-all,disk-stuck-all,workers-leader,cpu-short", WithFleet},
		{3, "any-disk,any-delay,any-cpu,any-pause,any-kill,any-cut,slow-balancer", nil},
		{3, "isolate-leader", beyondSessionTTL},
	}
	var runs []Run
	for i, row := range rows {
		p := plan(row.nodes, time.Second, uint64(i+1), strings.Split(row.nemeses, ",")...)
		p.Hold, p.Calm = prHold, prCalm
		if row.change != nil {
			row.change(&p)
		}
		runs = append(runs, Run{fmt.Sprintf("%02d %d nodes %s %s", i+1, row.nodes, row.nemeses, kind(p)), p})
	}
	return runs
}

// lasting makes faults long enough for the availability checker. Fewer workloads keep the history
// small.
func lasting(p *run.Plan) {
	p.Hold, p.Workloads = run.AvailabilityHold, []string{"lock", "waiters", "redis", "queues"}
}

// longHold outlasts the TTL of a default session. A holder survives prHold without any renewal.
const longHold = holders.TTL + 2*time.Second

// beyondSessionTTL makes faults long enough to cost the default holders their locks. The one
// workload judges the locks of dead holders, and needs little CPU.
func beyondSessionTTL(p *run.Plan) {
	p.Workloads, p.Clients, p.Holders, p.SnapshotEntries = []string{"expiry"}, 1, 12, 8192
	p.Hold, p.Calm = longHold, 2*time.Second
}

// WithFleet adds a fleet to a plan, and makes faults long enough for nodes to become unready. It
// has few workloads, because the fleet's handshakes need the CPU.
func WithFleet(p *run.Plan) {
	p.Fleet = fleet.Plan{Connections: 3000, Waiters: 1000}
	p.Workloads, p.Hold, p.SnapshotEntries = []string{"lock", "pool"}, 4500*time.Millisecond, 1000
	p.Clients, p.TTL, p.Pool.EarlyEnd = 2, 4*time.Second, time.Second
}

// partial runs the partial failures on three nodes with proxies, and on five in namespaces.
func partial() (runs []Run) {
	for _, nodes := range []int{3, 5} {
		for _, nemeses := range []string{
			"no-outbound,no-inbound,large-packets", "isolate-one,disk-slow-follower,disk-slow-all",
		} {
			p := plan(nodes, time.Second, uint64(len(runs)+1), strings.Split(nemeses, ",")...)
			if lasting(&p); nodes == 5 {
				p.Network = network.Namespaces
			}
			runs = append(runs, Run{fmt.Sprintf("%d nodes %s %s", nodes, nemeses, kind(p)), p})
		}
	}
	return runs
}

// availability has one run for each nemesis that draws its target and strength.
func availability() (runs []Run) {
	for _, one := range nemesis.All() {
		if one.Draws > 0 {
			p := plan(3, time.Second, uint64(len(runs)+1), slices.Repeat([]string{one.Name}, one.Draws)...)
			beyondSessionTTL(&p)
			runs = append(runs, Run{one.Name, p})
		}
	}
	return runs
}

// kind tells what is special about a plan.
func kind(p run.Plan) string {
	words := []string{p.LogStore}
	if p.InNamespaces() {
		words = append(words, p.Network)
	}
	if p.Compact {
		words = append(words, "compact")
	}
	if p.Fleet.Used() {
		words = append(words, "fleet")
	}
	if p.Hold == longHold {
		words = append(words, "beyond-ttl")
	}
	if p.Failpoints {
		words = append(words, "failpoints")
	}
	return strings.Join(words, " ")
}
