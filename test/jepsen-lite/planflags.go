package main

import (
	"flag"
	"strings"

	"github.com/coordd/coordd/test/jepsen-lite/commandline"
	"github.com/coordd/coordd/test/jepsen-lite/run"
)

// repeated is a flag that may be given several times.
type repeated struct{ texts *[]string }

func (r repeated) String() string {
	if r.texts == nil {
		return ""
	}
	return strings.Join(*r.texts, "; ")
}

func (r repeated) Set(text string) error {
	*r.texts = append(*r.texts, text)
	return nil
}

// planFlags defines the flags that configure a plan.
func planFlags(set *flag.FlagSet, plan *run.Plan) {
	set.Var(commandline.Words{List: &plan.Workloads}, "workload",
		"comma-separated list of workloads, or all")
	set.Var(commandline.Words{List: &plan.Nemeses}, "nemesis", "comma-separated list of faults")
	set.IntVar(&plan.Nodes, "nodes", plan.Nodes, "number of nodes")
	set.BoolVar(&plan.Secure, "secure", plan.Secure,
		"start the nodes from the files of coordd init, with TLS and users")
	set.IntVar(&plan.Clients, "clients", plan.Clients, "number of client processes")
	set.IntVar(&plan.Holders, "holders", plan.Holders,
		"number of further clients with default settings, which must not lose or leak a lock")
	set.StringVar(&plan.Release, "release", plan.Release,
		"build the nodes and the clients of --holders from this release (0.5 or later), or from last")
	set.IntVar(&plan.Fleet.Connections, "fleet", plan.Fleet.Connections,
		"number of further TLS connections, which must be back soon after each fault")
	set.IntVar(&plan.Fleet.Waiters, "fleet-waiters", plan.Fleet.Waiters,
		"how many connections of --fleet wait for a lock")
	set.DurationVar(&plan.Duration, "duration", plan.Duration,
		"how long faults are injected; each nemesis runs at least once")
	set.Uint64Var(&plan.Seed, "seed", plan.Seed, "seed for victims and times; it fixes "+
		"the plan of the run, not the interleaving of its processes")
	set.DurationVar(&plan.TTL, "ttl", plan.TTL, "time to live of sessions and leases")
	set.IntVar(&plan.Pool.Partitions, "partitions", plan.Pool.Partitions,
		"number of partitions of the pool workload; 0 means 64")
	set.DurationVar(&plan.Pool.EarlyEnd, "early-end", plan.Pool.EarlyEnd, "let the sessions of the "+
		"pool workload end after this long without a renewal, if gossip has lost their workers too")
	set.BoolVar(&plan.Pool.Warmup, "warmup", plan.Pool.Warmup,
		"give the pool workload warm hand-overs")
	set.BoolVar(&plan.Pool.BalanceLoad, "balance-load", plan.Pool.BalanceLoad,
		"let the pool workload report skewed load and balance by it")
	set.BoolVar(&plan.Pool.Commands, "command-workers", plan.Pool.Commands, "add workers under "+
		"\"coordd pool work\" to the pool workload, and kill and pause their processes")
	set.BoolVar(&plan.Pool.BadWorkers, "bad-workers", plan.Pool.BadWorkers, "add an unhealthy "+
		"and a crashing worker, a parked partition and late copies of POOL.SYNC to the pool workload")
	set.StringVar(&plan.LogStore, "log-store", plan.LogStore, "bolt or wal")
	set.IntVar(&plan.SnapshotEntries, "snapshot-entries", plan.SnapshotEntries,
		"number of log entries between snapshots")
	set.BoolVar(&plan.Compact, "compact", plan.Compact, "let all nodes but the first discard "+
		"entries covered by a snapshot, and begin with a node that must install one")
	set.DurationVar(&plan.Hold, "hold", plan.Hold, "duration of each fault")
	set.DurationVar(&plan.Calm, "calm", plan.Calm, "pause between faults")
	set.DurationVar(&plan.HandoverTimeout, "handover-timeout", plan.HandoverTimeout,
		"the nodes' setting of that name, for the nemeses voters-*")
	set.BoolVar(&plan.Failpoints, "failpoints", plan.Failpoints, "build coordd with the tag "+
		"failpoints, for the nemeses clock-*, crash-* and *-suspend")
	set.StringVar(&plan.OldBinary, "old-coordd", plan.OldBinary,
		"a coordd program of an earlier release, which careless-operator tries to add")
	set.StringVar(&plan.Mutant, "mutant", plan.Mutant, "plant a bug; see jepsen-lite list")
	set.StringVar(&plan.Network, "network", plan.Network, "proxies, on any system; or namespaces, "+
		"one for each node and client process with a firewall between them, as root on Linux")
	set.BoolVar(&plan.StopEarly, "stop-early", plan.StopEarly,
		"stop at the first violation detected during the run")
	outsideFlags(set, plan)
}

// outsideFlags defines the flags for an external cluster.
func outsideFlags(set *flag.FlagSet, plan *run.Plan) {
	set.Var(commandline.Words{List: &plan.Endpoints}, "endpoints",
		"comma-separated Redis addresses (host:port) of an external cluster; "+
			"only clients run, and no log is read")
	set.Var(commandline.Words{List: &plan.HTTPEndpoints}, "http-endpoints",
		"their HTTP addresses, for the http workload, if the advertised ones are unreachable")
	set.StringVar(&plan.User, "user", "",
		"user of that cluster; the password is read from COORDD_PASSWORD")
	set.BoolVar(&plan.TLS.Use, "tls", false,
		"use TLS for that cluster, trusting the system roots")
	set.StringVar(&plan.TLS.Authority, "tls-ca", "",
		"file with the certificates of the authorities to trust (PEM); implies --tls")
	set.StringVar(&plan.TLS.Certificate, "tls-cert", "",
		"file with a client's certificate, where the cluster asks for one; implies --tls")
	set.StringVar(&plan.TLS.Key, "tls-key", "", "file with the key of that certificate")
	set.Var(repeated{&plan.NemesisCommands}, "nemesis-command",
		"command that injects faults into that cluster: "+
			"called with \"start N\" and, after --hold, \"stop N\", for the faults N = 1, 2, …; "+
			"it may be given several times")
}

// localOnlyFlags apply only to nodes that the harness starts.
var localOnlyFlags = map[string]bool{
	"nodes": true, "log-store": true, "snapshot-entries": true, "compact": true,
	"failpoints": true, "coordd": true, "old-coordd": true, "holders": true, "secure": true,
}

// adaptToExternal adjusts a plan for an external cluster, and returns the given flags that do not
// apply to one.
func adaptToExternal(set *flag.FlagSet, plan *run.Plan) (ignored []string) {
	if len(plan.Endpoints) == 0 {
		return nil
	}
	named := false
	set.Visit(func(one *flag.Flag) {
		named = named || one.Name == "nemesis"
		if localOnlyFlags[one.Name] {
			ignored = append(ignored, "--"+one.Name)
		}
	})
	if !named {
		plan.Nemeses = nil
	}
	return ignored
}
