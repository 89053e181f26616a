package databases

import (
	"context"
	"database/sql"
	"errors"
	"testing"

	"github.com/coordd/coordd/client/guard"
	"github.com/coordd/coordd/client/guard/sqlguard"
)

// balanceRow returns an update of one account that is guarded by its own token column.
func balanceRow(id, balance int, current bool) sqlguard.Row {
	return sqlguard.Row{
		Table: "accounts", Column: "fence", Current: current,
		Key: []sqlguard.Value{{Column: "id", Value: id}},
		Set: []sqlguard.Value{{Column: "balance", Value: balance}},
	}
}

// A holder reads in its own transaction and is paused. Its successor writes the row. The stale
// holder then calls UpdateRow with a snapshot that still shows the old row. It must get an error at
// every isolation level, or it would commit its other writes.
func TestUpdateRowRejectsStaleHolderWithOldSnapshot(t *testing.T) {
	eachEngine(t, sqlguard.Options{}, func(b *bench) {
		if err := b.set(1, 100, 33, false); err != nil {
			b.Fatal(err)
		}
		tx, err := b.db.BeginTx(b.Context(), &sql.TxOptions{Isolation: b.engine.isolation})
		if err != nil {
			b.Fatal(err)
		}
		defer func() { _ = tx.Rollback() }()
		const read = "SELECT balance FROM accounts WHERE id = 1"
		var balance int
		if err := tx.QueryRowContext(b.Context(), read).Scan(&balance); err != nil {
			b.Fatal(err)
		}
		if !b.successorWrites(50, 34) {
			return // the reader blocks its successor, so it is not stale
		}
		err = b.marks.UpdateRow(
			b.Context(),
			tx,
			fence(b, "accounts", 33),
			balanceRow(1, balance-10, false),
		)
		if err == nil {
			b.Error("the stale holder's update succeeded")
		}
		if b.engine.isolation == sql.LevelReadCommitted {
			b.wantStale(err, 34)
		}
		_ = tx.Rollback()
		if got := b.balance(1); got != 50 {
			b.Errorf("balance %d, want the successor's 50", got)
		}
	})
}

// successorWrites reports whether the next holder could write while another transaction is open.
func (b *bench) successorWrites(balance int, token uint64) bool {
	b.Helper()
	ctx, cancel := context.WithTimeout(b.Context(), blockedAfter)
	defer cancel()
	err := b.marks.UpdateRow(ctx, b.db, fence(b, "accounts", token), balanceRow(1, balance, false))
	if err != nil && ctx.Err() == nil {
		b.Fatal(err)
	}
	return err == nil
}

// interrupted calls a hook between UpdateRow's first update and its read of the row.
type interrupted struct {
	*sql.DB
	between func()
}

func (i *interrupted) QueryRowContext(ctx context.Context, query string, args ...any) *sql.Row {
	if between := i.between; between != nil {
		i.between = nil
		between()
	}
	return i.DB.QueryRowContext(ctx, query, args...)
}

// Another goroutine of the same holder enters the row after the update matched nothing. The row
// then has the holder's token, which must not be mistaken for a successful update.
func TestUpdateRowRacingWithEnter(t *testing.T) {
	eachEngine(t, sqlguard.Options{}, func(b *bench) {
		if err := b.set(1, 100, 33, false); err != nil {
			b.Fatal(err)
		}
		racing := &interrupted{DB: b.db, between: func() {
			if err := b.set(1, 7, 34, false); err != nil {
				b.Fatal(err)
			}
		}}
		err := b.marks.UpdateRow(b.Context(), racing, fence(b, "accounts", 34), balanceRow(1, 90, true))
		var not *guard.NotEnteredError
		if got := b.balance(1); err == nil && got != 90 || err != nil && !errors.As(err, &not) {
			b.Errorf("UpdateRow returned %v and the balance is %d", err, got)
		}
	})
}
