package databases

import (
	"context"
	"database/sql"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/coordd/coordd/client/guard"
	"github.com/coordd/coordd/client/guard/sqlguard"
)

const refusalsPage = "client/guard/sqlguard/DESIGN.md"

// The outcomes for a stale holder, as written in the table in refusalsPage.
const (
	isStale        = "stale"   // it gets a StaleError
	isRetry        = "retry"   // the database aborts the transaction, and a retry is stale
	isWaiting      = "waits"   // it blocks its successor, so it is not stale yet
	isOld          = "old"     // it has the newest token but has read old state
	isEnded        = "ended"   // the database aborts its transaction, and its successor proceeds
	isRefusal      = "refused" // a trigger rejects it
	isPassing      = "passes"
	isReported     = "reported" // the write is not refused, but it gets ErrTransactionEnded
	notApplicable  = "–"
	isUndocumented = "an undocumented outcome"
)

// columns lists the table's columns and the engines that each covers.
var columns = []struct {
	title   string
	engines func(name string) bool
}{
	{"PostgreSQL, READ COMMITTED", is("PostgreSQL/Read Committed")},
	{"PostgreSQL, higher levels", is("PostgreSQL/Repeatable Read", "PostgreSQL/Serializable")},
	{"MySQL and MariaDB, READ COMMITTED", is("MySQL/Read Committed", "MariaDB/Read Committed")},
	{
		"MySQL and MariaDB, REPEATABLE READ",
		is("MySQL/Repeatable Read", "MariaDB/Repeatable Read/innodb_snapshot_isolation=OFF"),
	},
	{
		"MariaDB, REPEATABLE READ with `innodb_snapshot_isolation`",
		is("MariaDB/Repeatable Read/innodb_snapshot_isolation=ON"),
	},
	{"MySQL and MariaDB, SERIALIZABLE", is("MySQL/Serializable", "MariaDB/Serializable")},
	{"SQLite", is("SQLite")},
}

func is(prefixes ...string) func(string) bool {
	return func(name string) bool {
		return slices.ContainsFunc(
			prefixes,
			func(prefix string) bool { return strings.HasPrefix(name, prefix) },
		)
	}
}

// paths lists the table's rows: the ways in which a stale holder can write.
var paths = []struct {
	title string
	try   func(b *bench) string
}{
	{"`Run`, `Enter`, `RunCurrent`, `Hold`", (*bench).guarded},
	{"The SQL call", func(b *bench) string {
		execute(b.T, b.db, b.marks.Migration()...)
		return b.outcome(b.depositByCall("accounts", 33))
	}},
	{"`Run`, paused for longer than the idle timeout", (*bench).stoppedInside},
	{"`Run`, paused after a `TRUNCATE`", (*bench).afterTruncate},
	{"`UpdateRow`", func(b *bench) string { return b.outcome(b.set(1, 99, 33, false)) }},
	{"`UpdateRow` in a transaction that has read", func(b *bench) string {
		return b.afterReading(34, func(tx *sql.Tx) error {
			return b.marks.UpdateRow(b.Context(), tx, fence(b, "accounts", 33), balanceRow(1, 99, false))
		})
	}},
	{"`Advance` in a transaction that has read", func(b *bench) string {
		return b.afterReading(34, func(tx *sql.Tx) error {
			return b.marks.Advance(b.Context(), tx, fence(b, "accounts", 33))
		})
	}},
	{"`Advance` in a transaction that has read, by the *newest* holder", func(b *bench) string {
		return b.afterReading(34, func(tx *sql.Tx) error {
			return b.marks.Advance(b.Context(), tx, fence(b, "accounts", 35))
		})
	}},
	{"`RowTrigger`: UPDATE", func(b *bench) string {
		return b.withRowTrigger("UPDATE accounts SET balance = 99, fence = 33 WHERE id = 1")
	}},
	{"`RowTriggerWithKey`: REPLACE", func(b *bench) string {
		if b.engine.dialect == sqlguard.PostgreSQL {
			return notApplicable
		}
		return b.withRowTrigger("REPLACE INTO accounts (id, balance, fence) VALUES (1, 99, 33)")
	}},
	{"`RowTrigger`: DELETE, then INSERT", func(b *bench) string {
		return b.withRowTrigger(
			"DELETE FROM accounts WHERE id = 1",
			"INSERT INTO accounts (id, balance, fence) VALUES (1, 99, 33)",
		)
	}},
	{"`RequireMark`: INSERT, UPDATE, DELETE, REPLACE", (*bench).withoutTheMark},
	{"`RequireMark`: ON DELETE CASCADE", (*bench).byCascade},
	{"`RequireMark`: TRUNCATE", func(b *bench) string {
		if b.engine.dialect == sqlguard.SQLite {
			return notApplicable
		}
		b.requireMark("accounts")
		return b.statements("TRUNCATE TABLE accounts")
	}},
}

// outcome maps a stale holder's error to a table cell.
func (b *bench) outcome(err error) string {
	b.Helper()
	switch {
	case errors.Is(err, guard.ErrStale) || hasStaleCode(err):
		return isStale
	case err == nil:
		return isPassing
	case sqlguard.IsTriggerRefusal(err):
		return isRefusal
	}
	b.Logf("%s: %v", b.engine.name, err)
	return isUndocumented
}

func (b *bench) guarded() string {
	late, ctx := fence(b, "accounts", 33), b.Context()
	_, held := b.marks.Hold(ctx, b.db, late)
	var outcomes []string
	for _, err := range []error{
		b.marks.Run(ctx, b.db, late, add(1)), b.marks.Enter(ctx, b.db, late),
		b.marks.RunCurrent(ctx, b.db, late, add(1)), held,
	} {
		outcomes = append(outcomes, b.outcome(err))
	}
	return strings.Join(slices.Compact(outcomes), " or ")
}

// idleLimit sets the recommended idle timeout to a very short value. It is empty for SQLite.
func (e engine) idleLimit() string {
	switch {
	case e.dialect == sqlguard.PostgreSQL:
		return "SET idle_in_transaction_session_timeout = '100ms'"
	case e.mariaDB():
		return "SET SESSION idle_transaction_timeout = 1"
	case e.dialect == sqlguard.MySQL:
		return "SET SESSION wait_timeout = 1"
	}
	return ""
}

func (b *bench) stoppedInside() string {
	inside, leave, older := make(chan struct{}), make(chan struct{}), make(chan error, 1)
	go func() {
		by := fence(b, "accounts", 34)
		older <- b.marks.Run(b.Context(), b.db, by, func(ctx context.Context, tx *sql.Tx) error {
			if limit := b.engine.idleLimit(); limit != "" {
				if _, err := tx.ExecContext(ctx, limit); err != nil {
					return err
				}
			}
			close(inside)
			<-leave
			return add(1)(ctx, tx)
		})
	}()
	select {
	case <-inside:
	case err := <-older:
		b.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(b.Context(), 5*time.Second)
	if b.engine.idleLimit() == "" {
		cancel() // SQLite has no idle timeout, so the writer would block
	}
	defer cancel()
	newer := b.marks.Run(ctx, b.db, fence(b, "accounts", 35), add(1))
	close(leave)
	late := <-older
	switch balance := b.balance(1); {
	case newer != nil && late == nil && balance == 51:
		return isWaiting
	case newer == nil && late != nil && balance == 51:
		return isEnded
	default:
		b.Logf("the successor: %v, the stopped one: %v, balance %d", newer, late, balance)
		return isUndocumented
	}
}

// afterTruncate lets the successor try to write between a holder's TRUNCATE and its write.
func (b *bench) afterTruncate() string {
	if b.engine.dialect == sqlguard.SQLite {
		return notApplicable
	}
	execute(b.T, b.db, "CREATE TABLE report (id int)")
	var newer error
	late := b.marks.Run(b.Context(), b.db, fence(b, "accounts", 34),
		func(ctx context.Context, tx *sql.Tx) error {
			execute(b.T, tx, "TRUNCATE report")
			limit := time.Minute
			if b.engine.dialect == sqlguard.PostgreSQL {
				limit = blockedAfter
			}
			successor, cancel := context.WithTimeout(ctx, limit)
			defer cancel()
			newer = b.marks.Run(successor, b.db, fence(b, "accounts", 35), add(1))
			return add(1)(ctx, tx)
		})
	switch {
	case newer != nil && late == nil:
		return isWaiting
	case newer == nil && errors.Is(late, sqlguard.ErrTransactionEnded):
		return isReported
	}
	return b.outcome(late)
}

// afterReading starts a transaction that reads, lets the successor write, and then calls late in
// that transaction.
func (b *bench) afterReading(successor uint64, late func(tx *sql.Tx) error) string {
	tx, err := b.db.BeginTx(b.Context(), &sql.TxOptions{Isolation: b.engine.isolation})
	if err != nil {
		b.Fatal(err)
	}
	defer func() { _ = tx.Rollback() }()
	var balance int
	const both = "SELECT balance FROM accounts, coordd_fence WHERE id = 1"
	if err := tx.QueryRowContext(b.Context(), both).
		Scan(&balance); err != nil {
		b.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(b.Context(), blockedAfter)
	defer cancel()
	by := fence(b, "accounts", successor)
	err = b.marks.Run(ctx, b.db, by, func(ctx context.Context, tx *sql.Tx) error {
		return b.marks.UpdateRow(ctx, tx, by, balanceRow(1, 51, false))
	})
	if err != nil {
		return isWaiting
	}
	err = late(tx)
	if err == nil {
		return isOld
	}
	if !errors.Is(err, guard.ErrStale) && tx.Rollback() == nil {
		if again := b.deposit(1, successor-1); !errors.Is(again, guard.ErrStale) {
			b.Fatal(again)
		}
		return isRetry
	}
	return b.outcome(err)
}

func (b *bench) statements(statements ...string) string {
	for _, statement := range statements {
		if _, err := b.db.ExecContext(b.Context(), statement); err != nil {
			return b.outcome(err)
		}
	}
	return isPassing
}

// withRowTrigger runs statements on a table that has the row trigger.
func (b *bench) withRowTrigger(statements ...string) string {
	b.withTrigger()
	return b.statements(statements...)
}

func (b *bench) requireMark(table string) {
	b.Helper()
	statements, err := b.marks.RequireMark(table, "accounts")
	if err != nil {
		b.Fatal(err)
	}
	execute(b.T, b.db, statements...)
}

func (b *bench) withoutTheMark() string {
	b.requireMark("accounts")
	tries := []string{
		"UPDATE accounts SET balance = 99 WHERE id = 1",
		"INSERT INTO accounts (id, balance) VALUES (9, 99)",
		"DELETE FROM accounts WHERE id = 1",
	}
	if b.engine.dialect != sqlguard.PostgreSQL {
		tries = append(tries, "REPLACE INTO accounts (id, balance, fence) VALUES (1, 99, 33)")
	}
	var outcomes []string
	for _, statement := range tries {
		outcomes = append(outcomes, b.statements(statement))
	}
	return strings.Join(slices.Compact(outcomes), " or ")
}

func (b *bench) byCascade() string {
	b.db.SetMaxOpenConns(1)
	if b.engine.dialect == sqlguard.SQLite {
		execute(b.T, b.db, "PRAGMA foreign_keys = ON")
	}
	execute(b.T, b.db,
		"CREATE TABLE owners (id int PRIMARY KEY)"+engineClause(b.engine),
		"CREATE TABLE cars (id int PRIMARY KEY, owner int,"+
			" FOREIGN KEY (owner) REFERENCES owners (id) ON DELETE CASCADE)"+engineClause(b.engine),
		"INSERT INTO owners VALUES (1), (2)", "INSERT INTO cars VALUES (1, 1), (2, 2)")
	b.requireMark("cars")
	outcome := b.statements("DELETE FROM owners WHERE id = 1")
	b.requireMark("owners") // the documented workaround
	if b.statements("DELETE FROM owners WHERE id = 2") != isRefusal {
		b.Error("a cascade passed although the parent requires the mark")
	}
	return outcome
}

// The table in refusalsPage matches the behavior of the databases.
func TestRefusalTableMatchesDocs(t *testing.T) {
	cells := make([][]string, len(paths))
	for row, path := range paths {
		cells[row] = make([]string, len(columns))
		eachEngine(
			t,
			sqlguard.Options{Triggers: strings.Contains(path.title, "RequireMark")},
			func(b *bench) {
				for column := range columns {
					if !columns[column].engines(b.engine.name) {
						continue
					}
					if err := b.marks.Run(
						b.Context(),
						b.db,
						fence(b, "accounts", 34),
						func(ctx context.Context, tx *sql.Tx) error {
							return b.marks.UpdateRow(ctx, tx, fence(b, "accounts", 34), balanceRow(1, 50, false))
						},
					); err != nil {
						b.Fatal(err)
					}
					if strings.Contains(path.title, "has read") || strings.Contains(path.title, "newest") {
						execute(b.T, b.db, "UPDATE accounts SET fence = 33", "UPDATE coordd_fence SET token = 33")
					}
					outcome := path.try(b)
					if cell := &cells[row][column]; *cell == "" {
						*cell = outcome
					} else if !slices.Contains(strings.Split(*cell, " or "), outcome) {
						*cell += " or " + outcome
					}
				}
			},
		)
	}
	if slices.ContainsFunc(engines, func(e engine) bool { return e.skip != "" }) {
		t.Log("some databases are not installed, so their part of the table was not checked")
	}
	var table strings.Builder
	table.WriteString("| What the late holder does |")
	for _, column := range columns {
		table.WriteString(" " + column.title + " |")
	}
	table.WriteString("\n|" + strings.Repeat(" --- |", len(columns)+1) + "\n")
	for row, path := range paths {
		if slices.Contains(cells[row], "") {
			t.Skip("not every database is installed")
		}
		table.WriteString("| " + path.title + " | " + strings.Join(cells[row], " | ") + " |\n")
	}
	content, err := os.ReadFile(filepath.Join("..", "..", "..", refusalsPage))
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(string(content), table.String()) {
		t.Errorf("%s does not have this table:\n%s", refusalsPage, table.String())
	}
}
