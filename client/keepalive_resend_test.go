package client

import (
	"fmt"
	"testing"
	"time"
)

func TestSessionsSurviveWhileOnlyKeepalivesAreAnsweredInTime(t *testing.T) {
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
	const link = time.Second // the first keepalive is sent at 3.3 s, and answered at 4.3 s
	for at, want := range map[int]int64{2: 1, 4: 2, 5: 1} {
		withLoadedCluster(t, clusterTiming{}, 1, func(t *testing.T, c *loadedCluster) {
			c.setTiming(clusterTiming{link: link})
			time.Sleep(time.Duration(at) * time.Second)
			one := c.clients[0]
			one.leave(one.established())
			c.burst(1, 0)
			time.Sleep(6500*time.Millisecond - c.elapsed())
			if sent := c.keepalives.Load(); sent != want {
				t.Errorf("with a reconnect at %d s, %d keepalives were sent, want %d", at, sent, want)
			}
		})
	}
}

func TestSessionsSurviveRepliesThatTakeOverAThirdOfTheTTL(t *testing.T) {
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
