package sqlguard

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/coordd/coordd/client/guard"
)

// DB begins transactions: *sql.DB and *sql.Conn do.
type DB interface {
	Execer
	BeginTx(ctx context.Context, options *sql.TxOptions) (*sql.Tx, error)
}

// Work is what is done in a guarded transaction. It is called again in a new transaction if the database rolled the first one back because of others, so it must have no
// effects besides those on the transaction. It must not commit or roll back; an error makes the guard roll back.
//
// It must not continue after a deadlock error. In MySQL and MariaDB it must not use statements that
// commit implicitly: TRUNCATE, CREATE, ALTER, DROP, RENAME, LOCK TABLES and the like. They release
// the mark, and the guard can only report that afterwards; see [ErrTransactionEnded]. That check
// needs the connection, so it should also close the rows of its queries. Otherwise the guard can
// only commit, and in MySQL and MariaDB confirm that the mark is still this holder's.
type Work func(ctx context.Context, tx *sql.Tx) error

// Run does work in a transaction that advances the lock's mark first, by the rule "not older than seen". It returns
//
//   - a *[guard.StaleError] when a newer token was seen: nothing was written, the lock has passed on;
//   - a *[UnknownError] when the database did not answer to the commit: all of it was written, or
//     nothing, or it may still be written. Another Run under the same fence waits until that is
//     decided, and can look. After RunCurrent, Enter does so;
//   - a *[UnknownError] that wraps [ErrTransactionEnded] when work ended the transaction;
//   - work's own error, or the database's: nothing was written.
//
// Transactions of one lock come one after the other, and the next one waits while work runs. If the
// process is stopped meanwhile, the database ends its transaction; see [Options.CallIdleTimeout].
// To have work end with the lock, pass the context of the held lock.
func (g *Guard) Run(ctx context.Context, db DB, fence guard.Fence, work Work) error {
	return g.guarded(ctx, db, fence, g.advancing(), work)
}

// RunCurrent does work in a transaction by the rule "equals current": the mark must be exactly the fence's token. The holder must have called [Guard.Enter] since it was granted the lock, or the error
// is a *[guard.NotEnteredError]. Transactions of the same holder do not wait for each other, except in SQLite or with [Options.Triggers]; a successor's Enter waits for all
// of them. The other errors are those of Run.
func (g *Guard) RunCurrent(ctx context.Context, db DB, fence guard.Fence, work Work) error {
	return g.guarded(ctx, db, fence, g.confirming(), work)
}

// Enter sets the mark of a lock that was just granted, so that from now on every older token is refused, before the new holder has written anything. The errors are those of Run.
func (g *Guard) Enter(ctx context.Context, db DB, fence guard.Fence) error {
	return g.entering().guarded(ctx, db, fence, g.advancing(), nil)
}

// entering returns the guard for a transaction that only advances the mark. Above READ COMMITTED,
// PostgreSQL fails an update that had to wait for another, so a busy former holder could use up all
// attempts.
func (g *Guard) entering() *Guard {
	entering := *g
	if g.dialect == PostgreSQL.dialect {
		entering.options.Isolation = sql.LevelReadCommitted
	}
	return &entering
}

// Hold is [Guard.Keep] for those who need not know whether the protection ended early.
func (g *Guard) Hold(ctx context.Context, db DB, fence guard.Fence) (release func(), err error) {
	held, err := g.Keep(ctx, db, fence)
	if err != nil {
		return nil, err
	}
	return func() { _ = held.Release() }, nil
}

// UnknownError says that a commit was sent and not answered. Whether the transaction happened can
// only be seen by looking.
type UnknownError = guard.UnknownError

// admission is the beginning of a guarded transaction.
type admission struct {
	opening []string                                          // run once
	admit   func(context.Context, *sql.Tx, guard.Fence) error // called for each name
}

func (g *Guard) advancing() admission  { return admission{g.mark.opening, g.advance} }
func (g *Guard) confirming() admission { return admission{g.mark.openingShared, g.confirm} }

// each admits a transaction for every name of a fence.
func (a admission) each(ctx context.Context, tx *sql.Tx, fence guard.Fence) error {
	for _, statement := range a.opening {
		if _, err := tx.ExecContext(ctx, statement); err != nil {
			return fmt.Errorf("preparing the transaction under %v: %w", fence, err)
		}
	}
	return eachName(fence, func(one guard.Fence) error { return a.admit(ctx, tx, one) })
}

// guarded runs work in an admitted transaction, with retries. work is nil for Enter.
func (g *Guard) guarded(ctx context.Context, db DB, fence guard.Fence, admit admission, work Work) error {
	if _, err := fence.Split(); err != nil {
		return err
	}
	return g.retry(ctx, func() error {
		err := g.attempt(ctx, db, fence, admit, work)
		if errors.Is(err, errOvertaken) && work != nil {
			// Shut out the former holder, so that it cannot overtake the next attempt too. Any other
			// failure to enter recurs in that attempt, and says nothing about the work.
			entered := g.entering().attempt(ctx, db, fence, admit, nil)
			if errors.Is(entered, guard.ErrStale) {
				return entered
			}
		}
		if !errors.Is(err, errNoMark) {
			return err
		}
		// The first use of this lock. The row is added outside, so that the transaction still begins with the statement that takes the row's lock.
		err = eachName(fence, func(one guard.Fence) error { return g.prepare(ctx, db, one.Lock()) })
		if err != nil {
			return err
		}
		return g.attempt(ctx, db, fence, admit, work)
	})
}

// attempt is one transaction.
func (g *Guard) attempt(ctx context.Context, db DB, fence guard.Fence, admit admission, work Work) error {
	if pool, ok := db.(*sql.DB); ok && g.dialect == MySQL.dialect {
		return g.attemptOnConn(ctx, pool, fence, admit, work)
	}
	defer g.restoreTimeouts(ctx, db)
	tx, err := g.begin(ctx, db, fence, admit)
	if err != nil {
		return err
	}
	return g.finish(ctx, db, tx, fence, work)
}

// finish runs work in an admitted transaction, and ends that.
func (g *Guard) finish(ctx context.Context, db DB, tx *sql.Tx, fence guard.Fence, work Work) error {
	defer func() { _ = tx.Rollback() }() // without effect after the commit
	var err error
	if work != nil {
		err = g.perform(ctx, db, tx, fence, work)
	}
	if errors.Is(err, errOpenRows) {
		return g.commitAndConfirm(ctx, db, tx, fence)
	}
	if errors.Is(err, ErrTransactionEnded) && g.options.Triggers && g.dialect.leaves {
		// The column inside may have been committed, which would let unguarded writes pass.
		_ = tx.Rollback()
		return errors.Join(err, g.leave(ctx, db, fence))
	}
	if err != nil {
		return err
	}
	if g.options.Triggers && g.dialect.leaves {
		if err := g.leave(ctx, tx, fence); err != nil {
			return err
		}
	}
	return g.commit(tx, fence)
}

// begin begins a transaction that was admitted.
func (g *Guard) begin(ctx context.Context, db DB, fence guard.Fence, admit admission) (*sql.Tx, error) {
	tx, err := db.BeginTx(ctx, &sql.TxOptions{Isolation: g.options.Isolation})
	if err != nil {
		return nil, fmt.Errorf("beginning a transaction under %v: %w", fence, err)
	}
	err = admit.each(ctx, tx, fence)
	if err == nil {
		err = g.options.Verify.Each(ctx, fence)
	}
	if err != nil {
		err = errors.Join(err, ignoreEnded(tx.Rollback()))
		return nil, g.options.Verify.Explain(ctx, err)
	}
	return tx, nil
}

func (g *Guard) commit(tx *sql.Tx, fence guard.Fence) error {
	err := tx.Commit()
	switch {
	case err == nil:
		return nil
	case errors.Is(err, sql.ErrTxDone): // rolled back because the context ended, or by work itself
		return fmt.Errorf("the transaction under %v had ended before it was to be committed: %w", fence, err)
	case g.options.Retriable(err) || g.dialect.rolledBack(err):
		return fmt.Errorf("committing under %v: %w", fence, err)
	}
	return &UnknownError{Fence: fence, Cause: err}
}

// ignoreEnded drops what a rollback answers when the transaction had ended already.
func ignoreEnded(err error) error {
	if errors.Is(err, sql.ErrTxDone) {
		return nil
	}
	return err
}

const (
	firstPause = 5 * time.Millisecond
	maxPause   = 200 * time.Millisecond
)

// retry tries again what the database rolled back because of others.
func (g *Guard) retry(ctx context.Context, attempt func() error) error {
	for count := 1; ; count++ {
		err := attempt()
		var unknown *UnknownError
		if err == nil || errors.Is(err, guard.ErrStale) || errors.As(err, &unknown) || !g.options.Retriable(err) {
			return err
		}
		if count >= g.options.MaxAttempts {
			return fmt.Errorf("after %d attempts: %w", count, err)
		}
		limit := min(maxPause, firstPause<<min(count-1, 10))
		select {
		case <-time.After(limit/2 + rand.N(limit/2)):
		case <-ctx.Done():
			return errors.Join(context.Cause(ctx), err)
		}
	}
}
