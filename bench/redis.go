package main

import (
	"context"
	"fmt"
	"os/exec"
	"strconv"

	"github.com/go-redsync/redsync/v4"
	redsyncredis "github.com/go-redsync/redsync/v4/redis"
	redsyncgoredis "github.com/go-redsync/redsync/v4/redis/goredis/v9"

	"github.com/coordd/coordd/internal/testkit/localcluster"
	"github.com/coordd/coordd/test/compat/cluster"
)

// fsyncEverySecond makes redis-server sync its append-only file once a second, a common setting.
var fsyncEverySecond = []string{"--appendonly", "yes", "--appendfsync", "everysec"}

func needsRedis() error {
	if _, err := exec.LookPath("redis-server"); err != nil {
		return fmt.Errorf("%w: redis-server is not installed (Debian: apt-get install redis-server)",
			errSkipped)
	}
	return nil
}

// startRedis measures one redis-server.
func startRedis(ctx context.Context, p *plan, place *workplace) (system, error) {
	if err := needsRedis(); err != nil {
		return nil, err
	}
	server, err := cluster.StartRedis(ctx, place.group, place.folder, "redis", fsyncEverySecond...)
	if err != nil {
		return nil, err
	}
	return served(server.Nodes, redislockCycle(p, []string{server.Address})), nil
}

// redsyncOn measures Redlock over three redis-servers with these settings.
func redsyncOn(
	name string, settings ...string,
) func(context.Context, *plan, *workplace) (system, error) {
	return func(ctx context.Context, p *plan, place *workplace) (system, error) {
		if err := needsRedis(); err != nil {
			return nil, err
		}
		var pools []redsyncredis.Pool
		var servers []*localcluster.Node
		for number := range 3 {
			server, err := cluster.StartRedis(ctx, place.group, place.folder,
				name+"-"+strconv.Itoa(number+1), settings...)
			if err != nil {
				return nil, err
			}
			servers = append(servers, server.Nodes...)
			pools = append(pools, redsyncgoredis.NewPool(connect(server.Address, p)))
		}
		locks := redsync.New(pools...)
		return served(servers, func(ctx context.Context, _ int, lock string) error {
			mutex := locks.NewMutex(lock, redsync.WithExpiry(lockTTL), redsync.WithTries(1<<20),
				redsync.WithRetryDelay(pollInterval))
			if err := mutex.LockContext(ctx); err != nil {
				return err
			}
			_, err := mutex.UnlockContext(ctx)
			return err
		}), nil
	}
}
