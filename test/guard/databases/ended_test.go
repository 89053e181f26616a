package databases

import (
	"context"
	"database/sql"
	"errors"
	"testing"

	"github.com/coordd/coordd/client/guard"
	"github.com/coordd/coordd/client/guard/sqlguard"
)

// endings returns the ways in which work can end its transaction.
func (b *bench) endings() map[string]func(*sql.Tx) {
	run := func(statements ...string) func(*sql.Tx) {
		return func(tx *sql.Tx) { execute(b.T, tx, statements...) }
	}
	endings := map[string]func(*sql.Tx){
		"COMMIT":             run("COMMIT"),
		"COMMIT and BEGIN":   run("COMMIT", "BEGIN"),
		"ROLLBACK and BEGIN": run("ROLLBACK", "BEGIN"),
		"Tx.Commit":          func(tx *sql.Tx) { _ = tx.Commit() },
	}
	if b.engine.dialect == sqlguard.MySQL {
		endings["TRUNCATE"] = run("TRUNCATE report")
		endings["CREATE TABLE"] = run("CREATE TABLE IF NOT EXISTS report (id int)")
	}
	return endings
}

func TestTransactionThatEndedIsUnknownAndNotRetried(t *testing.T) {
	eachEngine(t, sqlguard.Options{Triggers: true}, func(b *bench) {
		b.db.SetMaxOpenConns(1)
		execute(b.T, b.db, "CREATE TABLE report (id int)")
		b.requireMark("accounts")
		by := fence(b, "accounts", 33)
		if err := b.marks.Enter(b.Context(), b.db, by); err != nil {
			b.Fatal(err)
		}
		type method func(context.Context, sqlguard.DB, guard.Fence, sqlguard.Work) error
		for name, end := range b.endings() {
			for _, run := range []method{b.marks.Run, b.marks.RunCurrent} {
				for _, result := range []error{nil, errors.New("the work failed")} {
					calls := 0
					err := run(b.Context(), b.db, by, func(_ context.Context, tx *sql.Tx) error {
						calls++
						end(tx)
						return result
					})
					_, unknown := errors.AsType[*guard.UnknownError](err)
					if !unknown || !errors.Is(err, sqlguard.ErrTransactionEnded) || calls != 1 ||
						result != nil && !errors.Is(err, result) {
						b.Errorf("%s, work returns %v: got %v after %d calls", name, result, err, calls)
					}
					if !b.refusedByTrigger("UPDATE accounts SET balance = 99") {
						b.Errorf("%s: an unguarded write passed afterwards", name)
					}
				}
			}
		}
	})
}

// leavingRowsOpen returns work that deposits, calls between, and reads the first row of a query.
func (b *bench) leavingRowsOpen(between func(*sql.Tx)) sqlguard.Work {
	return func(ctx context.Context, tx *sql.Tx) error {
		if err := add(1)(ctx, tx); err != nil {
			return err
		}
		between(tx)
		rows, err := tx.QueryContext(ctx, "SELECT balance FROM accounts")
		if err == nil {
			b.Cleanup(func() { _ = rows.Close() })
			rows.Next()
		}
		return err
	}
}

func TestWorkWithOpenRowsCommits(t *testing.T) {
	for _, triggers := range []bool{false, true} {
		eachEngine(t, sqlguard.Options{Triggers: triggers}, func(b *bench) {
			b.db.SetMaxOpenConns(1)
			if triggers {
				b.requireMark("accounts")
			}
			work := b.leavingRowsOpen(func(*sql.Tx) {})
			b.must(b.marks.Run(b.Context(), b.db, fence(b, "accounts", 33), work))
			b.must(b.marks.RunCurrent(b.Context(), b.db, fence(b, "accounts", 33), work))
			if got := b.balance(1); got != 2 {
				b.Errorf("the balance is %d after two deposits", got)
			}
			if triggers && !b.refusedByTrigger("UPDATE accounts SET balance = 99") {
				b.Error("an unguarded write passed afterwards")
			}
		})
	}
}

func TestOpenRowsDoNotHideASuccessor(t *testing.T) {
	eachEngineOf(t, []sqlguard.Dialect{sqlguard.MySQL}, sqlguard.Options{}, func(b *bench) {
		err := b.marks.Run(b.Context(), b.db, fence(b, "accounts", 33),
			b.leavingRowsOpen(func(tx *sql.Tx) {
				execute(b.T, tx, "CREATE TABLE report (id int)")
				b.must(b.deposit(1, 34))
			}))
		if _, unknown := errors.AsType[*guard.UnknownError](err); !unknown {
			b.Errorf("got %v, want an unknown outcome", err)
		}
	})
}

func TestWorkMayUseSavepoints(t *testing.T) {
	eachEngine(t, sqlguard.Options{}, func(b *bench) {
		err := b.marks.Run(b.Context(), b.db, fence(b, "accounts", 33),
			func(ctx context.Context, tx *sql.Tx) error {
				execute(b.T, tx, "SAVEPOINT mine", "UPDATE accounts SET balance = 99",
					"ROLLBACK TO SAVEPOINT mine")
				return add(1)(ctx, tx)
			})
		if err != nil || b.balance(1) != 1 {
			b.Errorf("got %v and balance %d, want 1", err, b.balance(1))
		}
	})
}

func TestAdvanceLeavesRequireMarkInForce(t *testing.T) {
	eachEngine(t, sqlguard.Options{Triggers: true}, func(b *bench) {
		b.db.SetMaxOpenConns(1)
		b.requireMark("accounts")
		if err := b.deposit(1, 33); err != nil {
			b.Fatal(err)
		}
		tx := b.begin(b.db)
		err := b.marks.Advance(b.Context(), tx, fence(b, "accounts", 34))
		if err := errors.Join(err, tx.Commit()); err != nil {
			b.Fatal(err)
		}
		if !b.refusedByTrigger("UPDATE accounts SET balance = 99") {
			b.Error("an unguarded write passed after Advance")
		}
	})
}

// begin begins a transaction at the engine's isolation level.
func (b *bench) begin(db sqlguard.DB) *sql.Tx {
	b.Helper()
	tx, err := db.BeginTx(b.Context(), &sql.TxOptions{Isolation: b.engine.isolation})
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { _ = tx.Rollback() })
	return tx
}
