package main

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/coordd/coordd/client"
)

// fleet is a pool with its workers and a router.
type fleet struct {
	endpoints []string
	pool      *client.Pool
	router    *client.Router
	clients   []*client.Client
	workers   sync.Map     // ID to *worker
	grants    atomic.Int64 // calls of OnAssigned
}

// worker needs loadTime for each partition, before or after it is assigned.
type worker struct {
	*client.Worker
	fleet    *fleet
	loadTime time.Duration
	loaded   sync.Map // partitions
	served   atomic.Int64
}

func newFleet(
	ctx context.Context, endpoints []string, name string, settings client.PoolSettings,
) (*fleet, error) {
	f := &fleet{endpoints: endpoints}
	c, err := f.dial(ctx)
	if err != nil {
		return nil, err
	}
	f.pool = c.Pool(name)
	if _, err = f.pool.Create(ctx, settings); err == nil {
		f.router, err = f.pool.Router(ctx)
	}
	if err != nil {
		f.close()
		return nil, err
	}
	return f, nil
}

func (f *fleet) dial(ctx context.Context) (*client.Client, error) {
	c, err := client.Dial(ctx, client.Options{Endpoints: f.endpoints})
	if err == nil {
		f.clients = append(f.clients, c)
	}
	return c, err
}

func (f *fleet) close() {
	for _, c := range f.clients {
		_ = c.Close() // the nodes end soon
	}
}

// join adds the workers with the numbers from first to last.
func (f *fleet) join(
	ctx context.Context, first, last int, loadTime time.Duration,
) (*worker, error) {
	var w *worker
	for number := first; number <= last; number++ {
		c, err := f.dial(ctx)
		if err != nil {
			return nil, err
		}
		w = &worker{fleet: f, loadTime: loadTime}
		config := client.WorkerConfig{ID: fmt.Sprint("worker-", number)}
		config.Session.TTL = time.Minute // the load of this process must not end sessions
		if w.Worker, err = c.Pool(f.pool.Name()).Join(ctx, config, w); err != nil {
			return nil, err
		}
		f.workers.Store(config.ID, w)
	}
	return w, nil
}

// settle waits until every worker serves what it should own.
func (f *fleet) settle(ctx context.Context) error {
	for {
		info, err := f.pool.Info(ctx)
		if err != nil {
			return err
		}
		settled := info.Settled()
		for _, member := range info.Workers {
			w, _ := f.workers.Load(member.ID)
			settled = settled && member.Target > 0 && len(w.(*worker).Owned()) == member.Target
		}
		if settled {
			return nil
		}
		time.Sleep(50 * time.Millisecond)
	}
}

// request sends one request to the owner of a key.
func (f *fleet) request(ctx context.Context, key string) error {
	return f.router.Do(ctx, key, func(ctx context.Context, to client.Route) error {
		found, ok := f.workers.Load(to.Owner.ID)
		if !ok {
			return errors.New("the owner is unknown")
		}
		w := found.(*worker)
		return w.DoFor(ctx, to.Incarnation, key, func(context.Context, uint64) error {
			w.served.Add(1)
			return nil
		})
	})
}

// OnPrepare implements client.PoolPreparer.
func (w *worker) OnPrepare(_ context.Context, partition int, _ client.Member) {
	time.Sleep(w.loadTime)
	w.loaded.Store(partition, true)
}

// OnDiscard implements client.PoolPreparer.
func (w *worker) OnDiscard(partition int) { w.loaded.Delete(partition) }

// OnAssigned implements client.PoolHandler.
func (w *worker) OnAssigned(_ context.Context, partition int, _ uint64) {
	w.fleet.grants.Add(1)
	if _, loaded := w.loaded.LoadAndDelete(partition); !loaded {
		time.Sleep(w.loadTime)
	}
}

// OnRevoked implements client.PoolHandler.
func (w *worker) OnRevoked(context.Context, int, uint64) {}
