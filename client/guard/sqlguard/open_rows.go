package sqlguard

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"

	"github.com/coordd/coordd/client/guard"
)

// go-sql-driver/mysql breaks a connection that is given a statement while rows are open, so the
// guard cannot find open rows by trying. It asks the driver, and Commit then closes the rows.

// errOpenRows says that work has left rows open. It does not leave the package.
var errOpenRows = errors.New("the work left rows open")

// attemptOnConn runs a transaction on a connection that busy can examine. Like BeginTx of the pool,
// it replaces connections that turn out to be broken before the work has begun.
func (g *Guard) attemptOnConn(
	ctx context.Context, pool *sql.DB, fence guard.Fence, admit admission, work Work,
) error {
	const maxConnections = 3
	for count := 1; ; count++ {
		conn, err := pool.Conn(ctx)
		if err != nil {
			return fmt.Errorf("beginning a transaction under %v: %w", fence, err)
		}
		tx, err := g.begin(ctx, conn, fence, admit)
		if err == nil {
			defer func() { _ = conn.Close() }()
			defer g.restoreTimeouts(ctx, conn)
			return g.finish(ctx, conn, tx, fence, work)
		}
		g.restoreTimeouts(ctx, conn)
		_ = conn.Close()
		if !errors.Is(err, driver.ErrBadConn) || count == maxConnections {
			return err
		}
	}
}

// busy reports whether the driver says that a connection cannot take a statement, because it has
// unread rows or is broken.
func busy(db DB) (busy bool) {
	if conn, ok := db.(*sql.Conn); ok {
		_ = conn.Raw(func(raw any) error { // if this fails, so does the next statement
			validator, ok := raw.(driver.Validator)
			busy = ok && !validator.IsValid()
			return nil
		})
	}
	return busy
}

// commitAndConfirm commits a transaction that may have ended during the work. If the mark is still
// this holder's afterwards, no successor has written in between.
func (g *Guard) commitAndConfirm(ctx context.Context, db DB, tx *sql.Tx, fence guard.Fence) error {
	err := g.commit(tx, fence)
	if errors.Is(err, sql.ErrTxDone) && ctx.Err() == nil {
		return &UnknownError{Fence: fence, Cause: ErrTransactionEnded}
	}
	if err != nil {
		return err
	}
	confirmErr := eachName(fence, func(one guard.Fence) error {
		// Every mark is visited, because the statement also clears the column inside.
		token := int64(one.Token())
		same, failure := changed(db.ExecContext(ctx, g.mark.confirmLater, one.Lock(), token))
		if failure == nil && !same {
			err = errors.New("the mark is not this holder's")
		}
		return failure
	})
	err = errors.Join(err, confirmErr)
	if err != nil {
		return &UnknownError{Fence: fence, Cause: fmt.Errorf(
			"%v, so it may have continued unguarded; after the commit: %w", errOpenRows, err)}
	}
	return nil
}
