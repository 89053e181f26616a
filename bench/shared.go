package main

import (
	"context"
	"crypto/rand"
	"errors"
	"time"

	"github.com/redis/rueidis"

	"github.com/coordd/coordd/test/compat/cluster"
)

// sharedConnections is how many connections all clients share, as the Go client's sessions do.
const sharedConnections = 4

const compareAndDelete = `if redis.call("get", KEYS[1]) == ARGV[1] then ` +
	`return redis.call("del", KEYS[1]) else return 0 end`

var errNotReleased = errors.New("the lock was not held at its release")

func startCoorddShared(ctx context.Context, p *plan, place *workplace) (system, error) {
	servers, addresses, err := nodes(ctx, p, place)
	if err != nil {
		return nil, err
	}
	run, err := sharedCycle(addresses)
	return served(servers.Nodes, run), err
}

func startRedisShared(ctx context.Context, _ *plan, place *workplace) (system, error) {
	if err := needsRedis(); err != nil {
		return nil, err
	}
	server, err := cluster.StartRedis(ctx, place.group, place.folder, "shared", fsyncEverySecond...)
	if err != nil {
		return nil, err
	}
	run, err := sharedCycle([]string{server.Address})
	return served(server.Nodes, run), err
}

// dialShared opens one connection, on which rueidis pipelines the commands of all goroutines.
func dialShared(address string) (rueidis.Client, error) {
	return rueidis.NewClient(rueidis.ClientOption{
		InitAddress: []string{address}, ForceSingleClient: true,
		DisableCache: true, PipelineMultiplex: -1,
	})
}

// sharedCycle locks with SET NX over rueidis, which pipelines the commands of all goroutines.
func sharedCycle(addresses []string) (cycle, error) {
	var connections []rueidis.Client
	for i := range sharedConnections {
		conn, err := dialShared(addresses[i%len(addresses)])
		if err != nil {
			return nil, err
		}
		connections = append(connections, conn)
	}
	release := rueidis.NewLuaScript(compareAndDelete)
	return func(ctx context.Context, client int, lock string) error {
		conn, owner := connections[client%len(connections)], rand.Text()
		for {
			err := conn.Do(ctx, conn.B().Set().Key(lock).Value(owner).Nx().Px(lockTTL).Build()).Error()
			if err == nil {
				break
			}
			if !rueidis.IsRedisNil(err) {
				return err
			}
			time.Sleep(pollInterval)
		}
		deleted, err := release.Exec(ctx, conn, []string{lock}, []string{owner}).AsInt64()
		if err == nil && deleted != 1 {
			return errNotReleased
		}
		return err
	}, nil
}
