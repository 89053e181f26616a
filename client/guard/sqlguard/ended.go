package sqlguard

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"regexp"

	"github.com/coordd/coordd/client/guard"
)

// ErrTransactionEnded is wrapped by the *[UnknownError] that [Guard.Run] and [Guard.RunCurrent]
// return if the transaction ended while the work was running. That released the mark, so the
// statements that followed were not guarded, and any of the work may have been committed.
var ErrTransactionEnded = errors.New("the transaction ended during the work, which continued " +
	"unguarded; do not commit, roll back, ignore a deadlock, or use statements that commit " +
	"implicitly, such as TRUNCATE in MySQL")

// A guarded transaction carries a label that disappears when it ends. In MySQL and SQLite that is a
// savepoint. In PostgreSQL a savepoint would run the work in a subtransaction, so the statement
// that queues for the mark sets a transaction-local setting instead.
const (
	savepoint    = "coordd_guard"
	setLabel     = "set_config('coordd.guarded', 'on', true)"
	labelIsThere = "SELECT coalesce(current_setting('coordd.guarded', true), '') = 'on'"
)

var noSavepoint = regexp.MustCompile(`\b1305\b|` + savepoint + ` does not exist|no such savepoint`)

// perform runs work, and checks that it ran in tx from start to end. It returns errOpenRows if
// work succeeded but the check is impossible.
func (g *Guard) perform(
	ctx context.Context, db DB, tx *sql.Tx, fence guard.Fence, work Work,
) error {
	if g.dialect == SQLite.dialect { // the others have set the label together with the timeout
		if _, err := tx.ExecContext(ctx, "SAVEPOINT "+savepoint); err != nil {
			return fmt.Errorf("setting a savepoint under %v: %w", fence, err)
		}
	}
	failure := work(ctx, tx)
	if failure != nil && g.options.Retriable(failure) {
		return failure // the rollback after a deadlock removes the label too
	}
	if g.dialect == MySQL.dialect && failure == nil && ctx.Err() == nil && busy(db) {
		return errOpenRows
	}
	open, err := g.dialect.stillOpen(ctx, tx)
	switch {
	case err == nil && open:
		return failure
	case err == nil || errors.Is(err, sql.ErrTxDone) && ctx.Err() == nil:
		return &UnknownError{Fence: fence, Cause: errors.Join(ErrTransactionEnded, failure)}
	case failure != nil:
		return failure
	case ctx.Err() != nil || g.dialect.rolledBack(err):
		return fmt.Errorf("the transaction under %v was rolled back: %w", fence, err)
	case g.dialect == PostgreSQL.dialect:
		// The connection is busy with rows that work left open, or it is broken, which the commit
		// reports. No statement ends a transaction implicitly here.
		return nil
	}
	return &UnknownError{
		Fence: fence,
		Cause: fmt.Errorf("checking that the transaction is open (are all rows closed?): %w", err),
	}
}

// stillOpen reports whether the connection is still in the transaction that has the label.
func (d *dialect) stillOpen(ctx context.Context, tx *sql.Tx) (open bool, err error) {
	if d == PostgreSQL.dialect {
		err = tx.QueryRowContext(ctx, labelIsThere).Scan(&open)
		return open, err
	}
	_, err = tx.ExecContext(ctx, "RELEASE SAVEPOINT "+savepoint)
	if noSavepoint.MatchString(text(err)) {
		return false, nil
	}
	return err == nil, err
}
