package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/coordd/coordd/internal/testkit"
)

const (
	// slowWrite is the time of a device write in the failover scenario.
	slowWrite = 20 * time.Millisecond
	// settleTime is the least time between the start of a node and the next kill.
	settleTime = 1500 * time.Millisecond
	// attemptInterval is the time between two acquires around a kill.
	attemptInterval = 10 * time.Millisecond
)

// failover kills the leader under load and restarts it. Its one latency is the time from the kill
// to the first grant of an acquire that started after it.
func (c *zonedCluster) failover(ctx context.Context) (o observations, err error) {
	ctx, cancel := context.WithTimeout(ctx, turnTimeout)
	defer cancel()
	if err := testkit.Sleep(ctx, settleTime-time.Since(c.readyAt)); err != nil {
		return o, err
	}
	zones, before, err := c.leaderFirst(ctx)
	if err != nil {
		return o, err
	}
	var clients [2]locker
	for i := range clients {
		if clients[i], err = c.connect(ctx, zones[1+i]); err != nil {
			return o, err
		}
		defer clients[i].close(ctx)
	}
	pause, err := pauseAfter(ctx, zones[0].kill, func(ctx context.Context) error {
		_, err := clients[rand.N(len(clients))].lock(ctx, newLockName())
		return err
	})
	if err != nil {
		return o, err
	}
	term, err := c.servers.Term(ctx)
	if err != nil {
		return o, err
	}
	o.latencies = []time.Duration{pause}
	if term > before.Term+1 {
		o.splitVotes = 1
	}
	return o, c.restart(ctx, zones[0])
}

// pauseAfter injects a fault under load, and returns the time until a later request succeeds.
// Requests do not wait for each other, so the result depends on no client timeout.
func pauseAfter(ctx context.Context, fault func() error, send request) (time.Duration, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	attempts, inject := time.Tick(attemptInterval), time.After(100*time.Millisecond+randomPause())
	succeeded := make(chan struct{})
	var injected time.Time
	for {
		select {
		case <-inject:
			if err := fault(); err != nil {
				return 0, err
			}
			injected = time.Now()
		case <-attempts:
			counts := !injected.IsZero()
			go func() {
				if send(ctx) == nil && counts {
					select {
					case succeeded <- struct{}{}:
					case <-ctx.Done():
					}
				}
			}()
		case <-succeeded:
			return time.Since(injected), nil
		case <-ctx.Done():
			return 0, fmt.Errorf("no acquire succeeded after the kill: %w", context.Cause(ctx))
		}
	}
}
