//go:build integration

package embedded_test

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/embedded"
	"github.com/coordd/coordd/internal/freeport"
	"github.com/coordd/coordd/internal/testkit"
	"github.com/coordd/coordd/raftnode/gossip"
	"github.com/coordd/coordd/transport"
)

// equalNodes returns the settings of nodes that differ only in their ports and directories.
func equalNodes(t *testing.T, count int) []embedded.Config {
	free := func() string {
		address, err := freeport.Address()
		check(t, err)
		return address
	}
	configs, join := make([]embedded.Config, count), make([]string, count)
	for i := range configs {
		join[i] = free()
		configs[i] = embedded.Config{
			DataDir: t.TempDir(), Voters: 3, BootstrapExpect: 3, Join: join, GossipAddr: join[i],
			PeerAddr: free(), RedisAddr: free(), HTTPAddr: embedded.Off,
			Logger: slog.New(slog.DiscardHandler),
		}
	}
	return configs
}

func startAll(t *testing.T, configs []embedded.Config) (nodes []*embedded.Node) {
	t.Helper()
	canceled, cancel := context.WithCancel(context.Background())
	cancel()
	for _, config := range configs {
		node, err := embedded.StartNode(t.Context(), config)
		check(t, err)
		t.Cleanup(func() {
			_ = node.Stop(canceled)
			<-node.Done()
		})
		nodes = append(nodes, node)
	}
	return nodes
}

func awaitStatus(t *testing.T, node *embedded.Node, holds func(transport.Status) bool) {
	t.Helper()
	if !testkit.Holds(t.Context(), time.Minute, func() bool { return holds(node.Status()) }) {
		t.Fatalf("the status stays %+v", node.Status())
	}
}

func isReady(status transport.Status) bool { return status.Ready }

// A cluster adopts the setting by restarts in place. Then all voters are stopped before the new
// nodes start, while a holder of the gossip key advertises a node that does not exist.
func TestEmbeddedVotersHandOverToLaterSpares(t *testing.T) {
	configs := equalNodes(t, 6)
	former := slices.Clone(configs[:3])
	for i := range former {
		former[i].Voters, former[i].Join = 0, former[i].Join[:3] // every listed node must answer
	}
	old := startAll(t, former)
	for i := range old {
		for _, node := range old {
			awaitStatus(t, node, isReady)
		}
		check(t, old[i].Stop(t.Context()))
		configs[i].HandoverTimeout = 2 * time.Minute
		old[i] = startAll(t, configs[i:i+1])[0]
	}
	awaitStatus(t, old[2], isReady)

	var endpoints []string
	for _, config := range configs {
		endpoints = append(endpoints, config.RedisAddr)
	}
	c, err := client.Dial(t.Context(), client.Options{Endpoints: endpoints})
	check(t, err)
	defer func() { _ = c.Close() }()
	session, err := c.OpenSession(t.Context(), client.SessionOptions{TTL: 30 * time.Second})
	check(t, err)
	held, err := session.Lock(t.Context(), "job")
	check(t, err)

	cluster := old[0].Status()
	impostor, err := gossip.Start(gossip.Config{
		NodeID: "impostor", ListenAddress: "127.0.0.1:0", Seeds: configs[0].Join,
		Meta: gossip.Meta{
			PeerAddress: configs[3].PeerAddr, ClusterName: cluster.ClusterName,
			ClusterID: cluster.ClusterID,
		},
	})
	check(t, err)
	defer func() { _ = impostor.Close() }()

	var stops sync.WaitGroup
	for _, node := range old {
		stops.Go(func() {
			if err := node.Stop(t.Context()); err != nil {
				t.Error(err)
			}
		})
		awaitStatus(t, node, func(s transport.Status) bool { return !s.Ready })
	}
	check(t, held.Check(t.Context())) // the ports are still open
	spares := startAll(t, configs[3:])
	stops.Wait()
	for _, node := range spares {
		awaitStatus(t, node, func(s transport.Status) bool {
			if slices.ContainsFunc(s.Members, func(m transport.Member) bool {
				return m.NodeID == "impostor"
			}) {
				t.Fatal("gossip has added a member")
			}
			return s.Ready && s.Voters() == 3 && len(s.Members) == 3 && s.ClusterID == cluster.ClusterID
		})
	}
	check(t, held.Check(t.Context()))
}

func TestFoundingWaitsForEveryGossipAddress(t *testing.T) {
	configs := equalNodes(t, 4)
	nodes := startAll(t, configs[:3])
	for _, node := range nodes {
		awaitStatus(t, node, func(s transport.Status) bool {
			return len(s.Gossip) == 3 &&
				strings.Contains(s.ReadyReason, "no answer from "+configs[3].GossipAddr+";")
		})
	}
	time.Sleep(7 * time.Second) // longer than the nodes listen before they found a cluster
	if id := nodes[0].Status().ClusterID; id != "" {
		t.Fatalf("cluster %s was founded although an address is silent", id)
	}
	// A worker answers at that address, and is not a fourth empty node.
	worker, err := gossip.Start(gossip.Config{
		NodeID: "worker", ListenAddress: configs[3].GossipAddr,
		Worker: gossip.Worker{ClusterName: "coordd", Pool: "p", ID: "w"},
	})
	check(t, err)
	defer func() { _ = worker.Close() }()
	for _, node := range nodes {
		awaitStatus(t, node, func(s transport.Status) bool {
			return strings.Contains(s.ReadyReason, "this cluster is new")
		})
	}
}
