package campaign

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"io"
)

// connections is a pool of raw driver connections that is shared between histories.
type connections struct {
	driver driver.Driver
	dsn    string
	idle   chan driver.Conn

	checker *connections // if set, prepares and reads histories; it has no idle timeout
}

func newConnections(name, dsn string) (*connections, error) {
	db, err := sql.Open(name, dsn)
	if err != nil {
		return nil, err
	}
	return &connections{driver: db.Driver(), dsn: dsn, idle: make(chan driver.Conn, 256)}, db.Close()
}

func (c *connections) open() (driver.Conn, error) {
	select {
	case conn := <-c.idle:
		return conn, nil
	default:
		return c.driver.Open(c.dsn)
	}
}

func (c *connections) close() {
	if c.checker != nil {
		c.checker.close()
	}
	for {
		select {
		case conn := <-c.idle:
			_ = conn.Close() // the connection is idle
		default:
			return
		}
	}
}

// of returns a database handle that injects the faults of h, or none if h is nil.
func (c *connections) of(h *holder) *sql.DB {
	if h == nil && c.checker != nil {
		return c.checker.of(nil)
	}
	db := sql.OpenDB(&connector{c, h})
	db.SetMaxOpenConns(2)
	return db
}

type connector struct {
	*connections
	holder *holder
}

// Connect implements driver.Connector.
func (b *connector) Connect(context.Context) (driver.Conn, error) {
	inner, err := b.open()
	if err != nil {
		return nil, err
	}
	return &conn{Conn: inner, from: b}, nil
}

// Driver implements driver.Connector.
func (b *connector) Driver() driver.Driver { return b.driver }

// conn is a connection of one holder.
type conn struct {
	driver.Conn
	from   *connector
	broken bool
	inTx   bool
	unread driver.Rows // rows of a query whose response is lost
}

// exchange runs one round trip to the server and injects the holder's fault, if it is due.
func (c *conn) exchange(ctx context.Context, do func(context.Context) error) error {
	if c.broken {
		return errBroken
	}
	switch h := c.from.holder; h.step(ctx) {
	case requestLost:
		c.broken = true
		_ = c.Conn.Close()
		h.afterBreak(ctx)
		return errBroken
	case responseLost:
		c.broken = true
		c.finish(ctx, do)
		h.afterBreak(ctx)
		return errBroken
	case requestLate:
		c.broken = true
		h.later(func() { c.finish(context.WithoutCancel(ctx), do) })
		h.afterBreak(ctx)
		return errBroken
	default:
		return do(ctx)
	}
}

// finish runs a round trip whose result the holder never sees, and closes the connection.
func (c *conn) finish(ctx context.Context, do func(context.Context) error) {
	_ = do(ctx)
	if c.unread != nil {
		_ = c.unread.Close() // SQLite keeps a connection open while it has unread rows
	}
	_ = c.Conn.Close()
}

// Close implements driver.Conn.
func (c *conn) Close() error {
	if c.broken {
		return nil // already closed, or closed once the delayed request has run
	}
	if valid, ok := c.Conn.(driver.Validator); ok && !valid.IsValid() || c.inTx {
		return c.Conn.Close()
	}
	select {
	case c.from.idle <- c.Conn:
		return nil
	default:
		return c.Conn.Close()
	}
}

// IsValid implements driver.Validator.
func (c *conn) IsValid() bool {
	valid, ok := c.Conn.(driver.Validator)
	return !c.broken && (!ok || valid.IsValid())
}

// ResetSession implements driver.SessionResetter.
func (c *conn) ResetSession(ctx context.Context) error {
	if resetter, ok := c.Conn.(driver.SessionResetter); ok && !c.broken {
		return resetter.ResetSession(ctx)
	}
	return nil
}

// CheckNamedValue implements driver.NamedValueChecker.
func (c *conn) CheckNamedValue(value *driver.NamedValue) error {
	if checker, ok := c.Conn.(driver.NamedValueChecker); ok {
		return checker.CheckNamedValue(value)
	}
	return driver.ErrSkip
}

var errUnusable = errors.New("the driver lacks a required interface")

// BeginTx implements driver.ConnBeginTx.
func (c *conn) BeginTx(ctx context.Context, options driver.TxOptions) (driver.Tx, error) {
	beginner, ok := c.Conn.(driver.ConnBeginTx)
	if !ok {
		return nil, errUnusable
	}
	var begun driver.Tx
	err := c.exchange(ctx, func(ctx context.Context) (err error) {
		begun, err = beginner.BeginTx(ctx, options)
		return err
	})
	if err != nil {
		return nil, err
	}
	c.inTx = true
	return &transaction{begun, c, ctx}, nil
}

// ExecContext implements driver.ExecerContext.
func (c *conn) ExecContext(
	ctx context.Context,
	query string,
	args []driver.NamedValue,
) (result driver.Result, err error) {
	execer, ok := c.Conn.(driver.ExecerContext)
	if !ok {
		return nil, errUnusable
	}
	err = c.exchange(ctx, func(ctx context.Context) (err error) {
		result, err = execer.ExecContext(ctx, query, args)
		return skipped(err)
	})
	return result, err
}

// QueryContext implements driver.QueryerContext.
func (c *conn) QueryContext(
	ctx context.Context,
	query string,
	args []driver.NamedValue,
) (rows driver.Rows, err error) {
	queryer, ok := c.Conn.(driver.QueryerContext)
	if !ok {
		return nil, errUnusable
	}
	err = c.exchange(ctx, func(ctx context.Context) (err error) {
		rows, err = queryer.QueryContext(ctx, query, args)
		if c.broken {
			c.unread, rows = rows, nil
		}
		return skipped(err)
	})
	return rows, err
}

// skipped turns driver.ErrSkip into a failure, because a prepared statement would bypass fault
// injection.
func skipped(err error) error {
	if errors.Is(err, driver.ErrSkip) {
		return fmt.Errorf("%w: %w", errUnusable, errors.New("it prepares statements"))
	}
	return err
}

type transaction struct {
	driver.Tx
	conn *conn
	ctx  context.Context
}

// Commit implements driver.Tx.
func (t *transaction) Commit() error {
	err := t.conn.exchange(t.ctx, func(context.Context) error { return t.Tx.Commit() })
	t.conn.inTx = err != nil
	return err
}

// Rollback implements driver.Tx.
func (t *transaction) Rollback() error {
	if t.conn.broken {
		return errBroken
	}
	err := t.Tx.Rollback()
	t.conn.inTx = err != nil
	return err
}

// closeQuietly closes something whose close error does not matter.
func closeQuietly(one io.Closer) { _ = one.Close() }
