package client

import (
	"context"
	"time"
)

// A balancer may send new connections to a silent machine for a minute, and a session has no time
// to wait for several dial timeouts. A silent node looks like an overloaded one, however, so
// parallel handshakes start late, and only the first failed keepalive in a row allows any.
const (
	// maxExtraDials leaves a chance of 1 in 6,561 that all reach the same one of three nodes.
	maxExtraDials = 7
	// The delays between handshakes shrink, so that all start within about a second.
	firstExtraDialDelay = 300 * time.Millisecond
	minExtraDialDelay   = 100 * time.Millisecond
)

// dialShared connects to the cluster. If that has only one address, it starts up to extraDials more
// handshakes while none has succeeded. It fails when all that it has started have failed.
func (c *Client) dialShared(ctx context.Context) (*connection, error) {
	if !c.endpoints.connected.Load() || c.endpoints.list().Len() > 1 {
		return c.endpoints.connect(ctx, c.pushed)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type result struct {
		opened *connection
		err    error
	}
	results := make(chan result)
	attempt := func() {
		opened, err := c.endpoints.connect(ctx, c.pushed)
		select {
		case results <- result{opened, err}:
		case <-ctx.Done():
			if err == nil {
				opened.close(errRetired)
				opened.serving.Wait()
			}
		}
	}
	if !c.work(attempt) {
		return nil, ErrClosed
	}
	for running, delay := 1, firstExtraDialDelay; ; delay = max(delay*2/3, minExtraDialDelay) {
		select {
		case r := <-results:
			if running--; r.err == nil || running == 0 {
				return r.opened, r.err
			}
		case <-time.After(delay):
			if c.extraDials.Add(-1) >= 0 && c.work(attempt) {
				running++
			}
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}
