package client

import (
	"context"
	"fmt"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/client/internal/conn"
	"github.com/coordd/coordd/internal/dial"
)

// balancer describes a load balancer that keeps using a silent node.
type balancer struct {
	addresses int
	misses    int64 // new connections that reach the silent node
	accepts   bool  // it accepts those connections itself, as a proxy does
	named     bool  // the addresses are those of one host name
}

// run opens a session whose node then goes silent. test also gets the number of new connections.
func (b balancer) run(t *testing.T, options SessionOptions, test func(*Session, *atomic.Int64)) {
	synctest.Test(t, func(t *testing.T) {
		cluster := newFakeCluster()
		var redials atomic.Int64
		redials.Store(-1)
		c := dialFake(t, cluster, func(options *Options) {
			options.Endpoints = []string{"a", "b", "c"}[:b.addresses]
			if b.named {
				lookup := func(context.Context, string) ([]string, error) {
					return []string{"127.0.0.1", "127.0.0.2", "127.0.0.3"}[:b.addresses], nil
				}
				options.Endpoints = []string{"nodes.test:7379"}
				options.resolver = &dial.Resolver{Lookup: lookup}
			}
			options.Dialer = func(ctx context.Context, _ string) (net.Conn, error) {
				switch n := redials.Add(1); {
				case n > b.misses:
					return cluster.dial(ctx, "healthy")
				case n == 0 || b.accepts:
					return cluster.dial(ctx, "silent")
				}
				<-ctx.Done()
				return nil, ctx.Err()
			}
		})
		defer finish(t, cluster, c)
		session, err := c.OpenSession(t.Context(), options)
		if err != nil {
			t.Fatal(err)
		}
		cluster.script(func(endpoint string, _ []string) requestOutcome {
			if endpoint == "silent" {
				return ignored
			}
			return answered
		})
		test(session, &redials)
	})
}

func TestSessionOutlastsSilentNodeBehindBalancer(t *testing.T) {
	t.Parallel()
	var balancers []balancer
	for addresses := 1; addresses < conn.NodeListSize; addresses++ {
		for misses := range int64(8) {
			balancers = append(balancers,
				balancer{addresses, misses, false, false}, balancer{addresses, misses, true, false})
		}
	}
	for options, reserve := range map[SessionOptions]time.Duration{
		{}: 100 * time.Millisecond,
		// With 5 s, a handshake would start at the very instant at which a keepalive times out.
		{TTL: 5500 * time.Millisecond}: 100 * time.Millisecond,
		{TTL: time.Minute}:             time.Second,
		// With a quarter of the TTL left, coordd lock stops its command.
		{RenewInterval: DefaultSessionTTL / 4}: DefaultSessionTTL / 4,
	} {
		for _, b := range balancers {
			t.Run(fmt.Sprint(options.TTL, options.RenewInterval, b), func(t *testing.T) {
				b.run(t, options, func(session *Session, redials *atomic.Int64) {
					for range 1500 {
						time.Sleep(session.timing.Lease() / 1000)
						if left := session.Remaining(); left < reserve {
							t.Errorf("%v are left after %d dials", left, redials.Load())
							return
						}
					}
					if redials.Load() != b.misses+1 {
						t.Errorf("%d dials, want %d", redials.Load(), b.misses+1)
					}
				})
			})
		}
	}
}

func TestReconnectIsSequentialWhileSessionHasTime(t *testing.T) {
	for addresses := 1; addresses <= 3; addresses++ {
		for _, ttl := range []time.Duration{DefaultSessionTTL, 10 * DefaultSessionTTL} {
			b := balancer{addresses: addresses, misses: 1000, accepts: true}
			b.run(t, SessionOptions{TTL: ttl}, func(session *Session, redials *atomic.Int64) {
				const step = DefaultDialTimeout * 9 / 10
				for session.Remaining() > extraDialWindow+step {
					before := redials.Load()
					time.Sleep(step)
					if got := redials.Load() - before; got > 1 {
						t.Errorf("%d addresses: %d dials with %v left", addresses, got, session.Remaining())
					}
				}
			})
		}
	}
}

func TestReconnectToListedNodesIsAlwaysSequential(t *testing.T) {
	paused := balancer{addresses: conn.NodeListSize, misses: 1000, accepts: true}
	paused.run(t, SessionOptions{}, func(session *Session, redials *atomic.Int64) {
		<-session.Context().Done()
		if got := redials.Load(); got > 4 { // one a second, from half of the TTL on
			t.Errorf("%d dials while the session lived", got)
		}
	})
}

// Such a name is common in Kubernetes, where a headless service has an address for each node.
func TestReconnectCountsAddressesOfName(t *testing.T) {
	for _, count := range []int{conn.NodeListSize - 1, conn.NodeListSize} {
		paused := balancer{addresses: count, misses: 1000, accepts: true, named: true}
		paused.run(t, SessionOptions{}, func(session *Session, redials *atomic.Int64) {
			synctest.Wait()
			session.hurry <- struct{}{}
			<-session.Context().Done()
			if got := redials.Load(); (got > conn.MaxExtraDials) != (count < conn.NodeListSize) {
				t.Errorf("%d addresses: %d dials while the session lived", count, got)
			}
		})
	}
}

func TestOutageBehindBalancerCausesFewDials(t *testing.T) {
	for addresses := 1; addresses <= 3; addresses++ {
		b := balancer{addresses: addresses, misses: 1000, accepts: true}
		options := SessionOptions{RenewInterval: DefaultSessionTTL / 4}
		b.run(t, options, func(_ *Session, redials *atomic.Int64) {
			time.Sleep(DefaultSessionTTL)
			if got := redials.Swap(0); got > conn.MaxExtraDials+6 {
				t.Errorf("%d addresses: %d dials while the session lived", addresses, got)
			}
			time.Sleep(10 * conn.ProbeInterval)
			if got := redials.Load(); got > int64(10*addresses) {
				t.Errorf("%d addresses: %d dials for 10 probes", addresses, got)
			}
		})
	}
}
