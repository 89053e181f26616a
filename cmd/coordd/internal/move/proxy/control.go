package proxy

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/coordd/coordd/cmd/coordd/internal/move"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/syncutil"
	"github.com/coordd/coordd/transport/resp/wire"
)

// controlTimeout bounds one use of the control connection.
const controlTimeout = 2 * time.Second

// control is the proxy's own connection to Redis.
type control struct {
	server  func() move.Server
	version string // of Redis at the start
	// down is set while Redis does not answer, or is not a primary that serves.
	down atomic.Bool

	connMu sync.Mutex
	conn   *move.Conn // nil after a failure

	mu       sync.Mutex
	runID    string
	replaced context.Context // ends when runID changes
	replace  context.CancelCauseFunc
}

func newControl(ctx context.Context, server func() move.Server) (*control, error) {
	conn, info, err := move.DialSource(ctx, server())
	if err != nil {
		return nil, err
	}
	if _, err := conn.Do(ctx, "COMMAND", "GETKEYS", "GET", "key"); err != nil {
		conn.Close()
		return nil, fmt.Errorf("the proxy's Redis user needs COMMAND GETKEYS: %w", err)
	}
	c := &control{server: server, conn: conn, version: info["redis_version"]}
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

// use calls do with the connection. After a network error it tries once more with a new one.
func (c *control) use(ctx context.Context, do func(context.Context, *move.Conn) error) error {
	c.connMu.Lock()
	defer c.connMu.Unlock()
	reused := c.conn != nil
	err := c.try(ctx, do)
	if err != nil && reused && c.conn == nil {
		err = c.try(ctx, do)
	}
	return err
}

func (c *control) try(ctx context.Context, do func(context.Context, *move.Conn) error) (err error) {
	ctx, cancel := context.WithTimeout(ctx, controlTimeout)
	defer cancel()
	if c.conn == nil {
		if c.conn, err = c.server().Dial(ctx, wire.RESP3); err != nil {
			return err
		}
	}
	err = do(ctx, c.conn)
	if _, answered := errors.AsType[wire.ReplyError](err); err != nil && !answered {
		c.close()
	}
	return err
}

// close needs connMu, unless nothing else uses the connection any more.
func (c *control) close() {
	if c.conn != nil {
		_ = c.conn.Close()
		c.conn = nil
	}
}

// keysOf asks Redis for the keys of a request that coordd cannot parse. Long keys are cut off after
// the longest possible prefix. invalid means that Redis lacks the command or refuses its length.
func (c *control) keysOf(
	ctx context.Context, argv [][]byte,
) (keys [][]byte, invalid bool, err error) {
	question := []string{"COMMAND", "GETKEYS"}
	for _, argument := range argv {
		question = append(question, string(argument[:min(len(argument), command.MaxMovePrefixSize)]))
	}
	err = c.use(ctx, func(ctx context.Context, conn *move.Conn) error {
		reply, err := conn.Do(ctx, question...)
		if refusal, _ := errors.AsType[wire.ReplyError](err); refusal.Code() == "ERR" {
			// Redis has no codes for these. After any other text, the keys are unknown.
			invalid = strings.HasPrefix(string(refusal), "ERR Invalid command") ||
				strings.HasPrefix(string(refusal), "ERR Invalid number of arguments")
			return nil
		}
		for _, key := range reply.Elements {
			keys = append(keys, key.Text)
		}
		return err
	})
	return keys, invalid, err
}

// watchPrimary follows outages and failovers of Redis.
func (p *Proxy) watchPrimary(ctx context.Context) {
	for failed := false; ctx.Err() == nil; {
		if p.control.down.Load() {
			syncutil.Sleep(ctx, retryInterval)
		} else {
			syncutil.Sleep(ctx, pollInterval)
		}
		err := p.checkPrimary(ctx)
		if err != nil && !failed && ctx.Err() == nil {
			p.Logger.Warn("cannot use the Redis primary", "error", err)
		}
		failed = err != nil
	}
}

func (p *Proxy) checkPrimary(ctx context.Context) error {
	var info map[string]string
	err := p.control.use(ctx, func(ctx context.Context, conn *move.Conn) (err error) {
		switch info, err = conn.Info(ctx); {
		case err != nil:
			return err
		case info["role"] != "master":
			return errors.New("the address leads to a replica")
		case info["loading"] == "1":
			return errors.New("it is loading its data")
		}
		return p.readSettings(ctx, conn)
	})
	if known, _ := p.control.primary(); err == nil && info["run_id"] != known {
		p.Logger.Warn("Redis has failed over or restarted; closing the connections to it")
		p.eachConnection((*connection).leaveOldPrimary)
		p.control.setRunID(info["run_id"])
	}
	if move.Refused(err) {
		p.found(move.Unsupported, "login", "Redis refuses the proxy's own user")
	} else if err == nil {
		p.observed.resolved(move.Unsupported, "login")
	}
	// A Redis that refuses the proxy's own user still serves the clients.
	_, answered := errors.AsType[wire.ReplyError](err)
	down := err != nil && !answered
	p.control.down.Store(down)
	if !down {
		p.eachConnection((*connection).leaveStandIn)
	}
	return err
}

func (p *Proxy) readSettings(ctx context.Context, conn *move.Conn) error {
	if err := p.syncRecord(ctx, conn); err != nil {
		return err
	}
	return p.readUsers(ctx, conn)
}

// busy reports whether Redis has refused a command because it loads its data or runs a slow script.
func busy(err error) bool {
	reply, _ := errors.AsType[wire.ReplyError](err)
	return reply.Code() == "LOADING" || reply.Code() == "BUSY"
}
