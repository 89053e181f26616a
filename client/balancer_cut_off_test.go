package client

import (
	"bytes"
	"context"
	"net"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/client/internal/conn"
	"github.com/coordd/coordd/transport/resp/wire"
)

// coordd lock renews at this interval, and stops its command when less than that is left.
const lockCommandInterval = DefaultSessionTTL / 4

// leaderHolds are the times for which a node without a leader keeps a request before it refuses it.
var leaderHolds = []time.Duration{900 * time.Millisecond, time.Hour}

// leaderLoss is a period in which some nodes behind one address have no leader, but complete
// handshakes. It begins just before a keepalive of a client at node a.
type leaderLoss struct {
	nodes                 []string
	span, hold, roundTrip time.Duration
	route                 func(dial int) string // from the first reconnect on
}

// leaderLossRun is the state and the result of one leaderLoss.
type leaderLossRun struct {
	leaderLoss
	over chan struct{}

	mu        sync.Mutex
	began     bool
	failed    bool      // a keepalive was refused or is late
	refusedAt time.Time // zero while a keepalive is waiting at a node

	dials int           // from the first reconnect on
	gap   time.Duration // the longest from a refusal to the next keepalive
	least time.Duration // that the session had left
}

func (r *leaderLossRun) update(change func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	change()
}

// leaderlessSocket keeps a keepalive back until its node has a leader or refuses it.
type leaderlessSocket struct {
	net.Conn
	run    *leaderLossRun
	node   string
	closed context.Context
	close  context.CancelFunc
}

func (s leaderlessSocket) Write(request []byte) (int, error) {
	r, keepalive, held := s.run, []byte("SESSION.RENEW"), false
	if bytes.Contains(request, keepalive) {
		r.update(func() {
			if !r.refusedAt.IsZero() {
				r.gap, r.refusedAt = max(r.gap, time.Since(r.refusedAt)), time.Time{}
			}
			held = r.began && slices.Contains(r.nodes, s.node)
		})
	}
	if bytes.Contains(request, []byte("SESSION")) || bytes.Contains(request, []byte("INFO")) {
		_ = wait(s.closed, r.roundTrip)
	}
	if held {
		select {
		case <-r.over:
		case <-s.closed.Done():
		case <-time.After(r.hold):
			r.update(func() { r.failed, r.refusedAt = true, time.Now() })
			request = bytes.ReplaceAll(request, keepalive, []byte("REFUSED.RENEW"))
		}
	}
	return s.Conn.Write(request)
}

func (s leaderlessSocket) Close() error {
	defer s.close()
	return s.Conn.Close()
}

func (l leaderLoss) run(t *testing.T) *leaderLossRun {
	r := &leaderLossRun{leaderLoss: l, least: DefaultSessionTTL}
	synctest.Test(t, func(t *testing.T) {
		n := newNodes()
		n.answer("REFUSED.RENEW", func([]string) []byte {
			return wire.AppendError(nil, "LOADING there is no leader")
		})
		r.over = make(chan struct{})
		dial := func(ctx context.Context, _ string) (net.Conn, error) {
			node := "a" // so that no question about the silence leaves a standby connection
			r.update(func() {
				if r.failed {
					r.dials++
					node = l.route(r.dials)
				}
			})
			if err := wait(ctx, 2*l.roundTrip); err != nil { // for TCP and TLS
				return nil, err
			}
			socket, err := n.dial(ctx, node)
			closed, cancel := context.WithCancel(context.Background())
			return leaderlessSocket{socket, r, node, closed, cancel}, err
		}
		balanced := func(o *Options) { o.Endpoints, o.Dialer = []string{"balancer"}, dial }
		n.run(t, balanced, func(c *Client) {
			opened := time.Now()
			session, err := c.OpenSession(t.Context(), SessionOptions{RenewInterval: lockCommandInterval})
			if err != nil {
				t.Fatal(err)
			}
			time.Sleep(lockCommandInterval - time.Since(opened) - time.Millisecond)
			r.update(func() { r.began = true })
			n.report(elected, "a", "b", "c")
			n.report("leader_id:\r\nready:0\r\n", l.nodes...)
			defer time.AfterFunc(session.timing.KeepaliveTimeout(), func() {
				r.update(func() { r.failed = true })
			}).Stop()
			defer time.AfterFunc(l.span, func() {
				n.report(elected, l.nodes...)
				close(r.over)
			}).Stop()
			for range 500 {
				time.Sleep(10 * time.Millisecond)
				r.least = min(r.least, session.Remaining())
			}
		})
	})
	return r
}

func TestSessionGetsPastCutOffNodeBehindBalancer(t *testing.T) {
	t.Parallel()
	for _, hold := range leaderHolds {
		for misses := range conn.MaxExtraDials + 1 {
			r := leaderLoss{
				nodes: []string{"a"}, span: time.Hour, hold: hold, roundTrip: 5 * time.Millisecond,
				route: func(dial int) string {
					if dial <= misses {
						return "a"
					}
					return "c"
				},
			}.run(t)
			if r.least < lockCommandInterval || r.dials > misses+2 {
				t.Errorf("hold %v, %d connections to the cut-off node: %v were left, after %d dials",
					hold, misses, r.least, r.dials)
			}
		}
	}
}

// In an election, every node lacks a leader, and the search for a better one must cost no time.
func TestSearchForLeaderDelaysNoKeepalive(t *testing.T) {
	t.Parallel()
	const ms = time.Millisecond
	const maxPause = DefaultSessionTTL / 6 / 8 // after a failed keepalive
	all := []string{"a", "b", "c"}
	for name, route := range map[string]func(int) string{
		"one node": func(int) string { return "a" },
		"in turn":  func(dial int) string { return all[(dial-1)%3] },
	} {
		for _, roundTrip := range []time.Duration{ms, 30 * ms, 100 * ms} {
			for _, span := range []time.Duration{300 * ms, 1200 * ms, 2200 * ms, time.Hour} {
				r := leaderLoss{all, span, leaderHolds[0], roundTrip, route}.run(t)
				// Each reconnect costs a dial, and so may the question about its silence.
				maxDials := conn.MaxExtraDials + 2*int(min(span, 5*time.Second)/r.hold)
				if r.gap > maxPause+3*roundTrip || r.dials > maxDials ||
					span < 2500*ms && r.least < lockCommandInterval {
					t.Errorf("%s, round trip %v, election of %v: a gap of %v, %d dials, and %v left",
						name, roundTrip, span, r.gap, r.dials, r.least)
				}
			}
		}
	}
}
