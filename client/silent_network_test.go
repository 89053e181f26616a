package client

import (
	"context"
	"fmt"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

// dialAfter returns a dialer whose attempts get no answer if they begin before the given time.
func (f *fakeCluster) dialAfter(
	restored func() time.Time,
) func(context.Context, string) (net.Conn, error) {
	return func(ctx context.Context, endpoint string) (net.Conn, error) {
		if time.Now().Before(restored()) {
			endpoint = "unreachable"
		}
		return f.dialByName(ctx, endpoint)
	}
}

// A new container's network may drop all packets at first. Each address allows it a dial timeout.
func TestDialOutlastsSilentNetwork(t *testing.T) {
	t.Parallel()
	for outage, connects := range map[time.Duration]bool{
		200 * time.Millisecond: true, time.Second: true, 2 * time.Second: true, time.Minute: false,
	} {
		synctest.Test(t, func(t *testing.T) {
			cluster, began := newFakeCluster(), time.Now()
			c, err := Dial(t.Context(), Options{
				Endpoints: []string{"a", "b", "c"}, Clock: cluster.clock,
				Dialer: cluster.dialAfter(func() time.Time { return began.Add(outage) }),
			})
			if took := time.Since(began); (err == nil) != connects || took > 3*time.Second {
				t.Errorf("outage of %v: Dial returned after %v: %v", outage, took, err)
			}
			if err == nil {
				finish(t, cluster, c)
			}
		})
	}
}

func TestCallOutlastsSilentNetwork(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const attempts, outage = 4, 11 * time.Second
		cluster, began := newFakeCluster(), time.Now()
		c := dialFake(t, cluster, func(options *Options) {
			options.MaxAttempts = attempts
			options.Dialer = cluster.dialAfter(func() time.Time {
				if len(cluster.connections()) == 0 {
					return began
				}
				return began.Add(outage)
			})
		})
		defer finish(t, cluster, c)
		cluster.cut("a")
		synctest.Wait()
		if _, err := c.Do(t.Context(), "PING"); err != nil {
			t.Errorf("after %v: %v", time.Since(began), err)
		}
	})
}

// connectedOnce returns a client that has had a connection, because a Dialer's first attempts do
// not overlap. Its later connections use dialUnlessDead.
func (f *fakeCluster) connectedOnce(t *testing.T, endpoints []string) *Client {
	t.Helper()
	dial := f.dial
	c, err := newClient(Options{
		Endpoints: endpoints,
		Dialer: func(ctx context.Context, endpoint string) (net.Conn, error) {
			return dial(ctx, endpoint)
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	opened, err := c.conns.Open(t.Context(), c.pushed)
	if err != nil {
		t.Fatal(err)
	}
	opened.Close()
	dial = f.dialUnlessDead
	return c
}

// Leases and watches connect under their callers' contexts.
func TestShortDeadlinesPassSilentAddresses(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := newFakeCluster()
		c := cluster.connectedOnce(t, []string{"unreachable", "hung", "c"})
		defer finish(t, cluster, c)
		for range 3 {
			ctx, cancel := context.WithTimeout(t.Context(), 500*time.Millisecond)
			opened, err := c.conns.Open(ctx, c.pushed)
			cancel()
			if err == nil {
				opened.Close()
				return
			}
		}
		t.Error("three attempts did not reach the third address")
	})
}

// The last address needs half of the deadline, and has less than that after the others' delays.
func TestShortDeadlinesReachLastAddress(t *testing.T) {
	t.Parallel()
	for _, endpoints := range [][]string{{"dead1", "200ms"}, {"dead1", "dead2", "200ms"}} {
		synctest.Test(t, func(t *testing.T) {
			cluster := newFakeCluster()
			c := cluster.connectedOnce(t, endpoints)
			defer finish(t, cluster, c)
			for range endpoints {
				ctx, cancel := context.WithTimeout(t.Context(), 400*time.Millisecond)
				opened, err := c.conns.Open(ctx, c.pushed)
				cancel()
				if err == nil {
					opened.Close()
					return
				}
			}
			t.Errorf("one attempt per address did not reach the last of %v", endpoints)
		})
	}
}

// dialOneAtATime returns a dialer with a mutex, whose connections take the given time.
func (f *fakeCluster) dialOneAtATime(
	connect time.Duration,
) func(context.Context, string) (net.Conn, error) {
	busy := make(chan struct{}, 1)
	return func(ctx context.Context, endpoint string) (net.Conn, error) {
		busy <- struct{}{}
		defer func() { <-busy }()
		if err := wait(ctx, connect); err != nil {
			return nil, err
		}
		return f.dialUnlessDead(ctx, endpoint)
	}
}

// Behind a Dialer's mutex, a dead address uses up the timeouts of the overlapping attempts.
func TestDialerWithMutexPassesDeadAddresses(t *testing.T) {
	t.Parallel()
	for _, endpoints := range [][]string{
		{"dead", "b", "c"}, {"dead1", "dead2", "c"}, {"dead1", "dead2", "dead3", "dead4", "e"},
	} {
		for _, connect := range []time.Duration{0, 400 * time.Millisecond, 900 * time.Millisecond} {
			t.Run(fmt.Sprint("Dial ", endpoints, connect), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					cluster := newFakeCluster()
					finish(t, cluster, dialFake(t, cluster, func(options *Options) {
						options.Endpoints, options.Dialer = endpoints, cluster.dialOneAtATime(connect)
					}))
				})
			})
			t.Run(fmt.Sprint("reconnect ", endpoints, connect), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					cluster := newFakeCluster()
					c := dialFake(t, cluster, func(options *Options) {
						options.Endpoints = append([]string{"old"}, endpoints...)
						options.Dialer = cluster.dialOneAtATime(connect)
					})
					defer finish(t, cluster, c)
					cluster.cut("old")
					synctest.Wait()
					if _, err := c.Do(t.Context(), "PING"); err != nil {
						t.Error(err)
					}
				})
			})
		}
	}
}
