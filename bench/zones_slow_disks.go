package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/coordd/coordd/internal/testkit"
)

const (
	// throttledWrite is the time of a device write in the slow-disks scenario.
	throttledWrite = 600 * time.Millisecond
	// throttledTimeout is the time after which an acquire on such disks counts as failed.
	throttledTimeout = 5 * time.Second
)

// measureSlowDisks gives each system one long turn, because a request takes about a second.
func (z *zonesRun) measureSlowDisks(ctx context.Context) error {
	if !z.has(scenarioSlowDisks) {
		return nil
	}
	duration := 3 * time.Duration(z.rounds) * z.duration
	return z.withClusters(ctx, z.delays, func(clusters []*zonedCluster) error {
		pooled, err := z.interleave(scenarioSlowDisks, 1, clusters,
			func(c *zonedCluster, _ int) (observations, error) { return c.throttled(ctx, duration) })
		if err != nil {
			return err
		}
		slow := z.delays
		slow.write = throttledWrite
		z.table.addLatencies(scenario{
			name: scenarioSlowDisks, refusals: true,
			title: fmt.Sprintf("One caller, device writes of %d ms", throttledWrite.Milliseconds()),
		}, slow.commit(), pooled)
		return nil
	})
}

// throttled has one caller acquire free locks while all disks are slow. Failures are its result.
func (c *zonedCluster) throttled(
	ctx context.Context, duration time.Duration,
) (o observations, err error) {
	ctx, cancel := context.WithTimeout(ctx, duration+turnTimeout)
	defer cancel()
	zones, before, err := c.leaderFirst(ctx)
	if err != nil {
		return o, err
	}
	client, err := c.connect(ctx, zones[0])
	if err != nil {
		return o, err
	}
	defer client.close(ctx)
	if err := c.setWriteDelay(throttledWrite); err != nil {
		return o, err
	}
	r := &recorder{duration: duration}
	err = r.loop(ctx, 1, func(ctx context.Context, _ int) error {
		start := time.Now()
		attempt, cancel := context.WithTimeout(ctx, throttledTimeout)
		defer cancel()
		if _, err := client.lock(attempt, newLockName()); err != nil {
			r.recordRefusal(start)
			return testkit.Sleep(ctx, throttledWrite) // a lost session fails at once
		}
		r.record(start)
		return nil
	})
	if err := errors.Join(err, c.setWriteDelay(c.delays.write)); err != nil {
		return o, err
	}
	term, err := c.servers.Term(ctx)
	return observations{latencies: r.latencies, refused: r.refused, elections: term - before.Term}, err
}

func (c *zonedCluster) setWriteDelay(delay time.Duration) (err error) {
	for _, z := range c.zones {
		err = errors.Join(err, z.disk.SetDelay(delay))
	}
	return err
}
