package client

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/client/internal/conn"
	"github.com/coordd/coordd/transport/resp/wire"
)

// nodes gives the endpoints of a fakeCluster the reports of three nodes, of which a leads. It can
// hold back the replies of a node, which still runs the requests.
type nodes struct {
	*fakeCluster

	// The cluster's mutex guards these.
	fields    map[string]string // lines of INFO that override the defaults, by endpoint
	held      map[string]chan struct{}
	questions int
}

const elected = "leader_id:c\r\nterm:2\r\n"

func newNodes() *nodes {
	n := &nodes{
		fakeCluster: newFakeCluster(), fields: map[string]string{}, held: map[string]chan struct{}{},
	}
	n.info = func(endpoint string) []byte {
		n.questions++
		if strings.HasPrefix(n.fields[endpoint], "NOPERM") {
			return wire.AppendError(nil, n.fields[endpoint])
		}
		return wire.AppendBulk(nil, "node_id:"+endpoint+"\r\ncluster_id:fake\r\nleader_id:a\r\n"+
			"term:1\r\nready:1\r\nmembers:3\r\nnot_ready_members:\r\n"+n.fields[endpoint])
	}
	return n
}

func (n *nodes) report(fields string, endpoints ...string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, endpoint := range endpoints {
		n.fields[endpoint] = fields
	}
}

// hold delays all replies of some nodes until the time has passed.
func (n *nodes) hold(span time.Duration, endpoints ...string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	over := make(chan struct{})
	time.AfterFunc(span, func() { close(over) })
	for _, endpoint := range endpoints {
		n.held[endpoint] = over
	}
}

// replaceLeader silences a, and lets the others report a new leader after an election.
func (n *nodes) replaceLeader(election time.Duration) {
	n.hold(time.Hour, "a")
	time.AfterFunc(election, func() { n.report(elected, "b", "c") })
}

type heldSocket struct {
	net.Conn
	nodes    *nodes
	endpoint string
	closed   context.Context
	close    context.CancelFunc
}

func (s heldSocket) Read(buffer []byte) (int, error) {
	count, err := s.Conn.Read(buffer)
	s.nodes.mu.Lock()
	over := s.nodes.held[s.endpoint]
	s.nodes.mu.Unlock()
	if over != nil {
		select {
		case <-over:
		case <-s.closed.Done():
			return 0, net.ErrClosed
		}
	}
	return count, err
}

func (s heldSocket) Close() error {
	defer s.close()
	return s.Conn.Close()
}

func (n *nodes) connect(ctx context.Context, endpoint string) (net.Conn, error) {
	socket, err := n.dial(ctx, endpoint)
	if err != nil {
		return nil, err
	}
	closed, cancel := context.WithCancel(context.Background())
	return heldSocket{socket, n, endpoint, closed, cancel}, nil
}

func (n *nodes) run(t *testing.T, change func(*Options), test func(*Client)) {
	t.Helper()
	c := dialFake(t, n.fakeCluster, func(options *Options) {
		options.Dialer = n.connect
		if change != nil {
			change(options)
		}
	})
	defer finish(t, n.fakeCluster, c)
	test(c)
}

func (n *nodes) counts() (dials, open, questions int) {
	synctest.Wait()
	n.mu.Lock()
	defer n.mu.Unlock()
	return len(n.opened), len(n.open), n.questions
}

// timeLock returns how long it takes to get and release a lock.
func timeLock(t *testing.T, session *Session, name string) time.Duration {
	t.Helper()
	began := time.Now()
	held, err := session.Lock(t.Context(), name)
	if err == nil {
		err = held.Release(t.Context())
	}
	if err != nil {
		t.Errorf("after %v: %v", time.Since(began), err)
	}
	return time.Since(began)
}

func TestClientLeavesReplacedLeader(t *testing.T) {
	t.Parallel()
	const ms = time.Millisecond
	for _, election := range []time.Duration{150 * ms, 600 * ms, 900 * ms, 1800 * ms, 4000 * ms} {
		// With the short TTL, a late keepalive moves the client first, and leaves the calls behind.
		for _, ttl := range []time.Duration{1500 * ms, DefaultSessionTTL, time.Hour} {
			for _, attempts := range []int{0, 1} {
				synctest.Test(t, func(t *testing.T) {
					n := newNodes()
					n.run(t, func(o *Options) { o.MaxAttempts = attempts }, func(c *Client) {
						session := openSession(t, c, ttl)
						n.replaceLeader(election)
						var callers sync.WaitGroup
						for i := range 20 {
							callers.Go(func() {
								if took := timeLock(t, session, fmt.Sprint(i)); took > election+500*ms {
									t.Errorf("election of %v, TTL %v: the lock took %v", election, ttl, took)
								}
							})
						}
						callers.Wait()
						if got := n.connections(); !slices.Equal(got, []string{"a", "b"}) {
							t.Errorf("election of %v, TTL %v: connected to %v", election, ttl, got)
						}
					})
				})
			}
		}
	}
}

func TestWhichReportsMoveClient(t *testing.T) {
	t.Parallel()
	const follower, old = "leader_id:c\r\n", "members:\r\nready:\r\n"
	for name, test := range map[string]struct {
		ours, theirs string
		moves        bool
		dials        int // at most, in 4 s
	}{
		"new leader":               {"", elected, true, 1},
		"not ready":                {follower, follower + "not_ready_members:c1,a\r\n", true, 1},
		"nothing has changed":      {"", "", false, 1},
		"elected again":            {"", "term:2\r\n", false, 1},
		"no leader":                {"", "term:2\r\nleader_id:\r\n", false, 1},
		"follower in an election":  {"leader_id:b\r\n", elected, false, 1},
		"another is not ready":     {"", "not_ready_members:a1,ba\r\n", false, 1},
		"older term":               {"term:3\r\n", elected + "not_ready_members:a\r\n", false, 1},
		"asked node is not ready":  {"", elected + "ready:0\r\nnot_ready_members:a\r\n", false, 1},
		"asked node is older":      {"", elected + old, false, 1},
		"same node":                {"", elected + "node_id:a\r\n", false, 3},
		"other cluster":            {"", elected + "cluster_id:other\r\n", false, 3},
		"restored cluster":         {"", elected + "cluster_id:new\r\npredecessors:fake\r\n", false, 3},
		"asked node refuses INFO":  {"", "NOPERM no", false, 3},
		"our node is older":        {old, elected, false, 0},
		"our node refuses INFO":    {"NOPERM no", elected, false, 0},
		"our node is the only one": {"members:1\r\n", elected, false, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			n := newNodes()
			n.report(test.ours, "a")
			n.run(t, func(o *Options) { o.IgnoreLeader = true }, func(c *Client) {
				session := openSession(t, c, time.Hour)
				n.report(test.theirs, "b", "c")
				n.hold(4*time.Second, "a")
				took := timeLock(t, session, "job")
				time.Sleep(5 * time.Second)
				dials, open, _ := n.counts()
				at := c.conns.Current().Endpoint()
				if (took < time.Second) != test.moves || (at != "a") != test.moves ||
					dials-1 > test.dials || open != 1 {
					t.Errorf("%s: at %s after %v, with %d dials, and %d connections open",
						name, at, took, dials-1, open)
				}
			})
		})
	}
}

func TestMoveRepeatsOnlyWhatTimeoutRepeats(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newNodes()
		n.run(t, nil, func(c *Client) {
			session := openSession(t, c, time.Hour)
			n.hold(3*time.Second, "a")
			n.report(elected, "b", "c")
			began := time.Now()
			var callers sync.WaitGroup
			callers.Go(func() {
				_, err := c.Do(t.Context(), "ECHO", "once")
				if took := time.Since(began); err != nil || took != 3*time.Second {
					t.Errorf("a request without a number ended after %v: %v", took, err)
				}
			})
			held, err := session.TryLock(t.Context(), "job")
			if err != nil || time.Since(began) > time.Second {
				t.Fatalf("after %v: %v", time.Since(began), err)
			}
			callers.Wait()
			if err := held.Release(t.Context()); err != nil {
				t.Error(err)
			}
			if _, err := openSession(t, c, time.Hour).TryLock(t.Context(), "job"); err != nil {
				t.Errorf("the repeated acquire had a second effect: %v", err)
			}
			if got := n.commands("ECHO"); got != 1 {
				t.Errorf("a request without a number ran %d times", got)
			}
		})
	})
}

// The node that was left may run its copy after a later Describe, which that must not undo.
func TestRepeatedDescribeHasOneRequestNumber(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newNodes()
		n.run(t, nil, func(c *Client) {
			held := mustTry(t, openSession(t, c, time.Hour), "job")
			var numbers []int64
			n.script(func(_ string, words []string) requestOutcome {
				if words[0] == "LOCK.META" {
					numbers = append(numbers, numberOf(words, "REQUEST"))
				}
				return answered
			})
			n.replaceLeader(0)
			if err := held.Describe(t.Context(), "step 1"); err != nil {
				t.Fatal(err)
			}
			if len(numbers) != 2 || numbers[0] == 0 || numbers[0] != numbers[1] {
				t.Errorf("the attempts had the request numbers %v", numbers)
			}
		})
	})
}

func TestInterruptedAttemptStaysIndefinite(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newNodes()
		n.run(t, func(o *Options) { o.MaxAttempts = 1 }, func(c *Client) {
			session := openSession(t, c, time.Hour)
			n.script(func(endpoint string, words []string) requestOutcome {
				if endpoint != "a" && words[0] == "LOCK.ACQUIRE" {
					return loading
				}
				return answered
			})
			n.replaceLeader(0)
			_, err := session.TryLock(t.Context(), "job")
			failed, _ := errors.AsType[*UnreachableError](err)
			if failed == nil || failed.Attempts != 2 || Definite(err) {
				t.Errorf("got %v, want an unknown outcome after two attempts", err)
			}
		})
	})
}

func TestHealthyClientAsksNoOtherNode(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newNodes()
		n.run(t, nil, func(c *Client) {
			session := openSession(t, c, DefaultSessionTTL)
			began := time.Now()
			for range 100 {
				n.hold(conn.MinSilence-time.Millisecond, "a")
				timeLock(t, session, "job")
				time.Sleep(time.Millisecond)
			}
			if _, err := session.Lock(t.Context(), "busy"); err != nil {
				t.Fatal(err)
			}
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			if _, err := openSession(t, c, DefaultSessionTTL).Lock(ctx, "busy"); err == nil {
				t.Error("the second session did not wait")
			}
			probes := int(time.Since(began) / conn.ProbeInterval)
			if dials, _, questions := n.counts(); dials != 1 || questions > probes+1 {
				t.Errorf("%d dials, and %d INFO for %d probes", dials, questions, probes)
			}
		})
	})
}

func TestSlowNodeCausesFewQuestions(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newNodes()
		n.run(t, nil, func(c *Client) {
			session := openSession(t, c, time.Hour)
			for range 100 {
				n.hold(1200*time.Millisecond, "a")
				timeLock(t, session, "job")
			}
			if dials, _, _ := n.counts(); dials > 10 || c.conns.Current().Endpoint() != "a" {
				t.Errorf("100 slow requests caused these connections: %v", n.connections())
			}
			time.Sleep(conn.BackOffMemory)
			n.replaceLeader(0)
			if took := timeLock(t, session, "job"); took > conn.MinSilence+conn.SilenceJitter {
				t.Errorf("the back-off has not ended: a move took %v", took)
			}
		})
	})
}

// withTLS makes a client reach the nodes through a TLS server.
func (n *nodes) withTLS(t *testing.T) func(*Options) {
	public, private, _ := ed25519.GenerateKey(nil)
	template := &x509.Certificate{DNSNames: []string{"node"}, NotAfter: time.Now().Add(time.Hour)}
	raw, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	if err != nil {
		t.Fatal(err)
	}
	certificate, _ := x509.ParseCertificate(raw)
	roots := x509.NewCertPool()
	roots.AddCert(certificate)
	server := &tls.Config{
		Certificates: []tls.Certificate{{Certificate: [][]byte{raw}, PrivateKey: private}},
	}
	return func(o *Options) {
		o.TLS = &tls.Config{RootCAs: roots, ServerName: "node"}
		o.Dialer = func(ctx context.Context, endpoint string) (net.Conn, error) {
			node, err := n.connect(ctx, endpoint)
			if err != nil {
				return nil, err
			}
			ours, theirs := net.Pipe()
			secured := tls.Server(theirs, server)
			go func() {
				_, _ = io.Copy(node, secured)
				_ = node.Close()
			}()
			go func() {
				_, _ = io.Copy(secured, node)
				_ = theirs.Close()
			}()
			return ours, nil
		}
	}
}

func TestManyClientsSpreadTheirQuestions(t *testing.T) {
	t.Parallel()
	const sample, stall = 60, time.Second
	for _, test := range []struct {
		clients      int
		tls          bool
		fewest, most int // of the sample; the margins are for chance
	}{
		{450, false, sample, sample},
		{100, true, sample, sample},
		{1000, false, 10, 50}, // 30 are expected
		{4500, false, 0, 12},  // 2
		{4500, true, 0, 5},
		{45000, false, 0, 5},
	} {
		synctest.Test(t, func(t *testing.T) {
			n := newNodes()
			n.report(fmt.Sprintf("connections:%d\r\n", test.clients), "a")
			var change func(*Options)
			if test.tls {
				change = n.withTLS(t)
			}
			var callers sync.WaitGroup
			for range sample {
				callers.Go(func() {
					n.run(t, change, func(c *Client) {
						time.Sleep(time.Second)
						if _, err := c.Do(t.Context(), "PING"); err != nil {
							t.Error(err)
						}
					})
				})
			}
			synctest.Wait()
			n.hold(time.Second+stall, "a")
			callers.Wait()
			if dials, _, _ := n.counts(); dials-sample < test.fewest || dials-sample > test.most {
				t.Errorf("%d clients asked: %+v", dials-sample, test)
			}
		})
	}
}

func TestQuestionPassesUselessAddresses(t *testing.T) {
	t.Parallel()
	for second, limit := range map[string]time.Duration{
		"closed": 600 * time.Millisecond, "unreachable": 850 * time.Millisecond,
		"hung": 2200 * time.Millisecond,
	} {
		synctest.Test(t, func(t *testing.T) {
			n := newNodes()
			n.run(t, func(o *Options) {
				o.Endpoints = []string{"a", second, "c"}
				o.Dialer = func(ctx context.Context, endpoint string) (net.Conn, error) {
					if endpoint == second {
						return n.dialByName(ctx, endpoint)
					}
					return n.connect(ctx, endpoint)
				}
			}, func(c *Client) {
				session := openSession(t, c, time.Hour)
				n.replaceLeader(0)
				if took := timeLock(t, session, "job"); took > limit {
					t.Errorf("with an address that is %s, the lock took %v", second, took)
				}
			})
		})
	}
}

func TestQuestionGoesThroughBalancer(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newNodes()
		n.run(t, func(o *Options) {
			o.Endpoints = []string{"balancer"}
			o.Dialer = func(ctx context.Context, _ string) (net.Conn, error) {
				return n.connect(ctx, []string{"a", "b", "c"}[len(n.connections())%3])
			}
		}, func(c *Client) {
			session := openSession(t, c, time.Hour)
			n.replaceLeader(time.Second)
			if took := timeLock(t, session, "job"); took > 1500*time.Millisecond {
				t.Errorf("the lock took %v", took)
			}
		})
	})
}

func TestSubscriptionLeavesReplacedLeader(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newNodes()
		n.run(t, nil, func(c *Client) {
			subscription, err := c.conns.Open(t.Context(), c.pushed)
			if err != nil {
				t.Fatal(err)
			}
			ctx, cancel := context.WithCancel(t.Context())
			defer subscription.Close()
			defer cancel()
			c.conns.Monitor(ctx, subscription, func() { _, _, _ = subscription.Do(ctx, pingRequest) })
			n.replaceLeader(0)
			time.Sleep(conn.HeartbeatInterval + conn.MinSilence + conn.SilenceJitter)
			synctest.Wait()
			if subscription.Alive() || c.conns.Address() != "b" {
				t.Errorf("the subscription has not moved; connections: %v", n.connections())
			}
		})
	})
}

func TestCloseEndsQuestions(t *testing.T) {
	t.Parallel()
	for after := time.Duration(0); after < 3*time.Second; after += 150 * time.Millisecond {
		for _, silent := range [][]string{{"a"}, {"a", "b", "c"}} {
			synctest.Test(t, func(t *testing.T) {
				n := newNodes()
				var closing time.Time
				n.run(t, nil, func(c *Client) {
					n.hold(time.Hour, silent...)
					go func() { _, _ = c.Do(t.Context(), "PING") }()
					time.Sleep(after)
					closing = time.Now()
				})
				if _, open, _ := n.counts(); open != 0 || time.Since(closing) > 0 {
					t.Errorf("Close took %v and left %d connections", time.Since(closing), open)
				}
			})
		}
	}
}
