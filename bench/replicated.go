package main

import (
	"context"
	"crypto/rand"
	"errors"
	"net"
	"strconv"
	"time"

	"github.com/redis/go-redis/v9"
)

var errNotReplicated = errors.New("no replica has acknowledged the lock")

// startReplicatedRedis measures what ElastiCache users run: a primary and two replicas without
// persistence. An acquire waits for one replica.
func startReplicatedRedis(ctx context.Context, p *plan, place *workplace) (system, error) {
	servers, err := newRedisServers(place)
	if err != nil {
		return nil, err
	}
	primary, err := servers.start(ctx, "primary", "--repl-diskless-sync-delay", "0")
	if err != nil {
		return nil, err
	}
	const replicas = 2
	host, port, _ := net.SplitHostPort(primary)
	for number := range replicas {
		_, err := servers.start(ctx, "replica-"+strconv.Itoa(number+1), "--replicaof", host, port)
		if err != nil {
			return nil, err
		}
	}
	pool, err := connect(ctx, primary, servers.files.App, p)
	if err != nil {
		return nil, err
	}
	release := redis.NewScript(compareAndDelete)
	if err := awaitReplicas(ctx, pool, replicas); err != nil {
		return nil, err
	}
	return served(servers.nodes, func(ctx context.Context, _ int, lock string) error {
		owner := rand.Text()
		for {
			held, err := acquireAndWait(ctx, pool, lock, owner)
			if err != nil {
				return err
			}
			if held {
				return release.Run(ctx, pool, []string{lock}, owner).Err()
			}
			time.Sleep(pollInterval)
		}
	}), nil
}

// awaitReplicas returns when all replicas acknowledge a write. Redis delays their first
// synchronization by several seconds.
func awaitReplicas(ctx context.Context, pool *redis.Client, replicas int) error {
	for range 60 {
		pipeline := pool.Pipeline()
		pipeline.Incr(ctx, "replicated")
		wait := pipeline.Do(ctx, "WAIT", replicas, 1000)
		if _, err := pipeline.Exec(ctx); err != nil {
			return err
		}
		if acknowledged, _ := wait.Int(); acknowledged == replicas {
			return nil
		}
	}
	return errNotReplicated
}

// acquireAndWait uses a pipeline, because WAIT covers only the writes of its own connection.
func acquireAndWait(ctx context.Context, pool *redis.Client, lock, owner string) (bool, error) {
	pipeline := pool.Pipeline()
	set := pipeline.SetNX(ctx, lock, owner, lockTTL)
	wait := pipeline.Do(ctx, "WAIT", 1, 2000)
	if _, err := pipeline.Exec(ctx); err != nil && !errors.Is(err, redis.Nil) {
		return false, err
	}
	if replicas, _ := wait.Int(); set.Val() && replicas == 0 {
		return false, errNotReplicated
	}
	return set.Val(), nil
}
