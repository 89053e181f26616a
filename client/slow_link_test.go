package client

import (
	"context"
	"io"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/client/internal/conn"
)

// delayReplies returns a connection that receives everything from node after a delay.
func delayReplies(node net.Conn, delay time.Duration) net.Conn {
	type chunk struct {
		data []byte
		due  time.Time
	}
	ours, theirs := net.Pipe()
	chunks := make(chan chunk, 100)
	go func() {
		_, _ = io.Copy(node, theirs)
		_ = node.Close()
	}()
	go func() {
		defer close(chunks)
		for {
			buffer := make([]byte, 4096)
			count, err := node.Read(buffer)
			if err != nil {
				return
			}
			chunks <- chunk{buffer[:count], time.Now().Add(delay)}
		}
	}()
	go func() {
		for one := range chunks {
			time.Sleep(time.Until(one.due))
			_, _ = theirs.Write(one.data) // the client may have closed its side
		}
		_ = theirs.Close()
	}()
	return ours
}

// withSlowLink makes a round trip to every node take the given time.
func (n *nodes) withSlowLink(roundTrip time.Duration) func(*Options) {
	return func(o *Options) {
		o.DialTimeout = 4 * roundTrip
		o.Dialer = func(ctx context.Context, endpoint string) (net.Conn, error) {
			node, err := n.connect(ctx, endpoint)
			if err != nil {
				return nil, err
			}
			return delayReplies(node, roundTrip), nil
		}
	}
}

// With many subscriptions on a slow link, one of them is silent at any moment.
func TestSlowSubscriptionsCauseFewQuestions(t *testing.T) {
	t.Parallel()
	for _, roundTrip := range []time.Duration{800 * time.Millisecond, 1500 * time.Millisecond} {
		for _, subscriptions := range []int{1, 3, 10, 30} {
			synctest.Test(t, func(t *testing.T) {
				n := newNodes()
				n.run(t, n.withSlowLink(roundTrip), func(c *Client) {
					ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
					defer cancel()
					var subscribers sync.WaitGroup
					for range subscriptions {
						time.Sleep((conn.HeartbeatInterval + roundTrip) / time.Duration(subscriptions))
						subscribers.Go(func() { keepSubscription(ctx, t, c) })
					}
					subscribers.Wait()
					dials, _, _ := n.counts()
					if extra := dials - 1 - subscriptions; extra > 8 {
						t.Errorf("round trip of %v, %d subscriptions: %d more dials in a minute",
							roundTrip, subscriptions, extra)
					}
				})
				time.Sleep(roundTrip) // for the delayed replies
			})
		}
	}
}

func keepSubscription(ctx context.Context, t *testing.T, c *Client) {
	t.Helper()
	subscription, err := c.conns.Open(ctx, c.pushed)
	if err != nil {
		t.Error(err)
		return
	}
	defer subscription.Close()
	c.conns.Monitor(ctx, subscription, func() { _, _, _ = subscription.Do(ctx, pingRequest) })
	select {
	case <-ctx.Done():
	case <-subscription.Broken():
		t.Errorf("the subscription has moved: %v", subscription.Failure())
	}
}
