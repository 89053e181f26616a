package overload

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/internal/access"
	"github.com/coordd/coordd/internal/native"
	"github.com/coordd/coordd/raftnode"
	"github.com/coordd/coordd/raftnode/clustertest"
	"github.com/coordd/coordd/transport/resp"
)

const password = "test"

// setup describes a cluster and its clients.
type setup struct {
	nodes           int
	sync, roundTrip time.Duration
	applyPerKiB     time.Duration // of a log entry
	clients         int
	names           int // of each job
	deadline        time.Duration
	maxConnections  int // the quota of the clients' user; 0 means none
}

type cluster struct {
	setup
	raft     *clustertest.Cluster
	servers  []*resp.Server
	dialed   []*client.Client
	sessions []*client.Session
	serial   atomic.Int64
}

// slowMachine makes applying take simulated time.
type slowMachine struct {
	raft.BatchingFSM
	perKiB time.Duration
}

func (m slowMachine) ApplyBatch(entries []*raft.Log) []any {
	for _, entry := range entries {
		time.Sleep(m.perKiB * time.Duration(len(entry.Data)) / 1024)
	}
	return m.BatchingFSM.ApplyBatch(entries)
}

func host(node int) string { return fmt.Sprint("n", node) }

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// startCluster must be called in a synctest bubble. The test fails if a session is lost.
func startCluster(t *testing.T, s setup) *cluster {
	c, began := &cluster{setup: s}, time.Now()
	nodes := clustertest.Start(t, clustertest.Options{
		Nodes: s.nodes, Unchecked: true,
		Configure: func(_ int, config *raftnode.Config) {
			config.AroundMachine = func(machine raft.BatchingFSM) raft.BatchingFSM {
				return slowMachine{machine, s.applyPerKiB}
			}
		},
	})
	c.raft = nodes
	leader, network := nodes.AwaitLeader(-1), &clientNetwork{Network: nodes.Network}
	for i := range s.nodes {
		c.servers = append(c.servers, s.serveNode(t, nodes.Node(i), network, host(i)))
	}
	for range s.clients {
		one, err := client.Dial(t.Context(), client.Options{
			Endpoints: []string{host(leader) + ":7379"},
			Password:  password,
			Dialer:    network.dial,
			Clock:     func() time.Duration { return time.Since(began) },
		})
		check(t, err)
		session, err := one.OpenSession(t.Context(), client.SessionOptions{})
		check(t, err)
		c.dialed, c.sessions = append(c.dialed, one), append(c.sessions, session)
		t.Cleanup(func() {
			if cause := context.Cause(session.Context()); cause != nil {
				t.Errorf("a session was lost: %v", cause)
			}
			_ = one.Close()
		})
	}
	for i := range s.nodes {
		nodes.Disk(i).SetSyncDelay(s.sync)
		for j := range s.nodes {
			nodes.Network.SetDelay(host(i), host(j), s.roundTrip/2)
		}
	}
	c.offerJobs(20, 2*time.Second).Wait() // opens the connections that the delays make necessary
	// Those jobs can take as long as a stall, after which a node gives any queue time to drain.
	time.Sleep(3 * time.Second)
	return c
}

func (s setup) serveNode(
	t *testing.T, node *raftnode.Node, network *clientNetwork, host string,
) *resp.Server {
	user := access.User{Name: "default", Passwords: []string{password}}
	user.Quota.Connections = s.maxConnections
	logger := slog.New(slog.DiscardHandler)
	service, err := native.New(native.Config{
		Node: node, Admin: node, Catalog: resp.Catalog(), Users: []access.User{user}, Logger: logger,
	})
	check(t, err)
	server, err := resp.NewServer(resp.Config{Native: service, Logger: logger})
	check(t, err)
	listener, err := network.Host(host).Listen(host + ":7379")
	check(t, err)
	go func() { _ = server.Serve(nodeListener{listener, network}) }()
	t.Cleanup(func() { _ = server.Shutdown(t.Context()) })
	return server
}

func (c *cluster) countSignals() (sum int64) {
	for _, server := range c.servers {
		sum += server.Stats().OverloadSignals
	}
	return sum
}

// jobs counts the results of jobs that each take and release names of their own.
type jobs struct {
	sync.WaitGroup
	done, failed atomic.Int64
}

// wantNoOverload waits for the jobs, and checks that none failed and that no node has signaled.
func (c *cluster) wantNoOverload(t *testing.T, offered *jobs) {
	t.Helper()
	if offered.Wait(); offered.failed.Load() > 0 || c.countSignals() > 0 {
		t.Errorf("%d failed jobs and %d signals, want none", offered.failed.Load(), c.countSignals())
	}
}

func (c *cluster) runJob(session *client.Session, size int, timeout time.Duration, results *jobs) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	names := make([]string, size)
	for i := range names {
		names[i] = strconv.FormatInt(1e8+c.serial.Add(1), 10)
	}
	held, err := session.MultiLock(names).Lock(ctx)
	if err == nil {
		err = held.Release(context.Background())
	}
	if err != nil {
		results.failed.Add(1)
	} else {
		results.done.Add(1)
	}
}

// offerJobs starts jobs for a time, and does not wait for them. Their names arrive as a Poisson
// process, so that the load varies as much as that of plain locks.
func (c *cluster) offerJobs(perSecond float64, span time.Duration) *jobs {
	results, random := &jobs{}, rand.New(rand.NewPCG(1, uint64(c.serial.Load())))
	for end := time.Now().Add(span); time.Now().Before(end); {
		session := c.sessions[random.IntN(len(c.sessions))]
		results.Go(func() { c.runJob(session, c.names, c.deadline, results) })
		gap := 0.0
		for range c.names {
			gap += random.ExpFloat64() / float64(c.names)
		}
		time.Sleep(time.Duration(gap * float64(time.Second) / perSecond))
	}
	return results
}
