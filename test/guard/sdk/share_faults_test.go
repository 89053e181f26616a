package sdk

import (
	"context"
	"flag"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/coordd/coordd/internal/testkit/process"
	"github.com/coordd/coordd/test/jepsen-lite/access"
	"github.com/coordd/coordd/test/jepsen-lite/clients"
	"github.com/coordd/coordd/test/jepsen-lite/cluster"
	"github.com/coordd/coordd/test/jepsen-lite/nemesis"
	"github.com/coordd/coordd/test/jepsen-lite/network"
)

var poolFaultsFlag = flag.Bool("pool-faults", false, "run TestLanguagesShareAPoolUnderFaults")

// clusterFaults are the harness's nemeses that need none of its own clients.
var clusterFaults = []string{
	"kill-leader", "kill-all", "pause-leader", "pause-all", "isolate-leader", "halves",
	"one-way-out", "flapping", "resets", "delay",
}

// language is the program of one worker, and its current process.
type language struct {
	name    string
	program sample
	env     []string
	current *sharer
}

func TestLanguagesShareAPoolUnderFaults(t *testing.T) {
	if !*poolFaultsFlag {
		t.Skip("runs with -pool-faults")
	}
	d, binary, group, dir := prepare(t)
	goSharer := filepath.Join(dir, "share")
	run(t, ".", "go", "build", "-o", goSharer, "./testdata/share/go")
	languages := []*language{
		{name: "go", program: sample{d, dir, []string{goSharer}}},
		{name: "python", program: d.pythonSharer(t, installPython(t, globOne(t, d.dist, "*.whl")))},
		{name: "node", program: d.nodeSharer(t, installNode(t, d.dist))},
		{name: "java", program: d.javaSharer(t, installJava(t, d.dist))},
	}
	env := startHarness(t, binary, group, dir)
	p := &sharedPool{deployment: d, name: "shared"}
	for _, l := range languages {
		l.env = workerEnv(t, env, l.name)
		l.current = p.join(t, l.program, l.name, l.env...)
	}
	heal := func() {
		t.Helper()
		ctx, cancel := context.WithTimeout(t.Context(), sampleTimeout)
		defer cancel()
		check(t, env.Heal(ctx))
		p.awaitProgress(t)
	}

	for _, name := range clusterFaults {
		for _, l := range languages {
			l.current.awaitPartition(t)
		}
		t.Log(name)
		fault, err := nemesis.Find(name)
		check(t, err)
		check(t, fault.Inject(t.Context(), env))
		heal()
	}
	for _, fault := range []string{"restart", "cut off", "pause", "kill"} {
		for _, l := range languages {
			l.current.awaitPartition(t)
			t.Log(fault, l.name)
			p.harm(t, env, l, fault)
			heal()
		}
	}

	refused := 0
	for _, w := range p.workers {
		if w.killedAt.IsZero() && w.Running() {
			w.awaitPartition(t)
		}
		refused += strings.Count(w.output(), "is stale")
	}
	for _, l := range languages {
		l.current.terminate(t)
	}
	if overlaps := p.judge(t); overlaps == 0 || refused == 0 {
		t.Errorf("the pauses had no effect: %d overlaps, %d stale writes", overlaps, refused)
	}
	t.Logf("%d messages about stale writes; the network's effects: %v", refused, env.Net.Effects())
}

// harm injects a fault into a worker, and returns when others have taken over its partitions.
func (p *sharedPool) harm(t *testing.T, env *nemesis.Env, l *language, fault string) {
	w := l.current
	switch fault {
	case "restart":
		w.terminate(t)
		l.current = p.join(t, l.program, l.name, l.env...)
	case "cut off":
		for _, node := range env.Cluster.Nodes() {
			env.Net.Set(l.name, node.Name, network.Client, network.Fault{Cut: network.Drop})
		}
		// The worker still reaches the database, so only its deadline can stop it.
		time.Sleep(2 * env.TTL)
		p.awaitProgress(t)
	case "pause":
		w.pauses = append(w.pauses, time.Now())
		check(t, w.Suspend())
		p.awaitProgress(t)
		check(t, w.Resume())
	case "kill":
		w.Kill()
		w.killedAt = time.Now()
		l.current = p.join(t, l.program, l.name, l.env...)
	}
}

// startHarness starts three nodes with TLS and users, behind the harness's proxies.
func startHarness(t *testing.T, binary string, group *process.Group, dir string) *nemesis.Env {
	seed := rand.Uint64()
	t.Log("seed", seed)
	net := network.New(seed)
	t.Cleanup(net.Close)
	files, err := access.New(t.Context(), access.Config{
		Binary: binary, Folder: filepath.Join(dir, "init"), Cluster: nemesis.ClusterName,
		Nodes: cluster.Names(3), Host: net.Host(),
	})
	check(t, err)
	nodes, err := cluster.New(cluster.Config{
		Binary: binary, DataDir: filepath.Join(dir, "data"), LogDir: dir, Nodes: 3, Access: files,
		Ended: func(node string, how error) { t.Errorf("%s has ended: %v", node, how) },
	}, group, net)
	check(t, err)
	t.Cleanup(func() {
		for _, node := range nodes.Nodes() {
			node.Kill()
		}
	})
	check(t, nodes.Start())
	ctx, cancel := context.WithTimeout(t.Context(), sampleTimeout)
	defer cancel()
	check(t, nodes.WaitReady(ctx, nodes.Nodes()...))
	return &nemesis.Env{
		Host: nemesis.Host{Senders: network.CanTellSenders}, Cluster: nodes, Net: net, Access: files,
		Clients: &clients.Fleet{}, Random: rand.New(rand.NewPCG(seed, 0)), Printf: t.Logf,
		TTL: 8 * time.Second, Hold: 5 * time.Second, // the TTL is that of the programs
	}
}

// workerEnv gives a worker links of its own to the nodes.
func workerEnv(t *testing.T, env *nemesis.Env, place string) []string {
	var endpoints []string
	for _, node := range env.Cluster.Nodes() {
		address, err := env.Net.Reach(place, node.Name, node.RedisAddr)
		check(t, err)
		endpoints = append(endpoints, address)
	}
	user, password := env.Access.ClientLogin()
	return []string{
		"COORDD_ENDPOINTS=" + strings.Join(endpoints, ","), "COORDD_USER=" + user,
		"COORDD_PASSWORD=" + password, "COORDD_TLS_CA=" + env.Access.ClientTLS().Authority,
	}
}
