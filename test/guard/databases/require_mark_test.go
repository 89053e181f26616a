package databases

import (
	"fmt"
	"strings"
	"testing"

	"github.com/coordd/coordd/client/guard/sqlguard"
)

func (b *bench) requireAnyMark() {
	b.Helper()
	statements, err := b.marks.RequireAnyMark("accounts")
	b.must(err)
	execute(b.T, b.db, statements...)
}

// The call admits its own transaction, and no later one of the same connection.
func TestFunctionPassesRequireMarkOnce(t *testing.T) {
	for _, anyLock := range []bool{false, true} {
		eachEngineOf(t, overANetwork, sqlguard.Options{Triggers: true}, func(b *bench) {
			execute(b.T, b.db, b.marks.Migration()...)
			b.db.SetMaxOpenConns(1)
			b.must(b.depositByCall("accounts", 33)) // the connection caches the function
			if anyLock {
				b.requireAnyMark()
			} else {
				b.requireMark("accounts")
			}
			b.wantOnlyOwnTransaction(anyLock)
			b.must(b.deposit(1, 35))
			b.must(b.depositByCall("accounts", 36))
		})
	}
}

func (b *bench) wantOnlyOwnTransaction(anyLock bool) {
	b.Helper()
	call, write := b.statement("coordd_fence('accounts', 34)"), "UPDATE accounts SET balance = 1"
	sequences := [][]string{
		{},
		{"BEGIN", call, write, "SAVEPOINT s", write, "ROLLBACK TO SAVEPOINT s", write, "COMMIT"},
		{"BEGIN", call, write, "COMMIT", "BEGIN"},
		{"BEGIN", call, write, "ROLLBACK", "BEGIN"},
		{"BEGIN", "SAVEPOINT s", call, write, "ROLLBACK TO SAVEPOINT s"},
		{"BEGIN", call, "COMMIT"},
	}
	if !anyLock {
		sequences = append(sequences, []string{"BEGIN", b.statement("coordd_fence('other', 34)")})
	}
	if b.engine.dialect == sqlguard.MySQL {
		sequences = append(sequences,
			[]string{"BEGIN", call, write, "BEGIN"},
			[]string{"SET autocommit = 0", call, "CREATE TEMPORARY TABLE t (id int)", write, "COMMIT"},
			[]string{call, write, "CREATE TABLE report (id int)"},
			[]string{call, write, "TRUNCATE report"},
			[]string{call, write, "SET autocommit = 1"})
	}
	conn, err := b.db.Conn(b.Context())
	b.must(err)
	defer func() { _ = conn.Close() }()
	for _, sequence := range sequences {
		execute(b.T, conn, sequence...)
		if _, err := conn.ExecContext(b.Context(), write); !sqlguard.IsTriggerRefusal(err) {
			b.Errorf("a write after %q: got %v", sequence, err)
		}
		execute(b.T, conn, "ROLLBACK")
	}
}

func TestRequireAnyMarkAcceptsALockForEachRow(t *testing.T) {
	eachServer(t, allDialects, sqlguard.Options{Triggers: true}, func(b *bench) {
		execute(b.T, b.db, b.marks.Migration()...)
		b.db.SetMaxOpenConns(1)
		b.requireMark("accounts") // replaced by the next line
		b.requireAnyMark()
		for id := 1; id <= 2; id++ {
			lock := fmt.Sprint("wället:", id)
			b.must(b.marks.Run(b.Context(), b.db, fence(b, lock, 33), add(id)))
			b.must(b.marks.RunCurrent(b.Context(), b.db, fence(b, lock, 33), add(id)))
			if b.engine.dialect != sqlguard.SQLite {
				b.must(b.depositByCall(lock, 34))
			}
			for _, write := range []string{
				"UPDATE accounts SET balance = 99", "DELETE FROM accounts",
				"INSERT INTO accounts (id, balance) VALUES (9, 9)",
			} {
				if !b.refusedByTrigger(write) {
					b.Errorf("passed without the call: %s", write)
				}
			}
		}
	})
}

func TestRequireMarkRefusesWriteAfterCaughtRefusal(t *testing.T) {
	eachServer(t, overANetwork, sqlguard.Options{}, func(b *bench) {
		execute(b.T, b.db, b.marks.Migration()...)
		b.db.SetMaxOpenConns(1)
		b.requireAnyMark()
		b.must(b.depositByCall("accounts", 34))
		tx := b.begin(b.db)
		execute(b.T, tx, "SAVEPOINT s")
		b.wantStaleCode(b.call(tx, "accounts", 33))
		execute(b.T, tx, "ROLLBACK TO SAVEPOINT s")
		if err := add(1)(b.Context(), tx); !sqlguard.IsTriggerRefusal(err) {
			b.Errorf("got %v", err)
		}
	})
}

// MySQL has 16 caches of open tables, so later connections reuse the triggers of earlier ones.
func TestRequireMarkAcceptsManyConnections(t *testing.T) {
	eachServer(t, overANetwork, sqlguard.Options{}, func(b *bench) {
		execute(b.T, b.db, b.marks.Migration()...)
		b.requireMark("accounts")
		b.db.SetMaxIdleConns(0)
		for range 40 {
			b.must(b.depositByCall("accounts", 34))
		}
	})
}

func TestRequireMarkQuotesItsLock(t *testing.T) {
	eachServer(t, allDialects, sqlguard.Options{Triggers: true}, func(b *bench) {
		const lock = `$coordd$ '$$ {table} */`
		statements, err := b.marks.RequireMark("accounts", lock)
		b.must(err)
		execute(b.T, b.db, statements...)
		b.must(b.marks.Run(b.Context(), b.db, fence(b, lock, 33), add(1)))
	})
}

// Each scan of the status variables creates a temporary table, which the server counts.
func TestMariaDBScansStatusOncePerStatement(t *testing.T) {
	eachServer(t, []sqlguard.Dialect{sqlguard.MySQL}, sqlguard.Options{}, func(b *bench) {
		if !b.engine.mariaDB() {
			return
		}
		execute(b.T, b.db, b.marks.Migration()...)
		execute(b.T, b.db, "INSERT INTO accounts (id, balance) SELECT seq, 0 FROM seq_3_to_500")
		b.db.SetMaxOpenConns(1)
		scans := func() (count int) {
			execute(b.T, b.db, "FLUSH STATUS", "BEGIN", "CALL coordd_fence('accounts', 34)",
				"UPDATE accounts SET balance = balance + 1", "COMMIT")
			const query = "SHOW SESSION STATUS LIKE 'Created_tmp_tables'"
			b.must(b.db.QueryRowContext(b.Context(), query).Scan(new(string), &count))
			return count
		}
		if count := scans(); count != 0 {
			b.Errorf("%d scans without triggers", count)
		}
		b.requireAnyMark()
		if count := scans(); count == 0 || count > 4 {
			b.Errorf("%d scans for a call and an update of 500 rows", count)
		}
	})
}

// A scan that is planned but never run still makes PostgreSQL compile the query for every row.
func TestAnyMarkPlansNoScanOfMarks(t *testing.T) {
	eachServer(t, []sqlguard.Dialect{sqlguard.PostgreSQL}, sqlguard.Options{}, func(b *bench) {
		execute(b.T, b.db, b.marks.Migration()...)
		b.requireAnyMark()
		plans := b.runScript(`
			INSERT INTO coordd_fence SELECT n, 1, 1, -n FROM generate_series(1, 10000) n;
			ANALYZE coordd_fence;
			LOAD 'auto_explain';
			BEGIN;
			SELECT coordd_fence('accounts', 34);
			SET auto_explain.log_min_duration = 0;
			SET auto_explain.log_nested_statements = on;
			SET auto_explain.log_level = notice;
			UPDATE accounts SET balance = 1;`)
		if !strings.Contains(plans, "coordd_fence_pkey") ||
			strings.Contains(plans, "Seq Scan on coordd_fence") {
			b.Errorf("want only lookups of the mark:\n%s", plans)
		}
	})
}
