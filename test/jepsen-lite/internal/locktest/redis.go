package locktest

import (
	"context"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/coordd/coordd/internal/freeport"
	"github.com/coordd/coordd/internal/testkit"
	"github.com/coordd/coordd/internal/testkit/localcluster"
	"github.com/coordd/coordd/internal/testkit/process"
	"github.com/coordd/coordd/internal/testkit/respclient"
	"github.com/coordd/coordd/test/jepsen-lite/network"
)

// serverTimeout limits a command of the harness.
const serverTimeout = 5 * time.Second

// redisServer is a redis-server without an append-only file, which is Redis's default.
type redisServer struct {
	name, address string
	child         *process.Process
}

func (s *redisServer) do(words ...string) (string, error) {
	reply, err := respclient.Once(s.address, serverTimeout, words...)
	if err = errors.Join(err, reply.Err()); err != nil {
		return "", fmt.Errorf("%s on %s: %w", words[0], s.name, err)
	}
	return string(reply.Text), nil
}

// redisServers has what the two systems of Redis servers share.
type redisServers struct {
	*trial
	all []*redisServer
}

func newRedisServers(t *trial, count int) (redisServers, error) {
	servers := redisServers{trial: t}
	for i := range count {
		address, err := freeport.Address()
		if err != nil {
			return servers, err
		}
		name := "redis" + strconv.Itoa(i+1)
		servers.all = append(servers.all, &redisServer{name: name, address: address})
	}
	return servers, nil
}

func (r redisServers) servers() map[string]string {
	addresses := map[string]string{}
	for _, server := range r.all {
		addresses[server.name] = server.address
	}
	return addresses
}

// each runs a function for all servers at the same time, so that a restart is over while the
// holder is still inside.
func (r redisServers) each(do func(*redisServer) error) error {
	errs := make([]error, len(r.all))
	var running sync.WaitGroup
	for i, server := range r.all {
		running.Go(func() { errs[i] = do(server) })
	}
	running.Wait()
	return errors.Join(errs...)
}

func (r redisServers) heal(ctx context.Context) error {
	return r.each(func(server *redisServer) error {
		if server.child != nil && server.child.Running() {
			return nil
		}
		spec, err := localcluster.RedisSpec(server.name, server.address,
			filepath.Join(r.dataDir, server.name), "--repl-diskless-sync-delay", "0")
		if err == nil {
			server.child, err = localcluster.StartServer(ctx, r.group, spec, server.address)
		}
		return err
	})
}

func (r redisServers) killAll() {
	_ = r.each(func(server *redisServer) error {
		if server.child != nil {
			server.child.Kill()
		}
		return nil
	})
}

// redlockServers are independent of each other. Their faults affect a minority.
type redlockServers struct{ redisServers }

func (r *redlockServers) endpoints() int { return len(r.all) }

func (r *redlockServers) route(_ string, endpoint int) []string {
	return []string{r.all[endpoint].name}
}

func (r *redlockServers) stopReplication(context.Context) error { return nil }

func (r *redlockServers) failover(ctx context.Context) error {
	r.note("replace %s with an empty server", r.all[0].name)
	r.all[0].child.Kill()
	return r.heal(ctx)
}

func (r *redlockServers) partition(_ context.Context, holder string) error {
	for _, server := range r.all[:len(r.all)/2] {
		r.note("cut %s off from all workers but %s", server.name, holder)
		for _, worker := range r.names {
			if worker != holder {
				r.setLink(worker, server.name, network.Client, cut)
			}
		}
	}
	return nil
}

// redisPair is a primary with an asynchronous replica. The harness does what Sentinel would do: it
// promotes the replica and sends the workers there.
type redisPair struct {
	redisServers
	primary, replica *redisServer
	// replication has the address of each server for its replica, which faults can cut.
	replication map[*redisServer]string
	routes      sync.Map // the name of each worker's server
}

// replicaLink names the side of a replication link that dials.
const replicaLink = "replica"

func newRedisPair(t *trial) (*redisPair, error) {
	servers, err := newRedisServers(t, 2)
	if err != nil {
		return nil, err
	}
	r := &redisPair{
		redisServers: servers, primary: servers.all[0], replica: servers.all[1],
		replication: map[*redisServer]string{},
	}
	for _, server := range r.all {
		if r.replication[server], err = freeport.Address(); err != nil {
			return nil, err
		}
		err = t.links.Listen(network.Peer, server.name, r.replication[server], server.address,
			network.From(replicaLink))
		if err != nil {
			return nil, err
		}
	}
	return r, nil
}

func (r *redisPair) endpoints() int { return 1 }

func (r *redisPair) route(worker string, _ int) []string {
	name, _ := r.routes.Load(worker)
	return []string{fmt.Sprint(name)}
}

// redirect sends all workers except one to the primary.
func (r *redisPair) redirect(except string) {
	for _, worker := range r.names {
		if worker == except {
			continue
		}
		if before, _ := r.routes.Swap(worker, r.primary.name); before != r.primary.name {
			r.proxy.disconnect(worker)
		}
	}
}

func (r *redisPair) heal(ctx context.Context) error {
	if err := r.redisServers.heal(ctx); err != nil {
		return err
	}
	r.redirect("")
	host, port, err := net.SplitHostPort(r.replication[r.primary])
	if err != nil {
		return err
	}
	for { // a server that has just started may still be loading
		info := ""
		if _, err = r.replica.do("REPLICAOF", host, port); err == nil {
			info, err = r.replica.do("INFO", "replication")
		}
		if strings.Contains(info, "master_link_status:up") {
			return nil
		}
		if ended := testkit.Sleep(ctx, 100*time.Millisecond); ended != nil {
			return fmt.Errorf("%s does not replicate: %w", r.replica.name, errors.Join(ended, err))
		}
	}
}

func (r *redisPair) stopReplication(context.Context) error {
	r.note("cut the primary %s off from its replica", r.primary.name)
	r.setLink(replicaLink, r.primary.name, network.Peer, cut)
	return nil
}

func (r *redisPair) promote(except string) error {
	if _, err := r.replica.do("REPLICAOF", "NO", "ONE"); err != nil {
		return err
	}
	r.primary, r.replica = r.replica, r.primary
	r.note("promote %s", r.primary.name)
	r.redirect(except)
	return nil
}

func (r *redisPair) failover(context.Context) error {
	r.note("kill the primary %s", r.primary.name)
	r.primary.child.Kill()
	return r.promote("")
}

func (r *redisPair) partition(ctx context.Context, holder string) error {
	return errors.Join(r.stopReplication(ctx), r.promote(holder))
}
