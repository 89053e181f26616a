package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync/atomic"

	"github.com/bsm/redislock"
	"github.com/redis/go-redis/v9"
	"golang.org/x/sync/errgroup"
)

// greedyConnections is with how many connections a user asks for more than its quota.
const greedyConnections = 64

// besideQuota measures one user's cycles alone, and while another one is at each kind of quota.
func besideQuota(ctx context.Context, p *plan, place *workplace) error {
	password, users := rand.Text(), filepath.Join(place.folder, "users")
	lines := fmt.Sprintf("user default:%[1]s\nuser locks:%[1]s\nuser requests:%[1]s\n"+
		"limit locks locks 500\nlimit requests requests 1000\n", password)
	if err := os.WriteFile(users, []byte(lines), 0o600); err != nil {
		return err
	}
	servers, err := found(ctx, p, place, login{users, password})
	if err != nil {
		return err
	}
	as := func(user string) *redis.Client {
		return redis.NewClient(&redis.Options{
			Addr: servers.Nodes[0].RedisAddr, Username: user, Password: password,
			PoolSize: greedyConnections,
		})
	}
	modest := as("default")
	defer func() { _ = modest.Close() }()
	measure := func() (*sample, error) {
		return faultless(ctx, p, 1, func(ctx context.Context, _ int, lock string) error {
			held, err := redislock.Obtain(ctx, modest, lock, lockTTL, nil)
			if err != nil {
				return err
			}
			return held.Release(ctx)
		})
	}
	for round := range p.rounds {
		for _, quota := range []string{"locks", "requests"} {
			alone, err := measure()
			if err != nil {
				return err
			}
			stop := press(ctx, as(quota))
			beside, err := measure()
			granted, refused, failure := stop()
			if err := errors.Join(err, failure); err != nil {
				return err
			}
			place.say("round %d: p99 %s alone, %s (%.2f times) beside a user at the quota of %s, "+
				"with %d grants and %d refusals", round+1, short(alone.P99), short(beside.P99),
				beside.P99.Seconds()/alone.P99.Seconds(), quota, granted, refused)
		}
	}
	return nil
}

// press asks for new locks without a pause until stop is called, which closes the client.
func press(
	ctx context.Context, greedy *redis.Client,
) (stop func() (granted, refused int64, err error)) {
	var over atomic.Bool
	var granted, refused atomic.Int64
	var all errgroup.Group
	for range greedyConnections {
		all.Go(func() error {
			for !over.Load() {
				switch err := greedy.SetNX(ctx, rand.Text(), "greedy", lockTTL).Err(); {
				case err == nil:
					granted.Add(1)
				case redis.HasErrorPrefix(err, "QUOTA"):
					refused.Add(1)
				default:
					return err
				}
			}
			return nil
		})
	}
	return func() (int64, int64, error) {
		over.Store(true)
		err := errors.Join(all.Wait(), greedy.Close())
		return granted.Load(), refused.Load(), err
	}
}
