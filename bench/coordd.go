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

// nodes returns the three-node cluster that all systems of a workplace share.
func nodes(ctx context.Context, p *plan, place *workplace) (*cluster.Cluster, endpoints, error) {
	if place.coordd == nil {
		servers, err := startCluster(ctx, p, place)
		if err != nil {
			return nil, endpoints{}, err
		}
		place.coordd = servers
	}
	if p.proxy {
		return place.coordd, endpoints{[]string{place.coordd.Address}, place.coordd.App}, nil
	}
	to, err := leaderFirst(ctx, &place.coordd.Cluster)
	return place.coordd, to, err
}

// findNodes is nodes or previousNodes.
type findNodes func(context.Context, *plan, *workplace) (*cluster.Cluster, endpoints, error)

// previousNodes is nodes for the previous release.
func previousNodes(
	ctx context.Context, p *plan, place *workplace,
) (*cluster.Cluster, endpoints, error) {
	older, there := *p, *place
	older.coordd, there.coordd = p.previous, place.previous
	if _, err := os.Stat(p.previous); err != nil && place.previous == nil {
		if older.coordd, err = localcluster.BuildCommit(ctx, p.previous, place.folder); err != nil {
			return nil, endpoints{}, err
		}
	}
	servers, to, err := nodes(ctx, &older, &there)
	place.previous = servers
	return servers, to, err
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
	layout := localcluster.Plan{
		Binary: p.coordd, Folder: folder, Nodes: 3, Flags: []string{"--log-store", p.logStore},
		Secure: !place.plain,
	}
	if p.proxy {
		return cluster.StartCoordd(ctx, place.group, layout)
	}
	servers, err := createCoordd(ctx, place.group, layout)
	if err != nil {
		return nil, err
	}
	return &cluster.Cluster{Cluster: *servers, Binary: p.coordd}, nil
}

// leaderFirst lists the leader's address first, so that a single client always uses the leader.
func leaderFirst(ctx context.Context, servers *localcluster.Cluster) (endpoints, error) {
	leader, _, err := servers.Leader(ctx)
	if err != nil {
		return endpoints{}, err
	}
	addresses := []string{leader.RedisAddr}
	for _, node := range servers.Nodes {
		if node != leader {
			addresses = append(addresses, node.RedisAddr)
		}
	}
	return endpoints{addresses, servers.App}, nil
}

// onCoordd measures a Redis client on coordd.
func onCoordd(
	nodes findNodes, connect redisClient,
) func(context.Context, *plan, *workplace) (system, error) {
	return func(ctx context.Context, p *plan, place *workplace) (system, error) {
		servers, to, err := nodes(ctx, p, place)
		if err != nil {
			return nil, err
		}
		run, err := connect(ctx, p, to)
		return served(servers.Nodes, run), err
	}
}

// redislockCycle spreads clients over the addresses.
func redislockCycle(ctx context.Context, p *plan, to endpoints) (cycle, error) {
	var lockers []*redislock.Client
	for _, address := range to.addresses {
		pool, err := connect(ctx, address, to.login, p)
		if err != nil {
			return nil, err
		}
		lockers = append(lockers, redislock.New(pool))
	}
	options := &redislock.Options{RetryStrategy: redislock.LinearBackoff(pollInterval)}
	return func(ctx context.Context, client int, lock string) error {
		held, err := lockers[client%len(lockers)].Obtain(ctx, lock, lockTTL, options)
		if err != nil {
			return err
		}
		return held.Release(ctx)
	}, nil
}

// connect opens a pool with one connection per client. It opens them all now, because their TLS
// handshakes can take longer than a turn.
func connect(
	ctx context.Context, address string, login localcluster.Login, p *plan,
) (*redis.Client, error) {
	pool := redis.NewClient(&redis.Options{
		Addr: address, PoolSize: p.mostClients(),
		TLSConfig: login.TLS, Username: login.User, Password: login.Password,
	})
	for range p.mostClients() {
		conn := pool.Conn()
		defer conn.Close() //nolint:errcheck // it only returns the connection to the pool
		if err := conn.Ping(ctx).Err(); err != nil {
			return nil, err
		}
	}
	return pool, nil
}

// dial connects the Go client to the address with this index, with the others as fallbacks.
func dial(ctx context.Context, to endpoints, at int) (*client.Client, error) {
	at %= len(to.addresses)
	return client.Dial(ctx, client.Options{
		Endpoints: slices.Concat(to.addresses[at:], to.addresses[:at]), IgnoreLeader: true,
		TLS: to.login.TLS, Username: to.login.User, Password: to.login.Password,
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
		servers, to, err := nodes(ctx, p, place)
		if err != nil {
			return nil, err
		}
		var sessions []*client.Session
		for _, node := range at {
			conn, err := dial(ctx, to, node)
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
