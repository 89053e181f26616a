package sqlguard

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/coordd/coordd/client/guard"
)

var columnName = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]{0,62}$`)

// refusal begins every message with which a trigger of this package refuses.
const refusal = "coordd fence: "

// IsTriggerRefusal reports whether an error is the refusal of a trigger that this package wrote.
func IsTriggerRefusal(err error) bool { return strings.Contains(text(err), refusal) }

// RowTrigger is the statements that make a database refuse any update by which a row's token
// column would go down, for any writer and any condition of the statement. The table must
// have the column, see [Row].
//
// An update that does not name the column passes. ORMs omit the columns that have not changed, so
// the trigger does not stop a late holder's second save. With an ORM, use a mark and
// [Guard.RequireMark]. A holder that computes its write from a read must also store its token
// before it reads.
//
// In MySQL and MariaDB a REPLACE is refused as well if the row that it replaces has a newer
// token; one that does not name the column would set it to 0. For SQLite see
// [Guard.RowTriggerWithKey]. A row that is deleted takes its token along: DELETE and then INSERT
// passes. Where that may happen, use [Guard.RequireMark].
//
// Running the statements again changes nothing, and leaves the table guarded at every moment. If
// several programs run them at once, a trigger can be absent for a moment, except in PostgreSQL.
// MySQL can then also report a deadlock, error 1213; repeat the statements.
// Where MySQL or MariaDB writes a binary log, CREATE TRIGGER needs the server's
// log_bin_trust_function_creators=1, or fails with error 1419.
func (g *Guard) RowTrigger(table, column string) ([]string, error) {
	return g.RowTriggerWithKey(table, column)
}

// RowTriggerWithKey is [Guard.RowTrigger] for a table whose rows are identified by these columns,
// which must be a unique key of it. SQLite needs them to refuse INSERT OR REPLACE; the other
// databases do not.
func (g *Guard) RowTriggerWithKey(table, column string, key ...string) ([]string, error) {
	if !tableName.MatchString(table) {
		return nil, fmt.Errorf("table %q is not a name of letters, digits and underscores", table)
	}
	for _, name := range append([]string{column}, key...) {
		if !columnName.MatchString(name) {
			return nil, fmt.Errorf("column %q is not a name of letters, digits and underscores", name)
		}
	}
	d := g.dialect
	purpose := column + "_fence"
	message := refusal + "the row of " + table + " has seen a newer token"
	statements := g.create(table, trigger{
		purpose: purpose, timing: "BEFORE", event: "UPDATE", message: message,
		rejectIf: "NEW." + d.quoted(column) + " < OLD." + d.quoted(column),
	})
	switch {
	case d == MySQL.dialect:
		statements = append(statements, g.refuseReplaceMySQL(table, column, purpose, message)...)
	case d == SQLite.dialect && len(key) > 0:
		statements = append(statements, g.refuseReplaceSQLite(table, column, key, purpose, message)...)
	}
	return statements, nil
}

// RequireMark is the statements that make a database refuse every insert, update and delete in a
// table, unless it is made in a transaction that has advanced the mark of this lock: a program
// that forgot the guard gets an error instead of doing harm. Guards must have [Options.Triggers].
// As for running the statements again, see [Guard.RowTrigger].
//
// The call of [Guard.Migration] passes too. MySQL identifies its transaction through
// performance_schema.events_transactions_current. If that is off, or the account that created the
// procedure and the triggers may not read it, the triggers check only that the last call for the
// lock came from the same connection. In MySQL and MariaDB, the statements also alter the table of
// marks.
//
// What no trigger sees is not refused: TRUNCATE, and in MySQL and MariaDB what a foreign key does
// by ON DELETE or ON UPDATE. There, require the mark of the parent table too.
func (g *Guard) RequireMark(table, lock string) ([]string, error) {
	if _, err := guard.New(lock, 1); err != nil {
		return nil, err
	}
	return g.requireMark(table, g.dialect.bytes(lock))
}

// RequireAnyMark is [Guard.RequireMark] for a table whose rows have different locks, such as
// wallet:1 and wallet:2. Its triggers prove that the writing transaction has advanced the mark of
// some lock. They do not prove that the lock is the row's, or that the reads came after the mark.
// The statements replace those of RequireMark for the table, and vice versa.
func (g *Guard) RequireAnyMark(table string) ([]string, error) {
	switch g.dialect {
	case PostgreSQL.dialect:
		// The function and the Go guard of earlier releases do not set the name. The second query
		// finds their marks, and age excludes those with the transaction IDs of a restored dump.
		return g.requireMark(table, "current_setting('"+lockSetting+"', true)", "age(xmin) <= 0")
	case MySQL.dialect:
		return g.requireMark(table, "cast("+lockVariable+" AS binary)")
	}
	// SQLite has no session variables. An index finds the marks of the only open transaction.
	triggers, err := g.requireMark(table, "name")
	if err != nil {
		return nil, err
	}
	index := "CREATE INDEX IF NOT EXISTS " + g.helperName("_inside") + " ON " +
		g.dialect.quoted(unqualified(g.options.Table)) + " (inside) WHERE inside IS NOT NULL"
	return append([]string{index}, triggers...), nil
}

// Where the Go guard and the function leave the name of the last lock for RequireAnyMark.
const (
	lockSetting  = "coordd.lock"  // PostgreSQL
	lockVariable = "@coordd_lock" // MySQL and MariaDB
)

// requireMark returns the triggers for a lock whose name is given as an SQL expression. If the
// transaction has not advanced that mark, they accept one that meets any of the other conditions.
func (g *Guard) requireMark(table, lock string, others ...string) ([]string, error) {
	if !tableName.MatchString(table) {
		return nil, fmt.Errorf(
			"table %q is not a name, or a schema and a name, of letters, digits and underscores", table)
	}
	d := g.dialect
	t := trigger{
		purpose: "mark", timing: "BEFORE",
		message: refusal + table + " is written only under its lock, through the mark",
	}
	var statements []string
	if d == MySQL.dialect {
		t.statement = g.requireMarkMySQL(lock, t.message)
		statements = append(g.Schema(), g.identifyTransactionsMySQL())
	} else {
		var missing []string
		for _, condition := range append([]string{"name = " + lock}, others...) {
			missing = append(missing, "NOT EXISTS (SELECT 1 FROM "+d.quoted(g.options.Table)+
				" WHERE "+condition+" AND "+d.isInside+")")
		}
		t.rejectIf, t.andIf, t.readsMarks = missing[0], missing[1:], true
	}
	for _, t.event = range []string{"INSERT", "UPDATE", "DELETE"} {
		statements = append(statements, g.create(table, t)...)
	}
	return statements, nil
}
