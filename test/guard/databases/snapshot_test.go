package databases

import (
	"database/sql"
	"errors"
	"strings"
	"testing"

	"github.com/coordd/coordd/client/guard/sqlguard"
	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5/pgconn"
)

// isConflict reports whether an error is one that docs/guards.md says to retry.
func isConflict(err error) bool {
	if pg, ok := errors.AsType[*pgconn.PgError](err); ok {
		return pg.Code == "40001" || pg.Code == "40P01"
	}
	if my, ok := errors.AsType[*mysql.MySQLError](err); ok {
		return my.Number == 1213 || my.Number == 1205 || my.Number == 1020
	}
	return err != nil && strings.Contains(err.Error(), "SQLITE_BUSY")
}

// An ORM reads another table, the previous holder commits, and then the holder makes its call.
func TestEarlierReadLosesNoUpdate(t *testing.T) {
	eachEngineOf(t, overANetwork, sqlguard.Options{}, func(b *bench) {
		execute(b.T, b.db, append(b.marks.Migration(), "CREATE TABLE users (id int)")...)
		for round := range uint64(2) { // the snapshot first lacks the mark, and then has an old one
			tx := b.begin(b.db)
			b.must(tx.QueryRowContext(b.Context(), "SELECT count(*) FROM users").Scan(new(int)))
			b.must(b.depositByCall("accounts", 33+round))
			err := b.call(tx, "accounts", 33+round)
			switch {
			case err == nil:
				b.must(errors.Join(add(1)(b.Context(), tx), tx.Commit()))
			case !isConflict(err) || b.engine.isolation == sql.LevelReadCommitted:
				b.Fatal(err)
			default:
				b.must(tx.Rollback())
				b.must(b.depositByCall("accounts", 33+round))
			}
		}
		if got := b.balance(1); got != 4 {
			b.Errorf("the balance is %d after 4 deposits", got)
		}
	})
}

func TestEarlierReadPassesIfItsSnapshotIsCurrent(t *testing.T) {
	eachFunction(t, sqlguard.Options{}, func(b *bench) {
		b.must(b.depositByCall("accounts", 33))
		tx := b.begin(b.db)
		b.must(tx.QueryRowContext(b.Context(), "SELECT count(*) FROM accounts").Scan(new(int)))
		for _, lock := range []string{"accounts", "accounts", "new"} {
			b.must(b.call(tx, lock, 34))
		}
		b.must(tx.Commit())
	})
}

// MySQL lets a transaction continue after an error. That must not make its snapshot acceptable.
func TestRepeatedCallRefusesOldSnapshotAgain(t *testing.T) {
	eachServer(t, []sqlguard.Dialect{sqlguard.MySQL}, sqlguard.Options{}, func(b *bench) {
		execute(b.T, b.db, b.marks.Migration()...)
		b.must(b.depositByCall("accounts", 32))
		tx := b.begin(b.db)
		b.must(tx.QueryRowContext(b.Context(), "SELECT count(*) FROM accounts").Scan(new(int)))
		b.must(b.depositByCall("accounts", 33))
		for _, call := range []string{"SELECT ", "SET @token = ", "SELECT "} {
			_, err := tx.ExecContext(b.Context(), call+"coordd_fence('accounts', 34)")
			if !isConflict(err) || !strings.Contains(err.Error(), "(40001)") {
				b.Errorf("%s: got %v", call, err)
			}
		}
		b.wantStaleCode(b.call(tx, "accounts", 32))
	})
}
