package databases

import (
	"encoding/json"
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
	execute(b.T, b.db, statements...)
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

// replacement returns a migration that replaces the function, which MySQL does only on request.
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
						!b.refusedByTrigger("UPDATE accounts SET balance = 99") {
						b.Fatalf("a write passed after\n%s", statement)
					}
					// The triggers of 0.5 must accept the calls of both releases.
					dropped := strings.Contains(statement, "DROP FUNCTION IF EXISTS `coordd_fence`")
					if byCall && release != "0.4" && !dropped {
						b.must(b.depositByCall("accounts", 34))
					}
				})
				if byCall {
					b.must(b.depositByCall("accounts", 35))
				}
				err = b.depositByCall("accounts", 33)
				if !hasStaleCode(err) || !strings.Contains(err.Error(), "the cluster is new") {
					b.Errorf("the function was not replaced: %v", err)
				}
				if got := b.mark("other"); got != 7 {
					b.Errorf("a mark of 7 is now %d", got)
				}
			})
		})
	}
}

func TestUpgradeWhileHoldersWrite(t *testing.T) {
	eachServer(t, overANetwork, sqlguard.Options{}, func(b *bench) {
		b.installRelease("0.5")
		b.db.SetMaxIdleConns(8) // in MySQL, the triggers of 0.5 refuse a seventeenth connection
		var token, accepted atomic.Uint64
		var stop atomic.Bool
		var holders sync.WaitGroup
		defer holders.Wait()
		defer stop.Store(true)
		progress := make(chan struct{}, 1)
		for range 3 {
			holders.Go(func() {
				for !stop.Load() {
					err := b.depositByCall("accounts", token.Add(1))
					missing := err != nil && !b.engine.mariaDB() && strings.Contains(err.Error(), " 1305 ")
					if err == nil {
						accepted.Add(1)
					} else if !hasStaleCode(err) && !isConflict(err) && !missing {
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
		stop.Store(true)
		holders.Wait()
		if got := uint64(b.balance(1)); got != accepted.Load() || got == 0 {
			b.Errorf("the balance is %d after %d deposits", got, accepted.Load())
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
