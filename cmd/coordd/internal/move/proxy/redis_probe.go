package proxy

import (
	"context"
	"sync"
	"time"

	"github.com/coordd/coordd/internal/syncutil"
)

// redisProbe is the result of the latest attempt to connect to Redis. Waiting subscribers share it,
// so that Redis gets one attempt per retryInterval, however many of them there are.
type redisProbe struct {
	mu        sync.Mutex // held during an attempt
	ended     time.Time
	succeeded bool
}

// awaitRedis returns after PermitWait, when the proxy stops, or as soon as a new connection would
// reach Redis, so that a subscriber misses no more messages than it must.
func (c *connection) awaitRedis() {
	p := c.proxy
	ctx, cancel := context.WithTimeout(c.ctx, p.PermitWait)
	defer cancel()
	for !c.stopping.Load() && syncutil.Sleep(ctx, retryInterval) {
		// The proxy may not notice a short outage, so the flag alone does not show that it is over.
		if !p.control.down.Load() && p.redisAcceptsConnections(ctx) {
			return
		}
	}
}

// redisAcceptsConnections reports false, without waiting, while another call probes Redis.
func (p *Proxy) redisAcceptsConnections(ctx context.Context) bool {
	if !p.probe.mu.TryLock() {
		return false
	}
	defer p.probe.mu.Unlock()
	if time.Since(p.probe.ended) >= retryInterval {
		conn, err := p.ClientRedis.Open(ctx)
		if err == nil {
			_ = conn.Close()
		}
		p.probe.ended, p.probe.succeeded = time.Now(), err == nil
	}
	return p.probe.succeeded
}
