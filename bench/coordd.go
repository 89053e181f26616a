package main

import (
	"context"
	"os"
	"slices"

	"github.com/bsm/redislock"
	"github.com/redis/go-redis/v9"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/internal/testkit/localcluster"
	"github.com/coordd/coordd/test/compat/cluster"
)

// nodes returns the three-node cluster that all systems of a workplace share, and its client
// addresses with the leader's first.
func nodes(
	ctx context.Context, p *plan, place *workplace,
) (*cluster.Cluster, []string, error) {
	if place.coordd == nil {
		servers, err := startCluster(ctx, p, place)
		if err != nil {
			return nil, nil, err
		}
		place.coordd = servers
	}
	if p.proxy {
		return place.coordd, []string{place.coordd.Address}, nil
	}
	addresses, err := leaderFirst(ctx, &place.coordd.Cluster)
	return place.coordd, addresses, err
}

// findNodes is nodes or previousNodes.
type findNodes func(context.Context, *plan, *workplace) (*cluster.Cluster, []string, error)

// previousNodes is nodes for the previous release.
func previousNodes(
	ctx context.Context, p *plan, place *workplace,
) (*cluster.Cluster, []string, error) {
	older, there := *p, *place
	older.coordd, there.coordd = p.previous, place.previous
	if _, err := os.Stat(p.previous); err != nil && place.previous == nil {
		if older.coordd, err = localcluster.BuildCommit(ctx, p.previous, place.folder); err != nil {
			return nil, nil, err
		}
	}
	servers, addresses, err := nodes(ctx, &older, &there)
	place.previous = servers
	return servers, addresses, err
}

// startCluster starts a new cluster of three processes.
func startCluster(ctx context.Context, p *plan, place *workplace) (*cluster.Cluster, error) {
	if p.coordd == "" {
		var err error
		if p.coordd, err = localcluster.Build(ctx, place.folder); err != nil {
			return nil, err
		}
	}
	folder, err := place.subfolder()
	if err != nil {
		return nil, err
	}
	return cluster.StartCoordd(ctx, place.group, localcluster.Plan{
		Binary: p.coordd, Folder: folder, Nodes: 3, Flags: []string{"--log-store", p.logStore},
	})
}

// leaderFirst lists the client addresses with the leader's first, so that a single client always
// uses the leader.
func leaderFirst(ctx context.Context, servers *localcluster.Cluster) ([]string, error) {
	leader, _, err := servers.Leader(ctx)
	if err != nil {
		return nil, err
	}
	addresses := []string{leader.RedisAddr}
	for _, node := range servers.Nodes {
		if node != leader {
			addresses = append(addresses, node.RedisAddr)
		}
	}
	return addresses, nil
}

// redislockOn measures a Redis client on coordd.
func redislockOn(nodes findNodes) func(context.Context, *plan, *workplace) (system, error) {
	return func(ctx context.Context, p *plan, place *workplace) (system, error) {
		servers, addresses, err := nodes(ctx, p, place)
		if err != nil {
			return nil, err
		}
		return served(servers.Nodes, redislockCycle(p, addresses)), nil
	}
}

// redislockCycle spreads clients over the addresses.
func redislockCycle(p *plan, addresses []string) cycle {
	var lockers []*redislock.Client
	for _, address := range addresses {
		lockers = append(lockers, redislock.New(connect(address, p)))
	}
	options := &redislock.Options{RetryStrategy: redislock.LinearBackoff(pollInterval)}
	return func(ctx context.Context, client int, lock string) error {
		held, err := lockers[client%len(lockers)].Obtain(ctx, lock, lockTTL, options)
		if err != nil {
			return err
		}
		return held.Release(ctx)
	}
}

// connect opens a pool with one connection per client.
func connect(address string, p *plan) *redis.Client {
	return redis.NewClient(&redis.Options{Addr: address, PoolSize: p.mostClients()})
}

// dial connects the Go client to addresses[at], with the other addresses as fallbacks.
func dial(ctx context.Context, addresses []string, at int) (*client.Client, error) {
	at %= len(addresses)
	return client.Dial(ctx, client.Options{
		Endpoints: slices.Concat(addresses[at:], addresses[:at]), IgnoreLeader: true,
	})
}

// releaser ends a cycle of the Go client.
type releaser func(context.Context, *client.Held) error

func releaseNow(ctx context.Context, held *client.Held) error { return held.Release(ctx) }

// releaseLater does not wait. The client's next cycle takes the same lock, so the rate includes
// the commit of each release.
func releaseLater(_ context.Context, held *client.Held) error {
	held.ReleaseLater()
	return nil
}

// nativeAt measures the Go client, with a connection and a session on each of the given nodes. Node
// 0 is the leader.
func nativeAt(
	nodes findNodes, release releaser, at ...int,
) func(context.Context, *plan, *workplace) (system, error) {
	return func(ctx context.Context, p *plan, place *workplace) (system, error) {
		servers, addresses, err := nodes(ctx, p, place)
		if err != nil {
			return nil, err
		}
		var sessions []*client.Session
		for _, node := range at {
			conn, err := dial(ctx, addresses, node)
			if err != nil {
				return nil, err
			}
			session, err := conn.OpenSession(ctx, client.SessionOptions{TTL: lockTTL})
			if err != nil {
				return nil, err
			}
			sessions = append(sessions, session)
		}
		return served(servers.Nodes, func(ctx context.Context, client int, lock string) error {
			held, err := sessions[client%len(sessions)].Lock(ctx, lock)
			if err != nil {
				return err
			}
			return release(ctx, held)
		}), nil
	}
}
