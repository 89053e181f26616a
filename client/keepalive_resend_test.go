package client

import (
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/internal/testkit/testsize"
)

func TestSessionsSurviveWhileOnlyKeepalivesAreAnsweredInTime(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for _, queue := range []time.Duration{time.Second, 2 * time.Second, 6 * time.Second, time.Minute} {
		for _, sessions := range []int{1, 10, 100} {
			t.Run(fmt.Sprintf("%v/%d", queue, sessions), func(t *testing.T) {
				withLoadedCluster(t, clusterTiming{}, 1, func(t *testing.T, c *loadedCluster) {
					for len(c.sessions) < sessions {
						time.Sleep(30 * time.Millisecond)
						c.sessions = append(c.sessions, openSession(t, c.clients[0], 10*time.Second))
					}
					c.setTiming(clusterTiming{queue: queue, link: 300 * time.Millisecond})
					const seconds = 30
					for range seconds * 50 { // these requests are not subject to the limit of acquires
						go func() { _, _ = c.clients[0].Do(t.Context(), "SET", "key", "value") }()
						time.Sleep(time.Second / 50)
					}
					if sent := c.keepalives.Load(); sent > int64(seconds*sessions) {
						t.Errorf("%d keepalives were sent, want at most one per session and second", sent)
					}
					if dials := c.dials.Load(); dials > seconds*2/3 || queue == time.Second && dials > 1 {
						t.Errorf("the client opened %d connections", dials)
					}
					c.setTiming(clusterTiming{})
				})
			})
		}
	}
}

func TestReconnectResendsOnlyUnansweredKeepalives(t *testing.T) {
	t.Parallel()
	const link = time.Second // the first keepalive is sent at 3.3 s, and answered at 4.3 s
	for at, want := range map[int]int64{2: 1, 4: 2, 5: 1} {
		withLoadedCluster(t, clusterTiming{}, 1, func(t *testing.T, c *loadedCluster) {
			c.setTiming(clusterTiming{link: link})
			time.Sleep(time.Duration(at) * time.Second)
			one := c.clients[0]
			one.conns.Leave(one.conns.Current())
			c.burst(1, 0)
			time.Sleep(6500*time.Millisecond - c.elapsed())
			if sent := c.keepalives.Load(); sent != want {
				t.Errorf("with a reconnect at %d s, %d keepalives were sent, want %d", at, sent, want)
			}
		})
	}
}

func TestSessionsSurviveRepliesThatTakeOverAThirdOfTheTTL(t *testing.T) {
	t.Parallel()
	for _, percent := range []int{3, 31, 35, 40} {
		t.Run(fmt.Sprint(percent), func(t *testing.T) {
			withLoadedCluster(t, clusterTiming{}, 1, func(t *testing.T, c *loadedCluster) {
				const ttl = 10 * time.Second
				for range 9 {
					time.Sleep(ttl / 30)
					c.sessions = append(c.sessions, openSession(t, c.clients[0], ttl))
				}
				c.setTiming(clusterTiming{link: ttl * time.Duration(percent) / 100})
				time.Sleep(6 * ttl)
			})
		})
	}
}

// A keepalive would keep the locks of a lost session from their next holders for another TTL.
func TestReconnectDoesNotRenewALostSession(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := newFakeCluster()
		var suspended atomic.Int64
		c := dialFake(t, cluster, func(o *Options) {
			o.Clock = func() time.Duration { return cluster.clock() + time.Duration(suspended.Load()) }
		})
		defer finish(t, cluster, c)
		openSession(t, c, 10*time.Second)
		cluster.script(func(_ string, words []string) requestOutcome {
			if words[0] == "SESSION.RENEW" {
				return ignored
			}
			return answered
		})
		time.Sleep(3400 * time.Millisecond) // the first keepalive is unanswered
		cluster.script(nil)
		suspended.Store(int64(time.Minute))
		c.conns.Leave(c.conns.Current())
		if _, err := c.Do(t.Context(), "PING"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		if renewals := cluster.commands("SESSION.RENEW"); renewals != 0 {
			t.Errorf("the lost session was renewed %d times", renewals)
		}
	})
}
