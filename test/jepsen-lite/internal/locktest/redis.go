package locktest

import (
	"context"
	"fmt"
	"strings"
	"sync"

	"github.com/coordd/coordd/internal/testkit/redisset"
	"github.com/coordd/coordd/test/jepsen-lite/network"
	"github.com/coordd/coordd/transport/resp/wire"
)

// noReplicas is the error with which a primary refuses writes while it has no replica.
const noReplicas = "NOREPLICAS"

// redisSystem is five servers for Redlock, or a primary with replicas. The harness sends workers
// to the primary, as Sentinel would.
type redisSystem struct {
	*trial
	*redisset.Set
	routes sync.Map // the name of each worker's server, if there is a primary
}

func (r *redisSystem) servers() map[string]string {
	addresses := map[string]string{}
	for _, server := range r.Servers {
		addresses[server.Name] = server.Address
	}
	return addresses
}

// deciding returns the servers that grant locks.
func (r *redisSystem) deciding() []*redisset.Server {
	if primary := r.Primary(); primary != nil {
		return []*redisset.Server{primary}
	}
	return r.Servers
}

func (r *redisSystem) endpoints() int { return len(r.deciding()) }

func (r *redisSystem) route(worker string, endpoint int) []string {
	if name, found := r.routes.Load(worker); found {
		return []string{name.(string)}
	}
	return []string{r.Servers[endpoint].Name}
}

func (r *redisSystem) ask(_ context.Context, ignored string, words ...string) wire.Value {
	replies, counts := map[string]wire.Value{}, map[string]int{}
	for _, server := range r.deciding() {
		reply, err := query(server.Address, r.lock.Load().acquire.database, words...)
		if err == nil && reply.Type != wire.Nil && server.Name != ignored {
			replies[fmt.Sprint(reply)] = reply
			counts[fmt.Sprint(reply)]++
		}
	}
	return replies[mostFrequent(counts)]
}

// redirect sends workers to the primary.
func (r *redisSystem) redirect(workers []string) {
	for _, worker := range workers {
		if primary := r.Primary(); primary != nil && r.route(worker, 0)[0] != primary.Name {
			r.routes.Store(worker, primary.Name)
			r.proxies[worker].Disconnect()
		}
	}
}

func (r *redisSystem) heal(ctx context.Context) error {
	r.redirect(r.names)
	return r.Heal(ctx)
}

func (r *redisSystem) killAll() { redisset.Kill(r.Servers...) }

func (r *redisSystem) lagReplica(context.Context) error {
	if replicas := r.Replicas(); len(replicas) > 0 {
		r.note("cut the primary %s off from %s", r.Primary().Name, replicas[0].Name)
		r.Cut(replicas[0])
	}
	return nil
}

func (r *redisSystem) killPrimary(context.Context) (string, error) {
	server := r.deciding()[0]
	r.note("kill %s", server.Name)
	redisset.Kill(server)
	return server.Name, nil
}

func (r *redisSystem) partition(context.Context) (string, error) {
	if primary := r.Primary(); primary != nil {
		r.note("cut the primary %s off from its replicas", primary.Name)
		r.Cut(r.Replicas()...)
		return primary.Name, nil
	}
	for _, server := range r.Servers[len(r.Servers)/2+1:] {
		r.note("cut %s off from all workers but %s", server.Name, r.names[0])
		for _, worker := range r.names[1:] {
			r.setLink(worker, server.Name, network.Client, cut)
		}
	}
	return "", nil
}

// replace leaves one worker with the old primary if that still runs.
func (r *redisSystem) replace(ctx context.Context, _ string) error {
	old, workers := r.Primary(), r.names
	if old == nil {
		return nil
	}
	if err := r.Promote(ctx); err != nil {
		return err
	}
	if _, err := old.Do("PING"); err == nil {
		workers = workers[1:]
	}
	r.note("%s is the primary for %s", r.Primary().Name, strings.Join(workers, ", "))
	r.redirect(workers)
	return nil
}
