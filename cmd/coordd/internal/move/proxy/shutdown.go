package proxy

import (
	"context"
	"fmt"
	"time"

	"github.com/coordd/coordd/cmd/coordd/internal/move"
)

// stopClients ends all connections without losing a reply. It returns when done is closed.
//
// Connections that have sent blocking commands end first. A worker such as Celery's records a
// popped job through a second connection, and drops the job if that one has closed.
func (p *Proxy) stopClients(ctx context.Context, done <-chan struct{}) {
	timeout, warned := time.After(p.ShutdownTimeout), false
	for began := time.Now(); ; {
		workers := false
		p.eachConnection(func(c *connection) {
			if c.hasBlocked.Load() {
				workers = true
				c.stopReading()
			}
		})
		if !workers || time.Since(began) > p.ShutdownTimeout/2 {
			p.eachConnection((*connection).stopReading)
		}
		if err := p.unblockClients(ctx); err != nil && !warned {
			warned = true
			p.Logger.Warn("cannot end blocked commands; waiting for their timeouts", "error", err)
		}
		select {
		case <-done:
			return
		case <-timeout:
			p.Logger.Warn("closing the connections that still wait for replies")
			p.eachConnection(func(c *connection) { c.cancel() })
			<-done
			return
		case <-time.After(retryInterval):
		}
	}
}

// unblockClients makes Redis answer the blocked commands. Closing their connections instead would
// lose an element that Redis pops at that moment.
func (p *Proxy) unblockClients(ctx context.Context) error {
	var commands [][]string
	p.eachConnection(func(c *connection) {
		if u := c.sharedRedis.Load(); c.stopping.Load() && u.blocked() {
			commands = append(commands, []string{"CLIENT", "UNBLOCK", fmt.Sprint(u.clientID.Load())})
		}
	})
	if len(commands) == 0 {
		return nil
	}
	return p.control.use(ctx, func(ctx context.Context, conn *move.Conn) error {
		_, err := conn.Pipeline(ctx, commands...)
		return err
	})
}
