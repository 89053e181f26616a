package databases

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/coordd/coordd/client/guard/sqlguard"
)

// installRelease runs what a release gave for its schema and for RequireMark on accounts.
func (b *bench) installRelease(release string) {
	b.Helper()
	name := release + "-" + strings.ToLower(b.engine.dialect.String()) + ".json"
	text, err := os.ReadFile(filepath.Join("testdata", name))
	b.must(err)
	var statements []string
	b.must(json.Unmarshal(text, &statements))
	b.migrate(statements, func(string) {})
}

// eachInstallation runs a test on MySQL and MariaDB, for each argument of install.
func eachInstallation(t *testing.T, test func(b *bench, release string)) {
	for _, release := range []string{"0.5", "0.6", "0.7", "0.14", "current"} {
		t.Run(release, func(t *testing.T) {
			eachMySQL(t, func(b *bench, _ sqlguard.Server) { test(b, release) })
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

// migrate runs statements on one connection, and calls after when each has run.
func (b *bench) migrate(statements []string, after func(statement string)) {
	b.Helper()
	conn, err := b.db.Conn(b.Context())
	b.must(err)
	defer func() { _ = conn.Close() }()
	for _, statement := range statements {
		execute(b.T, conn, statement)
		after(statement)
	}
}

// migration returns the statements for options other than the bench's.
func (b *bench) migration(options sqlguard.Options) []string {
	b.Helper()
	marks, err := sqlguard.New(b.engine.dialect, options)
	b.must(err)
	return marks.Migration()
}

// replacement returns a migration that replaces the guard, which MySQL does only on request.
func (b *bench) replacement() []string {
	if b.engine.dialect != sqlguard.MySQL || b.engine.mariaDB() {
		return b.marks.Migration()
	}
	return b.migration(sqlguard.Options{ReplaceFunction: true})
}

// try runs statements up to the first error.
func (b *bench) try(statements []string) error {
	for _, statement := range statements {
		if _, err := b.db.ExecContext(b.Context(), statement); err != nil {
			return fmt.Errorf("%.60q: %w", statement, err)
		}
	}
	return nil
}

// eachServer runs a test that does not depend on the isolation level once on each database.
func eachServer(t *testing.T, dialects []sqlguard.Dialect, options sqlguard.Options,
	test func(b *bench),
) {
	for _, e := range engines {
		usual := is("PostgreSQL/Read Committed", "MySQL/Repeatable Read", "SQLite/wal/immediate",
			"MariaDB/Repeatable Read/innodb_snapshot_isolation=OFF")
		if usual(e.name) && slices.Contains(dialects, e.dialect) {
			onEngine(t, e, options, test)
		}
	}
}

var allDialects = []sqlguard.Dialect{sqlguard.PostgreSQL, sqlguard.MySQL, sqlguard.SQLite}

// After each statement of the upgrade, stale and unguarded writes fail, and rightful ones pass.
func TestUpgradeKeepsGuardAtEveryStep(t *testing.T) {
	for _, release := range []string{"0.4", "0.5", "0.6"} {
		t.Run(release, func(t *testing.T) {
			eachServer(t, allDialects, sqlguard.Options{Triggers: true}, func(b *bench) {
				b.installRelease(release)
				b.must(b.marks.Enter(b.Context(), b.db, fence(b, "other", 7)))
				b.must(b.deposit(1, 34))
				triggers, err := b.marks.RequireMark("accounts", "accounts")
				b.must(err)
				byCall := b.engine.dialect != sqlguard.SQLite
				statements := slices.Concat(b.replacement(), b.marks.Migration(), triggers)
				b.migrate(statements, func(statement string) {
					b.must(b.deposit(1, 34))
					b.wantStale(b.deposit(1, 33), 34)
					if b.depositByCall("accounts", 33) == nil ||
						b.oldProgram().depositByCall("accounts", 33) == nil ||
						!b.refusedByTrigger("UPDATE accounts SET balance = 99") {
						b.Fatalf("a write passed after\n%s", statement)
					}
					if byCall && release != "0.4" {
						b.must(b.oldProgram().depositByCall("accounts", 34))
					}
				})
				if byCall {
					b.must(b.depositByCall("accounts", 35))
				}
				err = b.depositByCall("accounts", 33)
				if !hasStaleCode(err) || !strings.Contains(err.Error(), "the cluster is new") {
					b.Errorf("the guard was not replaced: %v", err)
				}
				if got := b.mark("other"); got != 7 {
					b.Errorf("a mark of 7 is now %d", got)
				}
			})
		})
	}
}

// The guard of the last release is replaced while one of its transactions is open.
func TestOldAndNewCallExcludeEachOther(t *testing.T) {
	eachServer(t, overANetwork, sqlguard.Options{}, func(b *bench) {
		b.installRelease("0.15")
		if b.engine.dialect == sqlguard.MySQL { // with triggers, its migration waits for transactions
			execute(b.T, b.db, "DROP TRIGGER accounts_mark_insert", "DROP TRIGGER accounts_mark_update",
				"DROP TRIGGER accounts_mark_delete")
		}
		tx := b.begin(b.db)
		b.must(b.call(tx, "accounts", 33))
		b.migrate(b.replacement(), func(string) {})
		successor := b.blocked(func() error { return b.depositByCall("accounts", 34) })
		b.must(errors.Join(add(1)(b.Context(), tx), tx.Commit(), <-successor))
		b.wantStaleCode(b.depositByCall("accounts", 33))
		if got := b.balance(1); got != 2 {
			b.Errorf("the balance is %d after 2 deposits", got)
		}
	})
}

// Programs of release 0.14 keep writing through the migration, and then beside new ones.
func TestUpgradeWhileHoldersWrite(t *testing.T) {
	eachServer(t, overANetwork, sqlguard.Options{}, func(b *bench) {
		b.installRelease("0.14")
		b.db.SetMaxIdleConns(8)
		var token, accepted atomic.Uint64
		var stop, migrated atomic.Bool
		var holders sync.WaitGroup
		defer holders.Wait()
		defer stop.Store(true)
		progress := make(chan struct{}, 1)
		for holder := range 4 {
			holders.Go(func() {
				for !stop.Load() {
					program := b.oldProgram()
					if holder%2 == 0 && migrated.Load() {
						program = b
					}
					err := program.depositByCall("accounts", token.Add(1))
					if err == nil {
						accepted.Add(1)
					} else if !hasStaleCode(err) && !isConflict(err) {
						b.Errorf("a holder got %v", err)
					}
					select {
					case progress <- struct{}{}:
					default:
					}
				}
			})
		}
		triggers, err := b.marks.RequireAnyMark("accounts")
		b.must(err)
		statements := slices.Concat(b.replacement(), triggers, b.marks.Migration())
		b.migrate(statements, func(string) { <-progress })
		migrated.Store(true)
		for range 200 {
			<-progress
		}
		stop.Store(true)
		holders.Wait()
		if got := uint64(b.balance(1)); got != accepted.Load() || got == 0 {
			b.Errorf("the balance is %d after %d deposits", got, accepted.Load())
		}
	})
}

func TestFunctionAndProcedureExcludeEachOther(t *testing.T) {
	eachMySQL(t, func(b *bench, _ sqlguard.Server) {
		b.installRelease("0.14")
		execute(b.T, b.db, b.marks.Migration()...)
		for i, pair := range [][2]*bench{{b, b.oldProgram()}, {b.oldProgram(), b}} {
			former, next, token := pair[0], pair[1], uint64(33+2*i)
			tx := b.begin(b.db)
			b.must(former.call(tx, "accounts", token))
			successor := b.blocked(func() error { return next.depositByCall("accounts", token+1) })
			b.must(errors.Join(add(1)(b.Context(), tx), tx.Commit(), <-successor))
			b.wantStaleCode(former.depositByCall("accounts", token))
		}
		execute(b.T, b.db, "DROP FUNCTION coordd_fence")
		b.must(b.depositByCall("accounts", 36))
		if got := b.balance(1); got != 5 {
			b.Errorf("the balance is %d after 5 deposits", got)
		}
	})
}

// PostgreSQL replaces a function without waiting for the transactions that have called it. Only
// the trigger on the marks, which is the migration's last statement, waits for them.
func TestUpgradeBetweenCallAndWrite(t *testing.T) {
	eachServer(t, []sqlguard.Dialect{sqlguard.PostgreSQL}, sqlguard.Options{}, func(b *bench) {
		b.installRelease("0.5")
		tx, err := b.db.BeginTx(b.Context(), nil)
		b.must(err)
		defer func() { _ = tx.Rollback() }()
		b.must(b.call(tx, "accounts", 1))
		triggers, err := b.marks.RequireAnyMark("accounts")
		b.must(err)
		migration := b.marks.Migration()
		execute(b.T, b.db, slices.Concat(migration[:len(migration)-1], triggers)...)
		if !b.refusedByTrigger("UPDATE accounts SET balance = 99") {
			b.Error("a write passed with the call of another transaction")
		}
		migrated := b.blocked(func() error { return b.try(migration) })
		b.must(add(1)(b.Context(), tx))
		b.must(tx.Commit())
		b.must(<-migrated)

		b.must(b.call(b.begin(b.db), "accounts", 1))
		for _, statement := range migration { // a later migration does not wait
			_, err := b.db.ExecContext(b.timeLimit(), statement)
			b.must(err)
		}
	})
}

// The marks in a dump keep the transaction IDs of another server.
func TestRestoredMarksAdmitNoWrite(t *testing.T) {
	eachServer(t, []sqlguard.Dialect{sqlguard.PostgreSQL}, sqlguard.Options{}, func(b *bench) {
		triggers, err := b.marks.RequireAnyMark("accounts")
		b.must(err)
		execute(b.T, b.db, append(b.marks.Migration(), triggers...)...)
		execute(b.T, b.db, "INSERT INTO coordd_fence (name, token, advances, inside) "+
			"SELECT 'wallet:' || n, 1, 1, txid_current() + n FROM generate_series(1, 10000) n")
		if !b.refusedByTrigger("UPDATE accounts SET balance = 99") {
			b.Error("a write passed without a call")
		}
	})
}
