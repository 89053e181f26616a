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
		b.installWithoutServerCheck()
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

// eachInstallation runs a test on MySQL and MariaDB, for each argument of install.
func eachInstallation(t *testing.T, test func(b *bench, release string)) {
	for _, release := range []string{"0.5", "0.6", "0.7", "current"} {
		t.Run(release, func(t *testing.T) {
			eachServer(t, []sqlguard.Dialect{sqlguard.MySQL}, sqlguard.Options{}, func(b *bench) {
				test(b, release)
			})
		})
	}
}

// install is installRelease, and also accepts "current".
func (b *bench) install(release string) {
	b.Helper()
	if release != "current" {
		b.installRelease(release)
		return
	}
	execute(b.T, b.db, b.marks.Migration()...)
	b.requireMark("accounts")
}

// wantSnapshots checks whether the call refuses an old snapshot, and whether it takes a new one.
func (b *bench) wantSnapshots(refuses, takes bool) {
	b.Helper()
	execute(b.T, b.db, "CREATE TABLE IF NOT EXISTS payments (amount int)", "DELETE FROM payments")
	tx := b.begin(b.db)
	b.must(b.call(tx, "accounts", 34))
	execute(b.T, tx, "UPDATE accounts SET balance = 0 WHERE id = 2") // runs any triggers
	execute(b.T, b.db, "INSERT INTO payments VALUES (100)")
	var payments int
	b.must(tx.QueryRowContext(b.Context(), "SELECT count(*) FROM payments").Scan(&payments))
	if took := payments == 0; took != takes {
		b.Errorf("the call took a snapshot: %v, want %v", took, takes)
	}
	b.must(b.callAlone(b.db, "other", 34))
	b.wantStaleCode(b.call(tx, "other", 33))
	if err := b.call(tx, "other", 34); refuses && !isConflict(err) || !refuses && err != nil {
		b.Errorf("a call with an old snapshot: got %v, want a conflict: %v", err, refuses)
	}
	if b.engine.mariaDB() {
		var on bool
		b.must(tx.QueryRowContext(b.Context(), "SELECT @@innodb_snapshot_isolation").Scan(&on))
		if on {
			b.Error("the call left innodb_snapshot_isolation on")
		}
	}
	b.must(tx.Rollback())
}

// installWithoutServerCheck installs the function of a server that has no check of its own, and
// gives the bench sessions at the level which that function needs.
func (b *bench) installWithoutServerCheck() {
	b.Helper()
	statements := b.migration(sqlguard.Options{ReplaceFunction: true})
	b.migrate(withoutServerCheck(statements), func(string) {})
	if b.engine.mariaDB() {
		b.db = b.reopen("&tx_isolation=%27READ-COMMITTED%27&innodb_snapshot_isolation=OFF")
	}
}

func advisesReplacement(err error) bool {
	return err != nil && strings.Contains(err.Error(), "run: coordd guard-sql mysql --replace") &&
		strings.Contains(err.Error(), "ReplaceFunction")
}

func TestDefaultSnapshotCheck(t *testing.T) {
	eachInstallation(t, func(b *bench, release string) {
		b.install(release)
		keepsUnsafe := !b.engine.mariaDB() && release != "current"
		if err := b.try(b.marks.Migration()); advisesReplacement(err) != keepsUnsafe {
			b.Fatalf("got %v, want the command that replaces the function: %v", err, keepsUnsafe)
		}
		b.must(b.depositByCall("accounts", 33))
		b.migrate(b.replacement(), func(string) {})
		b.install("current")
		b.wantSnapshots(true, !b.engine.mariaDB())
		b.engine.isolation = sql.LevelReadCommitted
		b.wantSnapshots(false, false)
	})
}

func TestMariaDBWithoutSnapshotIsolation(t *testing.T) {
	eachInstallation(t, func(b *bench, release string) {
		if release != "current" {
			b.install(release)
		}
		safe := release == "current" || release == "0.7" && b.engine.mariaDB()
		if err := b.try(withoutServerCheck(b.marks.Migration())); advisesReplacement(err) == safe {
			b.Fatalf("got %v, want success: %v", err, safe)
		}
		b.installWithoutServerCheck()
		b.wantSnapshots(true, true)
	})
}

func TestSnapshotCheckOffIsKept(t *testing.T) {
	eachInstallation(t, func(b *bench, release string) {
		b.install(release)
		options := sqlguard.Options{SnapshotCheck: sqlguard.SnapshotCheckOff}
		again := b.migration(options)
		options.ReplaceFunction = true
		b.migrate(append(b.migration(options), again...), func(string) {})
		b.must(b.try(withoutServerCheck(b.marks.Migration())))
		b.wantSnapshots(false, false)
	})
}

func TestIsolationCheckOfEarlierReleaseIsKept(t *testing.T) {
	eachServer(t, []sqlguard.Dialect{sqlguard.MySQL}, sqlguard.Options{}, func(b *bench) {
		b.db.SetMaxOpenConns(1)
		b.installRelease("0.13-isolation")
		b.must(b.try(b.marks.Migration()))
		b.must(b.try(b.migration(sqlguard.Options{SnapshotCheck: sqlguard.SnapshotCheckIsolation})))
		b.must(b.depositByCall("accounts", 34))
		b.wantStaleCode(b.depositByCall("accounts", 33))
	})
}

// Two orders with their own locks pay from one account, unless it has paid already. The program is
// correct without the guard, so the call must not make it read old payments.
func TestCallDoesNotMakeCorrectProgramPayTwice(t *testing.T) {
	eachServer(t, []sqlguard.Dialect{sqlguard.MySQL}, sqlguard.Options{}, func(b *bench) {
		execute(b.T, b.db, append(b.marks.Migration(), "CREATE TABLE payments (amount int)")...)
		for _, level := range []string{"REPEATABLE READ", "READ COMMITTED"} {
			execute(b.T, b.db, "DELETE FROM payments")
			var orders []*sql.Tx
			for _, lock := range []string{"order:1", "order:2"} {
				session := b.withoutTimeouts().db
				execute(b.T, session, "SET SESSION TRANSACTION ISOLATION LEVEL "+level)
				tx, err := session.BeginTx(b.Context(), nil)
				b.must(err)
				err = b.call(tx, lock, 34)
				if level == "REPEATABLE READ" && !b.engine.mariaDB() {
					if !refusesLevel(err) {
						b.Errorf("got %v, want a refusal of the session's level", err)
					}
					b.must(tx.Rollback())
					continue
				}
				b.must(err)
				orders = append(orders, tx)
			}
			for i, tx := range orders {
				var paid int
				execute(b.T, tx, "SELECT id FROM accounts WHERE id = 1 FOR UPDATE")
				b.must(tx.QueryRowContext(b.Context(), "SELECT count(*) FROM payments").Scan(&paid))
				if paid != i {
					b.Errorf("%s: order %d saw %d payments", level, i+1, paid)
				}
				execute(b.T, tx, "INSERT INTO payments VALUES (100)")
				b.must(tx.Commit())
			}
		}
	})
}
