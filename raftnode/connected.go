package raftnode

import (
	"context"
	"sync"
	"time"

	"github.com/coordd/coordd/transport"
)

var _ transport.Connector = (*Node)(nil)

// connectivity has the context of transport.Connector.
type connectivity struct {
	timeout time.Duration

	mu     sync.Mutex
	ctx    context.Context
	cancel context.CancelFunc
	timer  *time.Timer // calls cancel; nil while a leader is known
}

// newConnectivity starts without a leader.
func newConnectivity(timeout time.Duration) *connectivity {
	c := &connectivity{timeout: timeout}
	c.ctx, c.cancel = context.WithCancel(context.Background())
	c.update(false)
	return c
}

func (c *connectivity) update(leaderKnown bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case !leaderKnown && c.timer == nil:
		c.timer = time.AfterFunc(c.timeout, c.cancel)
	case leaderKnown && c.timer != nil:
		if !c.timer.Stop() {
			c.ctx, c.cancel = context.WithCancel(context.Background())
		}
		c.timer = nil
	}
}

// Connected implements transport.Connector.
func (n *Node) Connected() context.Context {
	c := n.leadership.connectivity
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.ctx
}
