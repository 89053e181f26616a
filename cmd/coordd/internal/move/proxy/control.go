package proxy

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/coordd/coordd/cmd/coordd/internal/move"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport/resp/wire"
)

// control is the proxy's own connection to Redis.
type control struct {
	server    move.Server
	reachable atomic.Bool

	connMu sync.Mutex
	conn   *move.Conn // nil after a failure

	mu       sync.Mutex
	runID    string
	replaced context.Context // ends when runID changes
	replace  context.CancelCauseFunc
}

func newControl(ctx context.Context, server move.Server) (*control, error) {
	conn, info, err := move.DialSource(ctx, server)
	if err != nil {
		return nil, err
	}
	if _, err := conn.Do(ctx, "COMMAND", "GETKEYS", "GET", "key"); err != nil {
		conn.Close()
		return nil, fmt.Errorf("the proxy's Redis user needs COMMAND GETKEYS: %w", err)
	}
	c := &control{server: server, conn: conn}
	c.reachable.Store(true)
	c.setRunID(info["run_id"])
	return c, nil
}

// primary returns the run ID of the Redis process, and a context that ends when another process
// has taken its place.
func (c *control) primary() (runID string, replaced context.Context) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.runID, c.replaced
}

func (c *control) setRunID(runID string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.replace != nil {
		c.replace(errors.New("another Redis process has become the primary"))
	}
	c.runID = runID
	c.replaced, c.replace = context.WithCancelCause(context.Background())
}

// use calls do with the connection, which it replaces after an error.
func (c *control) use(ctx context.Context, do func(*move.Conn) error) (err error) {
	c.connMu.Lock()
	defer c.connMu.Unlock()
	if c.conn == nil {
		if c.conn, err = c.server.Dial(ctx, wire.RESP3); err != nil {
			return err
		}
	}
	if err = do(c.conn); err != nil {
		c.conn.Close()
		c.conn = nil
	}
	return err
}

// keysOf asks Redis for the keys of a command that coordd does not know. Long keys are cut off
// after the longest possible prefix.
func (c *control) keysOf(ctx context.Context, argv [][]byte) (keys [][]byte, err error) {
	question := []string{"COMMAND", "GETKEYS"}
	for _, argument := range argv {
		question = append(question, string(argument[:min(len(argument), command.MaxMovePrefixSize)]))
	}
	err = c.use(ctx, func(conn *move.Conn) error {
		reply, err := conn.Do(ctx, question...)
		if refusal, _ := errors.AsType[wire.ReplyError](err); refusal.Code() == "ERR" {
			return nil // the command has no keys, or Redis will refuse it too
		}
		for _, key := range reply.Elements {
			keys = append(keys, key.Text)
		}
		return err
	})
	return keys, err
}

// watchPrimary closes all clients when Redis fails over, so that none stays with the old primary.
func (p *Proxy) watchPrimary(ctx context.Context) {
	for ctx.Err() == nil {
		sleep(ctx, pollInterval)
		var info map[string]string
		err := p.control.use(ctx, func(conn *move.Conn) (err error) {
			if info, err = conn.Info(ctx); err == nil && info["role"] != "master" {
				err = errors.New("the address leads to a replica")
			}
			return err
		})
		if p.control.reachable.Swap(err == nil) && err != nil && ctx.Err() == nil {
			p.Logger.Warn("cannot reach the Redis primary", "error", err)
		}
		if known, _ := p.control.primary(); err == nil && info["run_id"] != known {
			p.Logger.Warn("Redis has failed over or restarted; closing all client connections")
			p.eachConnection(func(c *connection) { c.cancel() })
			p.control.setRunID(info["run_id"])
		}
	}
}
