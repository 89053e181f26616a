package poolservice

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/coordd/coordd/internal/testkit"
	"github.com/coordd/coordd/internal/testkit/localcluster"
)

const (
	sessionTTL = 10 * time.Second // the default
	// recovery is the time for reconnecting or for a rebalance.
	recovery = 4 * time.Second
	// observation is how long all keys must get answers once a fault may cost nothing more.
	observation = 8 * time.Second
	// healthyShare is what the healthy workers own beside one more.
	healthyShare = float64(healthyWorkers) / (healthyWorkers + 1)
)

// fault has the steps that follow the start of the healthy workers. onPool also measures.
type fault struct {
	about     string
	onCluster func(context.Context) error
	onPool    func(context.Context, *pool) error
}

var faults = []func(*rand.Rand, *localcluster.Cluster) fault{
	crashLoop, slowStart, hang, openStreams, vanish, outage,
}

func between(random *rand.Rand, low, high time.Duration) time.Duration {
	return (low + time.Duration(random.Int64N(int64(high-low)))).Round(10 * time.Millisecond)
}

func crashLoop(random *rand.Rand, _ *localcluster.Cluster) fault {
	life := between(random, 50*time.Millisecond, 300*time.Millisecond)
	pause := between(random, time.Second, 3*time.Second)
	newIDs, reserve := random.IntN(2) == 0, time.Duration(random.IntN(2))*time.Minute
	loop := func(ctx context.Context, p *pool) error {
		spec := workerSpec{ID: "extra", Life: life, Reserve: reserve}
		for i := 0; ctx.Err() == nil; i++ {
			if newIDs {
				spec.ID = fmt.Sprint("extra", i)
			}
			w, err := p.start(spec)
			if err != nil {
				return err
			}
			if err := w.Wait(ctx); i == 0 && exitCode(err) != crashCode {
				return fmt.Errorf("the worker did not crash as planned: %w", err)
			}
			_ = testkit.Sleep(ctx, pause)
		}
		return nil
	}
	return fault{
		about: fmt.Sprintf("a worker exits %v after each start (pause %v, new IDs %v, reserve %v)",
			life, pause, newIDs, reserve),
		onPool: func(ctx context.Context, p *pool) error {
			looping, stop := context.WithCancel(ctx)
			done := make(chan error)
			go func() { done <- loop(looping, p) }()
			p.measure(ctx, sessionTTL+observation, 1)
			stop()
			return <-done
		},
	}
}

// join measures while a worker joins, and then waits until it serves its share.
func join(ctx context.Context, p *pool, delay time.Duration) error {
	if _, err := p.start(workerSpec{ID: "extra", Delay: delay}); err != nil {
		return err
	}
	p.measure(ctx, delay+observation, 1)
	return p.awaitBalance(ctx, healthyWorkers+1)
}

func slowStart(random *rand.Rand, _ *localcluster.Cluster) fault {
	delay := between(random, 5*time.Second, 15*time.Second)
	return fault{
		about:  fmt.Sprintf("a worker needs %v to start", delay),
		onPool: func(ctx context.Context, p *pool) error { return join(ctx, p, delay) },
	}
}

func openStreams(random *rand.Rand, _ *localcluster.Cluster) fault {
	streamed := random.Perm(partitions)[random.IntN(partitions/2):]
	return fault{
		about: fmt.Sprintf("a worker joins while %d streams are open", len(streamed)),
		onPool: func(ctx context.Context, p *pool) error {
			for _, partition := range streamed {
				response, err := p.get(ctx, streamPath, partition)
				if err != nil {
					return err
				}
				defer func() { _ = response.Body.Close() }()
			}
			return join(ctx, p, 0)
		},
	}
}

// stopWorker lets a further worker get its share, and then stops it at a random point between two
// renewals. Its keys may be unserved until its session has expired.
func stopWorker(
	random *rand.Rand, about string, stop func(context.Context, *pool, *worker) error,
) fault {
	delay := between(random, 0, sessionTTL/3)
	return fault{about: about, onPool: func(ctx context.Context, p *pool) error {
		w, err := p.start(workerSpec{ID: "extra"})
		if err == nil {
			err = errors.Join(p.awaitBalance(ctx, healthyWorkers+1), testkit.Sleep(ctx, delay))
		}
		if err == nil {
			err = stop(ctx, p, w)
		}
		if err == nil {
			p.measure(ctx, sessionTTL+recovery, healthyShare)
			p.measure(ctx, observation, 1)
		}
		return err
	}}
}

func vanish(random *rand.Rand, _ *localcluster.Cluster) fault {
	return stopWorker(random, "a worker vanishes", func(_ context.Context, _ *pool, w *worker) error {
		w.Kill()
		return nil
	})
}

func hang(random *rand.Rand, _ *localcluster.Cluster) fault {
	return stopWorker(random, "a worker hangs", func(ctx context.Context, p *pool, w *worker) error {
		if p.kind == goWorkers {
			return w.Suspend()
		}
		// coordd renews the session of a hung command, so it keeps its share until it is restarted.
		if err := w.suspendCommand(); err != nil {
			return err
		}
		p.measure(ctx, recovery, healthyShare)
		w.Kill()
		return nil
	})
}

func outage(random *rand.Rand, servers *localcluster.Cluster) fault {
	length := between(random, sessionTTL, 2*sessionTTL)
	return fault{
		about: fmt.Sprintf("the cluster returns after an outage of %v", length),
		onCluster: func(ctx context.Context) error {
			for _, node := range servers.Nodes {
				node.Kill()
			}
			return errors.Join(testkit.Sleep(ctx, length), servers.Start(ctx))
		},
		onPool: func(ctx context.Context, p *pool) error {
			p.measure(ctx, recovery, 0)
			p.measure(ctx, observation, 1)
			return nil
		},
	}
}
