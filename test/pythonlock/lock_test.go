//go:build integration && linux

package pythonlock

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/coordd/coordd/internal/freeport"
	"github.com/coordd/coordd/internal/testkit/localcluster"
	"github.com/coordd/coordd/internal/testkit/process"
	"github.com/coordd/coordd/internal/testkit/relay"
	"github.com/coordd/coordd/internal/testkit/releases"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// fixture is three nodes, with relays in front of their ports.
type fixture struct {
	*localcluster.Cluster
	peerLinks   []*relay.Relay    // by node
	clientLinks [2][]*relay.Relay // by client, then by node
	env         []string
}

func startFixture(t *testing.T) *fixture {
	dir := t.TempDir()
	binary, err := localcluster.Build(t.Context(), dir)
	check(t, err)
	startRelay := func(links *[]*relay.Relay, target string) string {
		link, err := relay.New(target)
		check(t, err)
		t.Cleanup(link.Close)
		*links = append(*links, link)
		return link.Address
	}
	group := process.NewGroup(dir)
	t.Cleanup(func() { group.Close(time.Second) })
	f := &fixture{}
	var urls [2][]string
	f.Cluster, err = localcluster.Found(t.Context(), group, localcluster.Plan{
		Binary: binary, Folder: dir, Nodes: 3,
		Adjust: func(place *localcluster.Place) error {
			place.PeerAdvertise = startRelay(&f.peerLinks, place.Peer)
			for i := range urls {
				urls[i] = append(urls[i], "http://"+startRelay(&f.clientLinks[i], place.HTTP))
			}
			return nil
		},
	})
	check(t, err)
	free := make([]string, 3) // for the ports of a node with TLS
	for i := range free {
		free[i], err = freeport.Address()
		check(t, err)
	}
	f.env = append(os.Environ(), "PYTHONPATH=../../examples/python-lock", "no_proxy=*",
		"PYTHONDONTWRITEBYTECODE=1", "BINARY="+binary, "REDIS_ADDRESS="+f.Nodes[0].RedisAddr,
		"FREE_ADDRESSES="+strings.Join(free, " "),
		"URLS_0="+strings.Join(urls[0], ","), "URLS_1="+strings.Join(urls[1], ","))
	return f
}

// injectFault applies a fault to the node or client with an index. The node -1 is the leader.
func (f *fixture) injectFault(t *testing.T, fault string, index int) {
	if index < 0 {
		leader, _, err := f.Leader(t.Context())
		check(t, err)
		index = slices.Index(f.Nodes, leader)
	}
	switch fault {
	case "kill":
		f.Nodes[index].Kill()
	case "stop":
		f.Nodes[index].Stop()
	case "pause":
		check(t, f.Nodes[index].Process.Suspend())
	case "cut-peers":
		for _, link := range f.peerLinks {
			link.Hold(relay.ToServer)
		}
	case "cut-client":
		for _, link := range f.clientLinks[index] {
			link.Hold(relay.ToServer)
		}
	case "heal":
		f.healFaults(t)
	default:
		t.Fatalf("unknown fault %q", fault)
	}
}

func (f *fixture) healFaults(t *testing.T) {
	for _, link := range slices.Concat(f.peerLinks, f.clientLinks[0], f.clientLinks[1]) {
		link.Pass(relay.ToServer)
	}
	for _, node := range f.Nodes {
		if node.Running() {
			check(t, node.Process.Resume())
		}
	}
	check(t, f.Start(t.Context()))
}

// runCase runs a function of testdata/cases.py, and injects each fault that it prints.
func (f *fixture) runCase(t *testing.T, arguments ...string) {
	defer f.healFaults(t)
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	python := exec.CommandContext(ctx, "python3", "testdata/cases.py")
	python.Args = append(python.Args, arguments...)
	python.Env, python.Stderr = append(slices.Clip(f.env), "TMPDIR="+t.TempDir()), t.Output()
	python.SysProcAttr, python.WaitDelay = &syscall.SysProcAttr{Setpgid: true}, time.Second
	requests, err := python.StdoutPipe()
	check(t, err)
	replies, err := python.StdinPipe()
	check(t, err)
	check(t, python.Start())
	defer func() { _ = syscall.Kill(-python.Process.Pid, syscall.SIGKILL) }()
	for lines := bufio.NewScanner(requests); lines.Scan(); {
		var fault string
		var index int
		_, err := fmt.Sscan(lines.Text(), &fault, &index)
		check(t, err)
		f.injectFault(t, fault, index)
		fmt.Fprintln(replies)
	}
	check(t, python.Wait())
}

func TestPythonLock(t *testing.T) {
	if _, err := exec.LookPath("python3"); err != nil {
		t.Skip("python3 is not installed")
	}
	f := startFixture(t)
	for _, name := range []string{
		"threads", "exceptions", "rival", "revoked", "late_cluster", "standby 30",
		"lost_responses", "no_room_to_wait", "failed_release", "tls_and_password", "wrong_address",
		"node_fails stop", "node_fails kill", "node_fails pause", "exclusion",
	} {
		t.Run(name, func(t *testing.T) { f.runCase(t, strings.Fields(name)...) })
	}
	t.Run("released_worker", func(t *testing.T) {
		f.runCase(t, "released_worker", releasedWorker(t))
	})
}

// releasedWorker returns a program with the module that users have copied from the last release.
// Its argument lists the URLs.
func releasedWorker(t *testing.T) string {
	const caller = `
with Coordd(sys.argv[1].split(",")).lock("export", wait=60) as held:
    print("token", held.token)
`
	path := releases.Last().Commit + ":examples/python-lock/coordd_lock.py"
	module, err := exec.Command("git", "show", path).Output()
	if err != nil {
		t.Skipf("the Git history is missing: %v", err)
	}
	return string(module) + caller
}
