package client

import (
	"context"
	"fmt"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// behindBalancer opens a session whose node then goes silent. The next misses connections reach
// that node too. With accepts, the balancer accepts them itself, as a proxy does.
func behindBalancer(t *testing.T, misses int64, accepts bool, test func(*Session, *atomic.Int64)) {
	synctest.Test(t, func(t *testing.T) {
		cluster := newFakeCluster()
		var redials atomic.Int64
		redials.Store(-1)
		c := dialFake(t, cluster, func(options *Options) {
			options.Endpoints = []string{"balancer"}
			options.Dialer = func(ctx context.Context, _ string) (net.Conn, error) {
				switch n := redials.Add(1); {
				case n > misses:
					return cluster.dial(ctx, "healthy")
				case n == 0 || accepts:
					return cluster.dial(ctx, "silent")
				}
				<-ctx.Done()
				return nil, ctx.Err()
			}
		})
		defer finish(t, cluster, c)
		options := SessionOptions{RenewInterval: DefaultSessionTTL / 4} // as in coordd lock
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
	for _, accepts := range []bool{false, true} {
		for misses := range int64(8) {
			t.Run(fmt.Sprint(accepts, misses), func(t *testing.T) {
				behindBalancer(t, misses, accepts, func(session *Session, redials *atomic.Int64) {
					for range 1500 {
						// With a quarter of the TTL left, coordd lock stops its command.
						time.Sleep(10 * time.Millisecond)
						if left := session.Remaining(); left < DefaultSessionTTL/4 {
							t.Errorf("%v are left after %d dials", left, redials.Load())
							return
						}
					}
					if redials.Load() != misses+1 {
						t.Errorf("%d dials, want %d", redials.Load(), misses+1)
					}
				})
			})
		}
	}
}

func TestOutageBehindBalancerCausesFewDials(t *testing.T) {
	behindBalancer(t, 1000, true, func(_ *Session, redials *atomic.Int64) {
		time.Sleep(DefaultSessionTTL)
		if got := redials.Swap(0); got > maxExtraDials+6 {
			t.Errorf("%d dials while the session lived", got)
		}
		time.Sleep(10 * followPause)
		if got := redials.Load(); got > 10 {
			t.Errorf("%d dials for 10 probes", got)
		}
	})
}
