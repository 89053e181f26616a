package raftnode_test

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/advice"
	"github.com/coordd/coordd/internal/freeport"
	"github.com/coordd/coordd/internal/testkit/testsize"
	"github.com/coordd/coordd/raftnode"
	"github.com/coordd/coordd/raftnode/gossip"
	"github.com/coordd/coordd/raftnode/store"
	"github.com/coordd/coordd/transport/peer/memnet"
)

// instances starts empty nodes with equal settings, each of which may found a cluster of three.
type instances struct {
	t       *testing.T
	network *memnet.Network
	hosts   []string
	voters  int
	expect  int
	nodes   map[string]*raftnode.Node
}

// withInstances runs a test in fake time. Every letter of hosts is in the list to join.
func withInstances(t *testing.T, hosts string, voters int, test func(*testing.T, *instances)) {
	synctest.Test(t, func(t *testing.T) {
		g := &instances{
			t: t, network: memnet.New(), hosts: strings.Split(hosts, ""), voters: voters, expect: 3,
			nodes: map[string]*raftnode.Node{},
		}
		defer g.kill(hosts)
		test(t, g)
	})
}

func (g *instances) start(hosts string) {
	for host := range strings.SplitSeq(hosts, "") {
		config := raftnode.DefaultConfig()
		config.DataDir, config.OpenStores = g.t.TempDir(), store.NewMemory().Open
		config.PeerAddress, config.Network = host+":7580", g.network.Host(host)
		config.Voters, config.BootstrapExpect = g.voters, g.expect
		config.Logger = cmp.Or(verboseLog(), slog.New(slog.DiscardHandler))
		for _, listed := range g.hosts {
			config.Join = append(config.Join, listed+":7580")
		}
		node, err := raftnode.Open(config)
		if err != nil {
			g.t.Fatal(err)
		}
		g.nodes[host] = node
	}
}

func (g *instances) kill(hosts string) {
	canceled, cancel := context.WithCancel(context.Background())
	cancel()
	for host := range strings.SplitSeq(hosts, "") {
		if node := g.nodes[host]; node != nil {
			g.network.Crash(host)
			_ = node.Stop(canceled)
			delete(g.nodes, host)
		}
	}
}

// clusters returns the IDs of the clusters that the running nodes belong to.
func (g *instances) clusters() []string {
	ids := map[string]bool{}
	for _, node := range g.nodes {
		ids[node.Status().ClusterID] = true
	}
	delete(ids, "")
	return slices.Collect(maps.Keys(ids))
}

func (g *instances) wantClusters(count int) {
	g.t.Helper()
	if ids := g.clusters(); len(ids) != count {
		g.t.Fatalf("the nodes belong to the clusters %v, want %d", ids, count)
	}
}

func (g *instances) wantReason(hosts, part string) {
	g.t.Helper()
	for host := range strings.SplitSeq(hosts, "") {
		if reason := g.nodes[host].Status().ReadyReason; !strings.Contains(reason, part) {
			g.t.Errorf("node %s is not ready because %q, want %q in it", host, reason, part)
		}
	}
}

func TestClusterFoundedWithVotersGrantsNothingForAMinute(t *testing.T) {
	t.Parallel()
	withInstances(t, "abc", 3, func(t *testing.T, g *instances) {
		g.start("abc")
		for len(g.clusters()) == 0 {
			time.Sleep(100 * time.Millisecond)
		}
		grant := func(node *raftnode.Node) error {
			_, err := node.Execute(t.Context(), node.OpenLane(), []command.Op{set("job", "A")})
			return err
		}
		for range 11 {
			time.Sleep(5 * time.Second)
			g.wantReason("abc", advice.WaitAfterRestore)
			for host, node := range g.nodes {
				if grant(node) == nil {
					t.Fatalf("node %s has granted a lock", host)
				}
			}
		}
		time.Sleep(10 * time.Second)
		for host, node := range g.nodes {
			if status := node.Status(); !status.Ready || !status.MayFound || grant(node) != nil {
				t.Errorf("node %s does not serve: %+v", host, status)
			}
		}
	})
}

func TestSixEmptyNodesSplitThreeAndThree(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	split := func(g *instances, change func(string, ...string)) {
		for _, host := range g.hosts[:3] {
			change(host, g.hosts[3:]...)
		}
	}
	for _, voters := range []int{0, 3} {
		withInstances(t, "abcdef", voters, func(t *testing.T, g *instances) {
			split(g, g.network.Isolate)
			g.start("abcdef")
			time.Sleep(time.Minute)
			g.wantClusters(0)
			g.wantReason("abc", "no answer from d:7580, e:7580, f:7580")
			split(g, g.network.Rejoin)
			time.Sleep(20 * time.Second)
			g.wantClusters(0)
			for host, node := range g.nodes {
				if err := node.Err(); !strings.Contains(fmt.Sprint(err), "6 nodes want to bootstrap") {
					t.Errorf("with %d voters, node %s ended with %v", voters, host, err)
				}
			}
		})
	}
}

// The new nodes see the last member for less time than a refusal needs to last.
func TestNodeThatHasSeenAClusterFoundsNone(t *testing.T) {
	t.Parallel()
	withInstances(t, "abc", 0, func(_ *testing.T, g *instances) {
		defer g.kill("def")
		g.start("abc")
		time.Sleep(5 * time.Second)
		g.wantClusters(1)
		g.kill("ab")
		g.hosts = []string{"c", "d", "e", "f"}
		g.start("de")
		time.Sleep(time.Second)
		g.kill("c")
		g.hosts = g.hosts[1:]
		g.start("f") // it has not seen the cluster, and needs the agreement of the others
		time.Sleep(time.Minute)
		g.wantClusters(0)
		g.wantReason("de", "restart this one")
		g.kill("de")
		time.Sleep(5 * time.Second)
		g.start("de")
		time.Sleep(10 * time.Second)
		g.wantClusters(1)
	})
}

func TestFoundersWaitForSilentAddress(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for _, voters := range []int{0, 3} {
		for _, founders := range []string{"a", "abc"} {
			withInstances(t, founders+"z", voters, func(_ *testing.T, g *instances) {
				g.expect = len(founders)
				g.start(founders)
				time.Sleep(time.Minute)
				g.wantClusters(0)
				g.wantReason(founders, "no answer from z:7580")
				g.expect = 0 // it only joins
				g.start("z")
				time.Sleep(20 * time.Second)
				g.wantClusters(1)
			})
		}
	}
}

// localhost may also resolve to ::1, where the node does not listen.
func TestFounderMayListItsOwnName(t *testing.T) {
	t.Parallel()
	address, err := freeport.Address()
	must(t, err)
	config := raftnode.DefaultConfig()
	config.DataDir, config.OpenStores = t.TempDir(), store.NewMemory().Open
	config.PeerAddress, config.GossipAddress = "127.0.0.1:0", address
	config.Join = []string{strings.Replace(address, "127.0.0.1", "localhost", 1)}
	config.BootstrapExpect, config.Logger = 1, slog.New(slog.DiscardHandler)
	node, err := raftnode.Open(config)
	must(t, err)
	defer func() { _ = node.Stop(context.Background()) }()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	must(t, node.WaitReady(ctx))
}

// The member leaves while the new node still waits for a silent address.
func TestMemberThatHasLeftGossipCountsAsSeen(t *testing.T) {
	t.Parallel()
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = silent.Close() }()
	config := raftnode.DefaultConfig()
	member, err := gossip.Start(gossip.Config{
		NodeID: "old", ListenAddress: "127.0.0.1:0",
		Meta: gossip.Meta{PeerAddress: "127.0.0.1:0", ClusterName: config.ClusterName, ClusterID: "c1"},
	})
	if err != nil {
		t.Fatal(err)
	}
	config.DataDir, config.OpenStores = t.TempDir(), store.NewMemory().Open
	config.PeerAddress, config.GossipAddress = "127.0.0.1:0", "127.0.0.1:0"
	config.BootstrapExpect, config.Join = 1, []string{member.Address(), silent.Addr().String()}
	config.Logger = slog.New(slog.DiscardHandler)
	node, err := raftnode.Open(config)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = node.Stop(context.Background()) }()
	for len(node.Status().Gossip) < 2 {
		time.Sleep(10 * time.Millisecond)
	}
	_ = member.Leave(time.Second)
	for !strings.Contains(node.Status().ReadyReason, "only joins") {
		if id := node.Status().ClusterID; id != "" {
			t.Fatalf("the node has founded cluster %s", id)
		}
		time.Sleep(10 * time.Millisecond)
	}
}
