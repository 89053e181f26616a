package main

import (
	"context"
	"crypto/rand"
	"fmt"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/go-redsync/redsync/v4"
	redsyncgoredis "github.com/go-redsync/redsync/v4/redis/goredis/v9"
	"github.com/redis/go-redis/v9"
	"github.com/redis/rueidis"
	"github.com/redis/rueidis/rueidislock"
	"golang.org/x/sync/errgroup"
)

// redsyncContention has 200 goroutines acquire one mutex once each, with redsync's defaults.
func redsyncContention(ctx context.Context, _ *plan, addresses []string) (string, error) {
	const clients = 200
	conn := redis.NewClient(&redis.Options{Addr: addresses[len(addresses)-1]})
	defer func() { _ = conn.Close() }()
	locks := redsync.New(redsyncgoredis.NewPool(conn))
	name, began := rand.Text(), time.Now()
	var served atomic.Int64
	var all errgroup.Group
	for range clients {
		all.Go(func() (err error) {
			if mutex := locks.NewMutex(name); mutex.LockContext(ctx) == nil {
				served.Add(1)
				_, err = mutex.UnlockContext(ctx)
			}
			return err
		})
	}
	err := all.Wait()
	return fmt.Sprintf("%d of %d served in %s", served.Load(), clients, short(time.Since(began))), err
}

// lateTries has 50 rueidislock clients try free locks in a tight loop. The library allows 20 ms per
// key, so every failed attempt is a timeout.
func lateTries(ctx context.Context, p *plan, addresses []string) (string, error) {
	lockers := make([]rueidislock.Locker, 50)
	for i := range lockers {
		locker, err := rueidislock.NewLocker(rueidislock.LockerOption{
			ClientOption: rueidis.ClientOption{InitAddress: []string{addresses[i%len(addresses)]}},
		})
		if err != nil {
			return "", err
		}
		defer locker.Close()
		lockers[i] = locker
	}
	measured, err := load(ctx, crowd{Clients: len(lockers)}, p.warmUp, p.cell,
		func(ctx context.Context, client int, _ string) error {
			_, release, err := lockers[client].TryWithContext(ctx, rand.Text())
			if err == nil {
				release()
			}
			return err
		})
	if err != nil {
		return "", err
	}
	tries := measured.Cycles + measured.Errors
	return fmt.Sprintf("%.2f %% of %d tries late", 100*float64(measured.Errors)/float64(tries),
		tries), nil
}

// pipelines has 20 connections send pipelines of 100 INCR.
func pipelines(ctx context.Context, p *plan, addresses []string) (string, error) {
	const connections, depth = 20, 100
	clients := make([]*redis.Client, connections)
	for i := range clients {
		clients[i] = connect(addresses[i%len(addresses)], p)
		defer func() { _ = clients[i].Close() }()
	}
	measured, err := loadNoErrors(ctx, p, connections,
		func(ctx context.Context, client int, name string) error {
			pipeline := clients[client].Pipeline()
			for i := range depth {
				pipeline.Incr(ctx, name+":"+strconv.Itoa(i))
			}
			_, err := pipeline.Exec(ctx)
			return err
		})
	if err != nil {
		return "", err
	}
	return thousands(measured.PerSecond()*depth) + " commands/s", nil
}
