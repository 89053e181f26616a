package campaign

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"

	"github.com/coordd/coordd/client/guard"
	"github.com/coordd/coordd/client/guard/sqlguard"
)

// habits describes how an application uses the SQL call.
type habits struct {
	isolation  sql.IsolationLevel
	readsEarly bool // its first transaction reads another table before any holder has written
	nests      bool // it makes the call in a savepoint, which it releases
	undoes     bool // it writes in a savepoint, which it rolls back
	catches    bool // it continues after a failed insert, and repeats a failed call
	mistake    mistake
}

// mistake is a way to write without a valid call. The guard refuses a call in autocommit mode,
// and only triggers refuse the others. A holder makes it in the first attempt of each write.
type mistake int

const (
	noMistake mistake = iota
	forgetsCall
	callsInAutocommit
	rollsBackCall
	ignoresError
	mistakes
)

var callIsolations = append([]sql.IsolationLevel{sql.LevelReadUncommitted}, isolations...)

// caller is the state of a holder that uses the SQL call.
type caller struct {
	habits
	db        *sql.DB
	early     *sql.Tx // the transaction that has read, until it is used
	attempted string  // the write of the last attempt
}

// arrive draws the habits of a holder, and runs what its program does before it has the lock.
func (d *database) arrive(ctx context.Context, h *holder, random *rand.Rand) {
	if d.method != methodCall && d.method != methodCallRequired {
		return
	}
	half := func() bool { return random.IntN(2) == 0 }
	c := &caller{db: d.connections.of(h), habits: habits{
		isolation:  callIsolations[random.IntN(len(callIsolations))],
		readsEarly: half(), nests: half(), undoes: half(), catches: half(),
	}}
	if d.method == methodCallRequired {
		c.mistake = mistake(random.IntN(int(mistakes)))
	} else if random.IntN(4) == 0 {
		c.mistake = callsInAutocommit
	}
	d.callers[h.token] = c
	if !c.readsEarly {
		return
	}
	at := h.at
	h.at = -1 // the holder's fault comes when it has the lock
	defer func() { h.at, h.steps = at, 0 }()
	if tx, err := c.db.BeginTx(ctx, &sql.TxOptions{Isolation: c.isolation}); err == nil {
		c.early = tx
		// If this fails, so does the attempt that uses the transaction.
		_ = tx.QueryRowContext(ctx, "SELECT count(*) FROM users").Scan(new(int))
	}
}

// byCall is one attempt to write.
func (d *database) byCall(ctx context.Context, fence guard.Fence, write string) (err error) {
	c := d.callers[fence.Token()]
	slip := noMistake
	if c.attempted != write {
		c.attempted, slip = write, c.mistake
	}
	if slip == callsInAutocommit {
		if err := d.call(ctx, c.db, fence); err != nil {
			c.dropEarly()
			return err
		}
	}
	tx := c.early
	c.early = nil
	if tx == nil {
		if tx, err = c.db.BeginTx(ctx, &sql.TxOptions{Isolation: c.isolation}); err != nil {
			return err
		}
	}
	defer func() { _ = tx.Rollback() }() // a no-op after the commit
	if slip != forgetsCall && slip != callsInAutocommit {
		if err := d.callUntidily(ctx, tx, fence, c.habits, slip); err != nil {
			return err
		}
	}
	if c.undoes {
		err = undone(ctx, tx, func() error { return d.accept(ctx, tx, fence, "undone", -1) })
	}
	if err == nil && c.catches {
		err = undone(ctx, tx, func() error {
			_, _ = tx.ExecContext(ctx, "INSERT INTO users VALUES (NULL)") // violates NOT NULL
			return nil
		})
	}
	if err == nil {
		err = d.work(ctx, tx, fence, write)
	}
	if err != nil {
		return err
	}
	if err := tx.Commit(); err != nil {
		return &guard.UnknownError{Fence: fence, Cause: err}
	}
	return nil
}

func (c *caller) dropEarly() {
	if c.early != nil {
		_ = c.early.Rollback()
		c.early = nil
	}
}

// callUntidily makes the call, in a savepoint if a habit or a mistake needs one.
func (d *database) callUntidily(
	ctx context.Context, tx *sql.Tx, fence guard.Fence, h habits, slip mistake,
) error {
	if !h.nests && !h.catches && slip == noMistake {
		return d.call(ctx, tx, fence)
	}
	if _, err := tx.ExecContext(ctx, "SAVEPOINT nested"); err != nil {
		return err
	}
	failure := d.call(ctx, tx, fence)
	end := "ROLLBACK TO SAVEPOINT nested"
	if failure == nil && slip != rollsBackCall {
		end = "RELEASE SAVEPOINT nested"
	}
	if _, err := tx.ExecContext(ctx, end); err != nil {
		return errors.Join(failure, err)
	}
	switch {
	case slip == ignoresError:
		return nil
	case failure != nil && h.catches:
		return d.call(ctx, tx, fence)
	}
	return failure
}

// undone runs do in a savepoint, and rolls that back.
func undone(ctx context.Context, tx *sql.Tx, do func() error) error {
	_, err := tx.ExecContext(ctx, "SAVEPOINT undone")
	if err == nil {
		err = do()
	}
	if err == nil {
		_, err = tx.ExecContext(ctx, "ROLLBACK TO SAVEPOINT undone")
	}
	return err
}

func (d *database) call(ctx context.Context, db sqlguard.Querier, fence guard.Fence) error {
	query := "SELECT coordd_fence($1, $2)"
	if d.dialect == sqlguard.MySQL {
		query = "CALL coordd_fence(?, ?)"
	}
	_, err := db.ExecContext(ctx, query, fence.Lock(), int64(fence.Token()))
	if err != nil && strings.Contains(err.Error(), sqlguard.StaleSQLState) {
		return fmt.Errorf("%w: %w", guard.ErrStale, err)
	}
	return err
}

// runtimeRole is the role of all holders on a server. It owns nothing.
const runtimeRole = "holder"

// installCall creates the guard, the tables that only its callers use, and the runtime role.
func installCall(ctx context.Context, dialect sqlguard.Dialect, db *sql.DB) error {
	marks, err := sqlguard.New(dialect, sqlguard.Options{})
	if err != nil {
		return err
	}
	triggers, err := marks.RequireAnyMark(requiredTable)
	if err != nil {
		return err
	}
	statements := append(marks.Migration(), acceptedTable(dialect, requiredTable)...)
	statements = append(statements, triggers...)
	statements = append(statements, "CREATE TABLE users (id int NOT NULL)", "CREATE USER "+runtimeRole)
	grant := func(what string) { statements = append(statements, "GRANT "+what+" TO "+runtimeRole) }
	for _, table := range []string{"coordd_fence", "accepted", requiredTable, "single", "users"} {
		grant("SELECT, INSERT, UPDATE ON " + table)
	}
	if dialect == sqlguard.PostgreSQL {
		grant("USAGE ON ALL SEQUENCES IN SCHEMA public")
	} else {
		grant("EXECUTE ON PROCEDURE coordd_fence")
	}
	return executeAll(ctx, db, statements)
}
