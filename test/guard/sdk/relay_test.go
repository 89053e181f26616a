package sdk

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/coordd/coordd/internal/testkit/process"
	"github.com/coordd/coordd/internal/testkit/relay"
)

const (
	outboxPool = "outbox"
	// samplePartitions is the size of the samples' pools.
	samplePartitions = 32
)

// repeatUntilStopped calls step with a growing count, until the returned function is called.
func repeatUntilStopped(t *testing.T, pause time.Duration, step func(count int)) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		for count := 0; ctx.Err() == nil; count++ {
			step(count)
			time.Sleep(pause)
		}
	})
	stop = func() {
		cancel()
		running.Wait()
	}
	t.Cleanup(stop)
	return stop
}

// awaitShares waits until these workers, and no others, own equal parts of a sample's pool.
func (d *deployment) awaitShares(t *testing.T, pool string, workers ...string) {
	t.Helper()
	await(t, fmt.Sprint("the shares of ", workers), func() bool {
		info, _ := d.operator.Pool(pool).Info(t.Context()) // the first worker creates the pool
		owned := map[string]int{}
		for _, worker := range info.Workers {
			owned[worker.ID] = worker.Owned - worker.Draining
		}
		for _, id := range workers {
			if owned[id] != samplePartitions/len(workers) {
				return false
			}
		}
		return true
	})
}

// awaitHealth waits until the cluster knows whether the only worker of a pool is healthy.
func (d *deployment) awaitHealth(t *testing.T, pool string, healthy bool) {
	t.Helper()
	await(t, fmt.Sprint("the worker's health to be ", healthy), func() bool {
		info, err := d.operator.Do(t.Context(), "POOL.INFO", pool)
		check(t, err)
		value, _ := info.Lookup("unhealthy_workers")
		unhealthy, _ := value.Int()
		return (unhealthy == 0) == healthy
	})
}

// testRelay runs an outbox relay through a pause, an outage of its database and a hand-over.
func (s sample) testRelay(t *testing.T) {
	t.Parallel()
	_, err := s.database.Exec("INSERT INTO outbox (part, payload) VALUES ($1, '')", samplePartitions)
	if err == nil {
		t.Error("the outbox accepted a row of a partition that no relay has")
	}
	_, err = s.database.Exec("TRUNCATE outbox, published RESTART IDENTITY")
	check(t, err)
	// The relay of the next language must not wait because of this one's failures.
	t.Cleanup(func() { s.deletePool(t, outboxPool) })
	stopProducer := repeatUntilStopped(t, 200*time.Millisecond, func(int) {
		const insert = `INSERT INTO outbox (part, payload)
			SELECT part, part::text FROM generate_series(0, $1 - 1) AS part`
		if _, err := s.database.Exec(insert, samplePartitions); err != nil {
			t.Error(err)
		}
	})
	awaitPublished := func() {
		last := s.value(t, "SELECT last_value FROM outbox_id_seq")
		await(t, "the messages up to "+last, func() bool {
			return s.value(t, "SELECT count(*) FROM published WHERE id <= $1", last) == last
		})
	}
	link, err := relay.New(s.databaseAddress)
	check(t, err)
	t.Cleanup(link.Close)
	first := &instance{s.deployment.start(t, process.Spec{
		Path: s.command[0], Args: append(slices.Clone(s.command[1:]), "first"),
		Dir: s.dir, Env: databaseEnv(link.Address),
	})}
	s.awaitShares(t, outboxPool, "first")
	awaitPublished()

	for _, signal := range []syscall.Signal{syscall.SIGTERM, syscall.SIGINT} {
		leaving := s.start(t, nil, "leaving")
		s.awaitShares(t, outboxPool, "first", "leaving")
		awaitPublished()
		leaving.stopWith(t, signal)
		info, err := s.operator.Pool(outboxPool).Info(t.Context())
		check(t, err)
		if len(info.Workers) != 1 {
			t.Fatalf("after the signal %q, the relay exited without leaving its pool: %+v",
				signal, info.Workers)
		}
	}

	guard := statementWith("coordd_fence")
	paused := s.start(t, guard, "paused")
	paused.pause(t, guard, func() {
		await(t, "the end of the paused relay's session", func() bool {
			info, err := s.operator.Pool(outboxPool).Info(t.Context())
			return err == nil && len(info.Workers) == 1
		})
		awaitPublished()
	})
	await(t, "the refusal of the late transaction", func() bool {
		output := paused.output()
		// In Node.js, the statement's own timeout has also passed during the pause.
		return strings.Contains(output, "is stale") || strings.Contains(output, "idle-in-transaction") ||
			strings.Contains(output, "Query read timeout")
	})
	paused.terminate(t)

	link.Cut()
	link.Reset()
	s.awaitHealth(t, outboxPool, false)
	link.Mend()
	s.awaitHealth(t, outboxPool, true)
	stopProducer()
	awaitPublished()
	first.terminate(t)

	const disorder = `SELECT count(*) FROM (
		SELECT id <= lag(id) OVER part OR token < lag(token) OVER part AS wrong
		FROM published WINDOW part AS (PARTITION BY payload ORDER BY position)) AS rows WHERE wrong`
	if count := s.value(t, disorder); count != "0" {
		t.Errorf("%s messages were repeated, out of order, or sent with an older token", count)
	}
}

func (d *deployment) deletePool(t *testing.T, name string) {
	ctx := context.WithoutCancel(t.Context())
	pool := d.operator.Pool(name)
	info, err := pool.Info(ctx)
	if err == nil {
		err = pool.Delete(ctx, info.Incarnation)
	}
	if err != nil {
		t.Error(err)
	}
}
