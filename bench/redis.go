package main

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/go-redsync/redsync/v4"
	redsyncredis "github.com/go-redsync/redsync/v4/redis"
	redsyncgoredis "github.com/go-redsync/redsync/v4/redis/goredis/v9"

	"github.com/coordd/coordd/bench/internal/peertls"
	"github.com/coordd/coordd/internal/freeport"
	"github.com/coordd/coordd/internal/testkit/localcluster"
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

// redisServers are redis-servers with the same certificates and users.
type redisServers struct {
	place *workplace
	files peertls.Files
	nodes []*localcluster.Node
}

func newRedisServers(place *workplace) (*redisServers, error) {
	if err := needsRedis(); err != nil {
		return nil, err
	}
	files, err := place.peerFiles()
	return &redisServers{place: place, files: files}, err
}

// start starts one more server, and returns its address.
func (s *redisServers) start(ctx context.Context, name string, settings ...string) (string, error) {
	address, err := freeport.Address()
	if err != nil {
		return "", err
	}
	spec, err := localcluster.RedisSpec(name, address, filepath.Join(s.place.folder, name),
		slices.Concat(s.files.RedisSettings(address), settings)...)
	if err != nil {
		return "", err
	}
	server, err := localcluster.StartServer(ctx, s.place.group, spec, address)
	s.nodes = append(s.nodes, &localcluster.Node{Process: server})
	return address, err
}

// onRedis measures a Redis client on one redis-server with this name.
func onRedis(
	name string, connect redisClient,
) func(context.Context, *plan, *workplace) (system, error) {
	return func(ctx context.Context, p *plan, place *workplace) (system, error) {
		servers, err := newRedisServers(place)
		if err != nil {
			return nil, err
		}
		address, err := servers.start(ctx, name, fsyncEverySecond...)
		if err != nil {
			return nil, err
		}
		run, err := connect(ctx, p, endpoints{[]string{address}, servers.files.App})
		return served(servers.nodes, run), err
	}
}

// redsyncOn measures Redlock over three redis-servers with these settings.
func redsyncOn(
	name string, settings ...string,
) func(context.Context, *plan, *workplace) (system, error) {
	return func(ctx context.Context, p *plan, place *workplace) (system, error) {
		servers, err := newRedisServers(place)
		if err != nil {
			return nil, err
		}
		var pools []redsyncredis.Pool
		for number := range 3 {
			address, err := servers.start(ctx, name+"-"+strconv.Itoa(number+1), settings...)
			if err != nil {
				return nil, err
			}
			pool, err := connect(ctx, address, servers.files.App, p)
			if err != nil {
				return nil, err
			}
			pools = append(pools, redsyncgoredis.NewPool(pool))
		}
		locks := redsync.New(pools...)
		return served(servers.nodes, func(ctx context.Context, _ int, lock string) error {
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
