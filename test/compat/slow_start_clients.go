package main

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/coordd/coordd/internal/testkit"
	"github.com/redis/go-redis/v9"
)

const plainName = "slow-start"

// plainClients hold a lock and subscribe through go-redis, with its default options.
type plainClients struct {
	client      *redis.Client
	subscribers []*redis.PubSub
	stop        context.CancelFunc
	holder      sync.WaitGroup
	failure     error // of the holder
}

func startPlainClients(
	ctx context.Context, address string, lease time.Duration,
) (*plainClients, error) {
	p := &plainClients{client: redis.NewClient(&redis.Options{Addr: address})}
	ctx, p.stop = context.WithCancel(ctx)
	err := p.client.Set(ctx, plainName, "held", lease).Err()
	for range 8 {
		subscriber := p.client.Subscribe(ctx, plainName)
		_, unconfirmed := subscriber.Receive(ctx)
		subscriber.Channel() // starts to reconnect in the background
		p.subscribers, err = append(p.subscribers, subscriber), errors.Join(err, unconfirmed)
	}
	if err != nil {
		p.close()
		return nil, err
	}
	p.holder.Go(func() {
		for p.failure == nil && testkit.Sleep(ctx, time.Second) == nil {
			switch held, err := p.client.PExpire(ctx, plainName, lease).Result(); {
			case err == nil && !held:
				p.failure = errors.New("the lock was lost")
			case redis.HasErrorPrefix(err, "") && !redis.HasErrorPrefix(err, "LOADING"):
				p.failure = fmt.Errorf("a renewal got an error that libraries do not retry: %w", err)
			}
		}
	})
	return p, nil
}

// checkHolder stops the holder.
func (p *plainClients) checkHolder() error {
	p.stop()
	p.holder.Wait()
	return p.failure
}

func (p *plainClients) checkSubscribers(ctx context.Context) error {
	if err := p.client.Publish(ctx, plainName, "released").Err(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	missed := 0
	for _, subscriber := range p.subscribers {
		select {
		case <-subscriber.Channel():
		case <-ctx.Done():
			if len(subscriber.Channel()) == 0 {
				missed++
			}
		}
	}
	if missed > 0 {
		return fmt.Errorf("%d of %d subscribers got no message", missed, len(p.subscribers))
	}
	return nil
}

func (p *plainClients) close() {
	p.stop()
	for _, subscriber := range p.subscribers {
		_ = subscriber.Close()
	}
	_ = p.client.Close()
}
