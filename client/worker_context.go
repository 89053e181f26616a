package client

import (
	"context"
	"sync"
	"time"
)

// requestContext is the context of the work in [Worker.Do]. It ends with its caller's, with its
// partition's, or by stop. Linking those costs more than the rest of Do, so it happens only when
// the work needs the channel, or finds that one of them has ended.
type requestContext struct {
	caller    context.Context
	partition *heldPartition

	mu      sync.Mutex
	linked  context.Context // nil until link is called
	unlink  func()
	stopped bool
}

// Deadline implements context.Context.
func (c *requestContext) Deadline() (time.Time, bool) { return c.caller.Deadline() }

// Done implements context.Context.
func (c *requestContext) Done() <-chan struct{} { return c.link().Done() }

// Err implements context.Context.
func (c *requestContext) Err() error {
	if linked, stopped := c.state(); linked == nil && !stopped &&
		c.caller.Err() == nil && c.partition.work.Err() == nil {
		return nil
	}
	return c.link().Err()
}

// Value implements context.Context. Package context finds the cause and the parent of a derived
// context through it, but only after a call of Err or Done has made the link.
func (c *requestContext) Value(key any) any {
	if key == (partitionKey{}) {
		return c.partition
	}
	if linked, _ := c.state(); linked != nil {
		return linked.Value(key)
	}
	return c.caller.Value(key)
}

// String keeps package fmt from reading the fields without the mutex.
func (c *requestContext) String() string { return "client.Worker.Do" }

func (c *requestContext) state() (linked context.Context, stopped bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.linked, c.stopped
}

func (c *requestContext) link() context.Context {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.linked == nil {
		c.linked, c.unlink = newWorkContext(c.caller, c.partition.work)
		if c.stopped {
			c.unlink()
		}
	}
	return c.linked
}

// stop ends the context and frees its resources.
func (c *requestContext) stop() {
	c.mu.Lock()
	c.stopped = true
	unlink := c.unlink
	c.mu.Unlock()
	if unlink != nil {
		unlink()
	}
}
