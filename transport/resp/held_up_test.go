package resp

import (
	"bytes"
	"crypto/tls"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/internal/access"
	"github.com/coordd/coordd/raftnode"
	"github.com/coordd/coordd/raftnode/clustertest"
)

// pipeListener accepts the connections that are sent to it.
type pipeListener struct {
	conns  chan net.Conn
	closed atomic.Bool
}

func (l *pipeListener) Addr() net.Addr { return &net.TCPAddr{} }

func (l *pipeListener) Accept() (net.Conn, error) {
	if conn, open := <-l.conns; open {
		return conn, nil
	}
	return nil, net.ErrClosed
}

func (l *pipeListener) Close() error {
	if !l.closed.Swap(true) {
		close(l.conns)
	}
	return nil
}

// capturingConn lets a test decide which writes arrive together.
type capturingConn struct {
	net.Conn
	captured *bytes.Buffer // nil outside capture
}

func (c *capturingConn) Write(data []byte) (int, error) {
	if c.captured != nil {
		return c.captured.Write(data)
	}
	return c.Conn.Write(data)
}

// capture returns the bytes that write sends, instead of sending them.
func (c *capturingConn) capture(write func()) []byte {
	c.captured = new(bytes.Buffer)
	defer func() { c.captured = nil }()
	write()
	return c.captured.Bytes()
}

// delayCluster is a cluster in virtual time whose clients come through a listener.
type delayCluster struct {
	*clustertest.Cluster
	t   *testing.T
	tls *tls.Config
}

func withDelayCluster(t *testing.T, nodes int, version uint32, test func(delayCluster)) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.Start(t, clustertest.Options{
			Nodes:     nodes,
			Configure: func(_ int, config *raftnode.Config) { config.MachineVersion = version },
		})
		time.Sleep(5 * time.Second)
		test(delayCluster{Cluster: c, t: t})
	})
}

func (c delayCluster) connect(node int) *guest {
	d := openInProcess(c.t, nil, func(config *setup) {
		config.Node, config.TLS, config.AllowFlush = c.Node(node), c.tls, true
	})
	listener := &pipeListener{conns: make(chan net.Conn)}
	go func() { _ = d.server.Serve(listener) }()
	client, server := pipeSockets()
	c.t.Cleanup(func() { _ = client.Close() })
	listener.conns <- server
	g := newGuest(c.t, client)
	if c.tls != nil {
		config := &tls.Config{InsecureSkipVerify: true}
		g = newGuest(c.t, tls.Client(&capturingConn{Conn: client}, config))
	}
	g.want("GET nothing", "nil")
	return g
}

// sendAfterPause makes the nodes find a pause of their processes, and the input in a socket. Time
// stands still meanwhile, so the connection is the first to notice the pause.
func (c delayCluster) sendAfterPause(g *guest, input string, length time.Duration, nodes ...int) {
	synctest.Wait()
	for _, node := range nodes {
		c.Clock(node).Jump(length)
	}
	g.send(input)
}

const (
	lockJob   = "SET job me NX PX 600000"
	unlockJob = "DELIFEQ job me"
)

func relockJob(g *guest) {
	g.t.Helper()
	g.want(unlockJob, ":1")
	g.want(lockJob, "+OK")
}

func TestUnlockFromPausedNodeFreesNoNewerHold(t *testing.T) {
	secure := &tls.Config{Certificates: []tls.Certificate{selfSigned(t)}}
	for _, config := range []*tls.Config{nil, secure} {
		for _, next := range []string{"SET next 1", "FLUSHALL", "PUBSUB NUMPAT"} {
			t.Run(fmt.Sprint(next, ",TLS=", config != nil), func(t *testing.T) {
				withDelayCluster(t, 3, fsm.NewestVersion, func(c delayCluster) {
					c.tls = config
					follower := c.Follower()
					paused, other := c.connect(follower), c.connect(c.Leader())
					paused.want(lockJob, "+OK")
					paused.want("SET old me", "+OK")
					time.Sleep(300 * time.Millisecond)
					c.Disk(follower).SetSyncDelay(2 * time.Second) // a paused node applies nothing
					defer c.Disk(follower).SetSyncDelay(0)
					relockJob(other)
					time.Sleep(1700 * time.Millisecond)
					input := request("DELIFEQ old me") + request(unlockJob) + request(next)
					c.sendAfterPause(paused, input, 2*time.Second, follower)
					paused.wantNext(":1")
					if config == nil {
						paused.send(request("SET next 2")) // fails unless the connection lingers
					}
					paused.wantClosed()
					other.want("MGET old job next", `[nil "me" nil]`)
				})
			})
		}
	}
}

// Each command has a TLS record of its own here, and all of them wait together.
func TestUnlockAmongWaitingTLSRecordsFreesNoNewerHold(t *testing.T) {
	secure := &tls.Config{Certificates: []tls.Certificate{selfSigned(t)}}
	for _, before := range []int{0, 1, 5} {
		t.Run(fmt.Sprint(before, " earlier commands"), func(t *testing.T) {
			withDelayCluster(t, 3, fsm.NewestVersion, func(c delayCluster) {
				c.tls = secure
				follower := c.Follower()
				paused, other := c.connect(follower), c.connect(c.Leader())
				paused.want(lockJob, "+OK")
				time.Sleep(300 * time.Millisecond)
				c.Disk(follower).SetSyncDelay(2 * time.Second) // a paused node applies nothing
				defer c.Disk(follower).SetSyncDelay(0)
				relockJob(other)
				time.Sleep(1700 * time.Millisecond)
				socket := paused.conn.(*tls.Conn).NetConn().(*capturingConn)
				records := socket.capture(func() {
					for range before {
						paused.send(request("INCR earlier"))
					}
					paused.send(request(unlockJob))
					paused.send(request("SET next 1"))
				})
				c.sendAfterPause(newGuest(t, socket), string(records), 2*time.Second, follower)
				for i := range before {
					paused.wantNext(fmt.Sprint(":", i+1))
				}
				paused.wantClosed()
				other.want("MGET job next", `["me" nil]`)
			})
		})
	}
}

func TestUnlockOverCutLinkFreesNoNewerHold(t *testing.T) {
	for _, role := range []string{"follower", "leader", "follower with slow disks"} {
		t.Run(role, func(t *testing.T) {
			withDelayCluster(t, 3, fsm.NewestVersion, func(c delayCluster) {
				cut, healthy := c.Follower(), c.Leader()
				if role == "leader" {
					cut, healthy = healthy, cut
				}
				late, other := c.connect(cut), c.connect(healthy)
				late.want(lockJob, "+OK")
				if strings.HasSuffix(role, "disks") {
					defer c.slowDisks(600 * time.Millisecond)()
				}
				c.Isolate(cut)
				late.send(request(unlockJob))
				time.Sleep(1500 * time.Millisecond)
				c.AwaitLeader(cut)
				relockJob(other)
				c.Rejoin(cut)
				late.wantClosed()
				other.want("GET job", `"me"`)
			})
		})
	}
}

func (c delayCluster) slowDisks(delay time.Duration) (restore func()) {
	for i := range c.Size() {
		c.Disk(i).SetSyncDelay(delay)
	}
	return func() { c.slowDisks(0) }
}

// Each release in these pipelines frees a hold that was granted long after the release arrived.
func TestSlowDisksAndPauseOfAllNodesCostNoRelease(t *testing.T) {
	const cycles = 5
	for _, nodes := range [][]int{{0}, {0, 1, 2}} {
		for _, length := range []time.Duration{0, 3 * time.Second} {
			t.Run(fmt.Sprint(len(nodes), " nodes,pause=", length), func(t *testing.T) {
				withDelayCluster(t, len(nodes), fsm.NewestVersion, func(c delayCluster) {
					g := c.connect((c.Leader() + 1) % len(nodes))
					defer c.slowDisks(600 * time.Millisecond)()
					input := strings.Repeat(request(lockJob)+request("DEL job"), cycles)
					c.sendAfterPause(g, input, length, nodes...)
					for range cycles {
						g.wantNext("+OK")
						g.wantNext(":1")
					}
				})
			})
		}
	}
}

func TestReleaseSurvivesLongLeaderChange(t *testing.T) {
	withDelayCluster(t, 3, fsm.NewestVersion, func(c delayCluster) {
		leader, follower := c.Leader(), c.Follower()
		g := c.connect(follower)
		g.want(lockJob, "+OK")
		c.Isolate(leader)
		c.Isolate(follower)
		g.send(request(unlockJob))
		time.Sleep(2 * time.Second)
		c.Network.Rejoin(fmt.Sprint("n", follower), fmt.Sprint("n", 3-leader-follower))
		g.wantNext(":1")
	})
}

func TestInputAfterResumeIsNotHeldUp(t *testing.T) {
	withDelayCluster(t, 3, fsm.NewestVersion, func(c delayCluster) {
		g := c.connect(c.Follower())
		c.sendAfterPause(g, request(lockJob), 2*time.Second, c.Follower())
		g.wantNext("+OK")
		g.want(unlockJob, ":1")
	})
}

func TestDelayAtProxyCounts(t *testing.T) {
	withDelayCluster(t, 3, fsm.NewestVersion, func(c delayCluster) {
		g := c.connect(c.Follower())
		g.wantPrefix("MOVE.DELAYED -1", "-ERR")
		g.wantPrefix("MOVE.DELAYED soon", "-ERR")
		other := c.connect(c.Leader())
		other.want(lockJob, "+OK")
		g.want("MOVE.DELAYED 250", "+OK")
		relockJob(g)
		g.want("MOVE.DELAYED 9223372036854775807", "+OK")
		g.want("MOVE.DELAYED 0", "+OK")
		relockJob(g)
		relockJob(other)
		g.send(request("MOVE.DELAYED 400") + request(unlockJob))
		g.wantNext("+OK")
		g.wantClosed()
		c.connect(c.Leader()).want("GET job", `"me"`)
	})
}

func TestPermissionOfProxyClientIncludesDelay(t *testing.T) {
	g := openDoor(t, func(config *setup) {
		config.Users = []access.User{
			{Name: "proxied", Passwords: []string{"x"}, Commands: []string{"move.confine"}},
		}
	}).dial()
	g.want("AUTH proxied x", "+OK")
	g.want("MOVE.DELAYED 0", "+OK")
}
