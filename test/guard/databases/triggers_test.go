package databases

import (
	"strings"
	"testing"

	"github.com/coordd/coordd/client/guard/sqlguard"
)

// withTrigger installs the row trigger on accounts and writes row 1 with token 34. It returns the
// statements that create the trigger.
func (b *bench) withTrigger() []string {
	b.Helper()
	statements, err := b.marks.RowTriggerWithKey("accounts", "fence", "id")
	if err != nil {
		b.Fatal(err)
	}
	execute(b.T, b.db, statements...)
	execute(b.T, b.db, "UPDATE accounts SET balance = 50, fence = 34 WHERE id = 1")
	return statements
}

func (b *bench) refusedByTrigger(statement string) bool {
	b.Helper()
	_, err := b.db.ExecContext(b.Context(), statement)
	if err != nil && !sqlguard.IsTriggerRefusal(err) {
		b.Errorf("%s: %v", statement, err)
	}
	return err != nil
}

// Migrations may be rerun while programs write.
func TestTriggersStayActiveWhileRecreated(t *testing.T) {
	eachEngine(t, sqlguard.Options{Triggers: true}, func(b *bench) {
		for _, statement := range b.withTrigger() {
			execute(b.T, b.db, statement)
			if !b.refusedByTrigger("UPDATE accounts SET balance = 99, fence = 33 WHERE id = 1") {
				b.Errorf("an older token passed after\n%s", statement)
			}
		}
		statements, err := b.marks.RequireMark("accounts", "accounts")
		if err != nil {
			b.Fatal(err)
		}
		execute(b.T, b.db, statements...)
		for _, statement := range statements {
			execute(b.T, b.db, statement)
			if !b.refusedByTrigger("UPDATE accounts SET balance = 99 WHERE id = 1") {
				b.Errorf("a program without the mark passed after\n%s", statement)
			}
		}
	})
}

// REPLACE deletes and reinserts the row, so it does not fire update triggers.
func TestRowTriggerRejectsReplace(t *testing.T) {
	eachEngineOf(
		t,
		[]sqlguard.Dialect{sqlguard.MySQL, sqlguard.SQLite},
		sqlguard.Options{},
		func(b *bench) {
			b.withTrigger()
			b.db.SetMaxOpenConns(1) // session state carries over between statements
			for _, late := range []string{
				"REPLACE INTO accounts (id, balance, fence) VALUES (1, 99, 33)",
				"REPLACE INTO accounts (id, balance, fence) VALUES (5, 99, 33), (1, 99, 33)",
				"REPLACE INTO accounts (id, balance) VALUES (1, 99)", // would reset the row's token
			} {
				if !b.refusedByTrigger(late) {
					b.Errorf("passed: %s", late)
				}
			}
			if got := b.balance(1); got != 50 {
				b.Errorf("balance %d, want 50", got)
			}
			upsert := " ON CONFLICT (id) DO UPDATE SET balance = 51"
			if b.engine.dialect == sqlguard.MySQL {
				upsert = " ON DUPLICATE KEY UPDATE balance = 51"
			}
			for _, allowed := range []string{
				"REPLACE INTO accounts (id, balance, fence) VALUES (1, 50, 34)",
				"REPLACE INTO accounts (id, balance, fence) VALUES (1, 50, 35)",
				"INSERT INTO accounts (id, balance) VALUES (1, 99)" + upsert, // leaves the token unchanged
				"DELETE FROM accounts WHERE id = 1",
				"INSERT INTO accounts (id, balance, fence) VALUES (7, 1, 2)",
			} {
				if b.refusedByTrigger(allowed) {
					b.Errorf("refused: %s", allowed)
				}
			}
		},
	)
}

// IGNORE turns errors into warnings, but must not affect these triggers.
func TestUpdateIgnoreCannotBypassTrigger(t *testing.T) {
	eachEngineOf(
		t,
		[]sqlguard.Dialect{sqlguard.MySQL, sqlguard.SQLite},
		sqlguard.Options{},
		func(b *bench) {
			b.withTrigger()
			ignore := "UPDATE IGNORE accounts"
			if b.engine.dialect == sqlguard.SQLite {
				ignore = "UPDATE OR IGNORE accounts"
			}
			b.refusedByTrigger(ignore + " SET balance = 99, fence = 33 WHERE id = 1")
			if got := b.balance(1); got != 50 {
				b.Errorf("balance %d, want 50", got)
			}
		},
	)
}

// The error names the table and contains no row values.
func TestTriggerErrorNamesTable(t *testing.T) {
	eachEngine(t, sqlguard.Options{}, func(b *bench) {
		b.withTrigger()
		_, err := b.db.ExecContext(b.Context(), "UPDATE accounts SET fence = 33 WHERE id = 1")
		if !sqlguard.IsTriggerRefusal(err) ||
			!strings.Contains(err.Error(), "the row of accounts has seen a newer token") {
			b.Error(err)
		}
	})
}
