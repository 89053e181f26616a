package sqlguard

import (
	"context"
	"database/sql"
	"errors"
	"fmt"

	"github.com/coordd/coordd/client/guard"
)

// statements are what is said about a mark. Arguments are the token, then the lock's name.
type statements struct {
	// These begin a transaction in MySQL and MariaDB. They set its idle timeout, and its label
	// unless the transaction is the caller's. closing restores the timeout after the transaction.
	opening, openingShared, openingOutside []string
	closing                                string

	// These run first, unless they are empty. They wait for a turn at the mark where row locks are
	// not granted in order, and name the lock for RequireAnyMark.
	queue, queueShared string

	advance string // by the rule "not older than seen"
	outside string // advance, for a transaction in which the guard cannot run leave
	share   string // answers the token and keeps it from changing until the transaction ends
	confirm string // instead of share where there are no shared locks
	look    string
	insert  string
	leave   string

	confirmLater string // confirm and leave, after the commit
}

// markStatements writes them down.
//
// The column advances makes each UPDATE a change. MySQL counts rows that were changed, not rows that were found, so a holder's second transaction, whose token is the mark already, would
// look like a refused one; and PostgreSQL's REPEATABLE READ notices concurrent transactions by changes.
func markStatements(d *dialect, options Options) statements {
	table := d.quoted(options.Table)
	inside := ""
	if options.Triggers || !d.leaves {
		inside = ", inside = " + d.inside
	}
	one, two := d.placeholder(1), d.placeholder(2)
	advance := func(inside string) string {
		return "UPDATE " + table + " SET token = " + one +
			", advances = advances + 1" + inside + " WHERE name = " + two +
			" AND token <= " + d.placeholder(3)
	}
	outside := inside
	if options.Triggers && d.leaves {
		outside = ", inside = NULL"
	}
	var queue, queueShared, closing string
	var opening, openingShared, openingOutside []string
	switch d {
	case PostgreSQL.dialect:
		key, settings := queueKey(table, one), setLabel
		if options.CallIdleTimeout >= 0 {
			settings += ", " + options.timeoutsPostgreSQL()
		}
		queue = "SELECT pg_advisory_xact_lock(" + key + "), " + settings +
			", set_config('" + lockSetting + "', " + one + ", true)"
		queueShared = "SELECT pg_advisory_xact_lock_shared(" + key + "), " + settings
	case MySQL.dialect:
		const label = "SAVEPOINT " + savepoint
		opening = options.openingMySQL(label, idleWrite)
		openingShared = options.openingMySQL(label, idleWrite, idleReadOnly)
		openingOutside = options.openingMySQL(doNothingMySQL, idleWrite)
		closing = options.closingMySQL()
	}
	if d == MySQL.dialect && options.Triggers {
		queue = "SET " + lockVariable + " = " + one
	}
	return statements{
		opening: opening, openingShared: openingShared, openingOutside: openingOutside,
		closing: closing,
		queue:   queue, queueShared: queueShared,

		advance: advance(inside),
		outside: advance(outside),
		share:   "SELECT token FROM " + table + " WHERE name = " + one + d.shareLock,
		confirm: "UPDATE " + table + " SET advances = advances + 1" + inside + " WHERE name = " + one + " AND token = " + two,
		look:    "SELECT token FROM " + table + " WHERE name = " + one + d.newest,
		insert:  "INSERT INTO " + table + " (name, token, advances) VALUES (" + one + ", 0, 0)" + d.ifAbsent,
		leave:   "UPDATE " + table + " SET inside = NULL WHERE name = " + one,

		confirmLater: "UPDATE " + table + " SET advances = advances + 1, inside = NULL" +
			" WHERE name = " + one + " AND token = " + two,
	}
}

// queueKey returns the SQL expression for the key of a mark's advisory lock in PostgreSQL. New FOR
// SHARE lockers overtake a waiting update there, so a former holder with overlapping transactions
// would keep its successor out. Advisory locks are granted in order.
func queueKey(quotedTable, name string) string {
	return "hashtextextended(" + name + ", '" + quotedTable + "'::regclass::oid::bigint)"
}

// wait runs one of the statements that queue for a mark.
func wait(ctx context.Context, tx *sql.Tx, fence guard.Fence, queue string) error {
	if queue == "" {
		return nil
	}
	if _, err := tx.ExecContext(ctx, queue, fence.Lock()); err != nil {
		return fmt.Errorf("waiting for the mark of %v: %w", fence, err)
	}
	return nil
}

// errNoMark says that a lock had no mark when the transaction looked for it. It does not leave the package: callers add the row and begin anew.
var errNoMark = errors.New("the lock's row is missing, although it was just inserted; does " +
	"another program delete rows of the table?")

// errOvertaken wraps PostgreSQL's serialization failure of the update that advances a mark.
var errOvertaken = errors.New("another transaction advanced it first")

// Advance moves the mark of a lock to the fence's token, in a transaction of the caller's own; the rule is "not older than seen". It must be the first statement
// of the transaction: what was read before may be older than the mark. After any error the transaction must be rolled back. The lock must have a mark, see
// [Guard.Prepare]. Prefer [Guard.Run], which cannot be called too late. A transaction that was begun here is not retried, and a trigger of [Guard.RequireMark] recognises it
// in PostgreSQL only. Advance cannot notice if the transaction ends early; see [Work].
func (g *Guard) Advance(ctx context.Context, tx *sql.Tx, fence guard.Fence) error {
	advance := func(ctx context.Context, tx *sql.Tx, one guard.Fence) error {
		err := g.advanceWith(ctx, tx, one, g.mark.outside)
		if errors.Is(err, errNoMark) {
			return fmt.Errorf("lock %q had no mark in table %s; call Prepare for it before the "+
				"transaction begins", one.Lock(), g.options.Table)
		}
		return err
	}
	err := admission{g.mark.openingOutside, advance}.each(ctx, tx, fence)
	return g.options.Verify.Explain(ctx, err)
}

// eachName calls do for each name of a fence in the order of guard.Fence.Split, up to the first
// error.
func eachName(fence guard.Fence, do func(guard.Fence) error) error {
	fences, err := fence.Split()
	for i := 0; err == nil && i < len(fences); i++ {
		err = do(fences[i])
	}
	return err
}

// Prepare makes sure that a lock has a mark. Any number of processes may do so at any time. Only those who use [Guard.Advance] need it.
func (g *Guard) Prepare(ctx context.Context, db Execer, lock string) error {
	if _, err := guard.New(lock, 1); err != nil {
		return err
	}
	return g.retry(ctx, func() error { return g.prepare(ctx, db, lock) })
}

func (g *Guard) prepare(ctx context.Context, db Execer, lock string) error {
	if _, err := db.ExecContext(ctx, g.mark.insert, lock); err != nil {
		return fmt.Errorf("adding a mark for lock %q to table %s: %w", lock, g.options.Table, err)
	}
	return nil
}

// advance is the first statement of a guarded transaction.
func (g *Guard) advance(ctx context.Context, tx *sql.Tx, fence guard.Fence) error {
	return g.advanceWith(ctx, tx, fence, g.mark.advance)
}

func (g *Guard) advanceWith(
	ctx context.Context, tx *sql.Tx, fence guard.Fence, update string,
) error {
	if err := wait(ctx, tx, fence, g.mark.queue); err != nil {
		return err
	}
	token := int64(fence.Token())
	moved, err := changed(tx.ExecContext(ctx, update, token, fence.Lock(), token))
	if g.dialect == PostgreSQL.dialect && sqlState(err) == "40001" {
		err = fmt.Errorf("%w: %w", errOvertaken, err)
	}
	if err != nil {
		return fmt.Errorf("advancing the mark of %v: %w", fence, err)
	}
	if moved {
		return nil
	}
	newest, err := g.look(ctx, tx, fence)
	switch {
	case err != nil:
		return err
	case newest <= fence.Token():
		return errNoMark // it was added by somebody else after the update had found none
	}
	return &guard.StaleError{Fence: fence, Newest: newest}
}

// look reads the newest mark of a lock, in a transaction that is to be rolled back: in MySQL it
// may lock the place where a missing mark would be.
func (g *Guard) look(ctx context.Context, tx *sql.Tx, fence guard.Fence) (newest uint64, err error) {
	var token int64
	err = tx.QueryRowContext(ctx, g.mark.look, fence.Lock()).Scan(&token)
	if errors.Is(err, sql.ErrNoRows) {
		return 0, errNoMark
	}
	if err != nil {
		return 0, fmt.Errorf("reading the mark of %v: %w", fence, err)
	}
	return uint64(token), nil
}

// confirm is the first statement of a transaction by the rule "equals current": the mark must be the fence's, and stays so until the transaction ends.
func (g *Guard) confirm(ctx context.Context, tx *sql.Tx, fence guard.Fence) error {
	newest, err := g.hold(ctx, tx, fence)
	switch {
	case errors.Is(err, errNoMark) || err == nil && newest < fence.Token():
		return &guard.NotEnteredError{Fence: fence, Newest: newest}
	case err == nil && newest > fence.Token():
		return &guard.StaleError{Fence: fence, Newest: newest}
	}
	return err
}

// hold answers the mark, kept from changing if it is the fence's.
func (g *Guard) hold(ctx context.Context, tx *sql.Tx, fence guard.Fence) (newest uint64, err error) {
	if g.dialect.shareLock != "" && !g.entersAlone() {
		if err := wait(ctx, tx, fence, g.mark.queueShared); err != nil {
			return 0, err
		}
		var token int64
		err := tx.QueryRowContext(ctx, g.mark.share, fence.Lock()).Scan(&token)
		if errors.Is(err, sql.ErrNoRows) {
			return 0, errNoMark
		}
		if err != nil {
			return 0, fmt.Errorf("confirming the mark of %v: %w", fence, err)
		}
		return uint64(token), nil
	}
	if err := wait(ctx, tx, fence, g.mark.queue); err != nil {
		return 0, err
	}
	for range 3 {
		is, err := changed(tx.ExecContext(ctx, g.mark.confirm, fence.Lock(), int64(fence.Token())))
		if err != nil {
			return 0, fmt.Errorf("confirming the mark of %v: %w", fence, err)
		}
		if is {
			return fence.Token(), nil
		}
		newest, err = g.look(ctx, tx, fence)
		if err != nil || newest != fence.Token() {
			return newest, err
		}
		// The same holder has entered since the update looked.
	}
	return 0, fmt.Errorf("the mark of %v changed while it was being read; try again", fence)
}

// leave clears the column inside of a fence's marks.
func (g *Guard) leave(ctx context.Context, db Execer, fence guard.Fence) error {
	return eachName(fence, func(one guard.Fence) error {
		if _, err := db.ExecContext(ctx, g.mark.leave, one.Lock()); err != nil {
			return fmt.Errorf("leaving the mark of %v: %w", one, err)
		}
		return nil
	})
}

// entersAlone reports whether the transaction has to write into the mark, which a trigger will look for.
func (g *Guard) entersAlone() bool { return g.options.Triggers }

// changed reports whether a statement found its row.
func changed(result sql.Result, err error) (bool, error) {
	if err != nil {
		return false, err
	}
	rows, err := result.RowsAffected()
	return rows > 0, err
}
