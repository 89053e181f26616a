package campaign

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/coordd/coordd/client/guard"
	"github.com/coordd/coordd/client/guard/sqlguard"
)

// database is a resource in a SQL database, guarded by one of sqlguard's methods.
type database struct {
	dialect     sqlguard.Dialect
	isolation   sql.IsolationLevel
	method      string
	connections *connections
	marks       *sqlguard.Guard
	table       string             // of accepted writes
	callers     map[uint64]*caller // by token, for the SQL call
}

// The guard methods described in docs/guards.md.
const (
	methodRun     = "Run"
	methodCurrent = "RunCurrent"
	methodAdvance = "Advance"
	methodRow     = "UpdateRow"
	methodRowInTx = "UpdateRow in a transaction"

	methodCall         = "the SQL call"
	methodCallRequired = "the SQL call with triggers"
)

// requiredTable is the table of accepted writes that has the triggers of RequireAnyMark.
const requiredTable = "accepted_required"

var sqlMethods = []string{methodRun, methodCurrent, methodAdvance, methodRow, methodRowInTx}

// serverMethods has the SQL call twice, because its callers differ the most.
var serverMethods = append(
	[]string{methodCall, methodCallRequired, methodCall, methodCallRequired}, sqlMethods...)

func openDatabase(
	dialect sqlguard.Dialect, isolation sql.IsolationLevel, method string, connections *connections,
) (*database, error) {
	options := sqlguard.Options{Isolation: isolation}
	if dialect == sqlguard.SQLite {
		options.MaxAttempts = 2 // a paused holder keeps the file locked, with no timeout
	}
	marks, err := sqlguard.New(dialect, options)
	table := "accepted"
	if method == methodCallRequired {
		table = requiredTable
	}
	return &database{dialect, isolation, method, connections, marks, table, map[uint64]*caller{}}, err
}

// createTables creates the tables that all histories on a server share.
func createTables(ctx context.Context, dialect sqlguard.Dialect, db *sql.DB) error {
	marks, err := sqlguard.New(dialect, sqlguard.Options{})
	if err != nil {
		return err
	}
	statements := append(marks.Schema(), "CREATE TABLE single (lock_name varchar(60) PRIMARY KEY,"+
		" fence bigint NOT NULL, writes text NOT NULL)")
	return executeAll(ctx, db, append(statements, acceptedTable(dialect, "accepted")...))
}

func acceptedTable(dialect sqlguard.Dialect, name string) []string {
	number := map[sqlguard.Dialect]string{
		sqlguard.PostgreSQL: "bigserial PRIMARY KEY", sqlguard.MySQL: "bigint AUTO_INCREMENT PRIMARY KEY",
		sqlguard.SQLite: "integer PRIMARY KEY AUTOINCREMENT",
	}[dialect]
	return []string{
		"CREATE TABLE " + name + " (id " + number + ", lock_name varchar(60) NOT NULL," +
			" token bigint NOT NULL, written varchar(20) NOT NULL, saw int NOT NULL)",
		"CREATE INDEX " + name + "_lock ON " + name + " (lock_name)",
	}
}

func executeAll(ctx context.Context, db *sql.DB, statements []string) error {
	for _, statement := range statements {
		if _, err := db.ExecContext(ctx, statement); err != nil {
			return fmt.Errorf("%s: %w", statement, err)
		}
	}
	return nil
}

// rebind converts ? placeholders to the database's syntax.
func (d *database) rebind(query string) string {
	if d.dialect != sqlguard.PostgreSQL {
		return query
	}
	parts := strings.Split(query, "?")
	for i := range parts[1:] {
		parts[i] += fmt.Sprintf("$%d", i+1)
	}
	return strings.Join(parts, "")
}

func (d *database) prepare(ctx context.Context, lock string) error {
	db := d.connections.of(nil)
	defer closeQuietly(db)
	if d.method == methodAdvance {
		return d.marks.Prepare(ctx, db, lock)
	}
	_, err := db.ExecContext(
		ctx,
		d.rebind("INSERT INTO single (lock_name, fence, writes) VALUES (?, 0, '')"),
		lock,
	)
	return err
}

// hold runs a holder's program: two writes, each retried until its outcome is known.
func (d *database) hold(ctx context.Context, h *holder, lock string) []writeResult {
	fence, err := guard.New(lock, h.token)
	if err != nil {
		return nil
	}
	if h.event == requestLate && strings.HasPrefix(d.method, methodRow) {
		h.event = responseLost // a token column cannot order two requests of the same holder
	}
	db := d.connections.of(h)
	defer closeQuietly(db)
	if c := d.callers[h.token]; c != nil {
		defer closeQuietly(c.db)
	}
	var all []writeResult
	for _, write := range []string{h.name + "1", h.name + "2"} {
		all = append(all, writeResult{write: write, outcome: d.write(ctx, db, fence, write)})
	}
	return all
}

const maxAttempts = 8

func (d *database) write(ctx context.Context, db *sql.DB, fence guard.Fence, write string) outcome {
	mayHaveHappened, entered := false, false
	for try := range maxAttempts {
		if try > 0 { // back off after a conflict or a pause
			time.Sleep(rand.N(5 * time.Millisecond << try))
		}
		err := d.enter(ctx, db, fence, &entered)
		if err == nil {
			err = d.once(ctx, db, fence, write)
			var unknownErr *guard.UnknownError
			if errors.As(err, &unknownErr) {
				mayHaveHappened = true
				entered = entered && d.method != methodCurrent // Enter awaits the lost transaction
			}
		}
		switch {
		case err == nil:
			return done
		case errors.Is(err, guard.ErrStale) && !mayHaveHappened:
			return refused
		case errors.Is(err, guard.ErrStale) || ctx.Err() != nil && mayHaveHappened:
			return unknown
		}
	}
	if mayHaveHappened {
		return unknown
	}
	return failed
}

// enter records the token first, for the methods that require it to equal the current one.
func (d *database) enter(ctx context.Context, db *sql.DB, fence guard.Fence, entered *bool) error {
	if *entered {
		return nil
	}
	var err error
	switch d.method {
	case methodCurrent:
		err = d.marks.Enter(ctx, db, fence)
	case methodRow, methodRowInTx:
		err = d.marks.UpdateRow(ctx, db, fence, single(fence, nil, false))
	}
	*entered = err == nil
	return err
}

func single(fence guard.Fence, set []sqlguard.Value, current bool) sqlguard.Row {
	return sqlguard.Row{
		Table: "single", Column: "fence", Current: current,
		Key: []sqlguard.Value{{Column: "lock_name", Value: fence.Lock()}}, Set: set,
	}
}

func (d *database) once(ctx context.Context, db *sql.DB, fence guard.Fence, write string) error {
	work := func(ctx context.Context, tx *sql.Tx) error { return d.work(ctx, tx, fence, write) }
	switch d.method {
	case methodCall, methodCallRequired:
		return d.byCall(ctx, fence, write)
	case methodCurrent:
		return d.marks.RunCurrent(ctx, db, fence, work)
	case methodAdvance:
		return d.inTransaction(ctx, db, fence, func(tx *sql.Tx) error {
			if err := d.marks.Advance(ctx, tx, fence); err != nil {
				return err
			}
			return work(ctx, tx)
		})
	case methodRow:
		err := d.row(ctx, db, db, fence, write, false)
		if err != nil && !errors.Is(err, guard.ErrStale) {
			return &guard.UnknownError{Fence: fence, Cause: err} // a single statement commits too
		}
		return err
	case methodRowInTx:
		return d.inTransaction(
			ctx,
			db,
			fence,
			func(tx *sql.Tx) error { return d.row(ctx, tx, tx, fence, write, true) },
		)
	}
	return d.marks.Run(ctx, db, fence, work)
}

// inTransaction runs do in a transaction that the caller, not the guard, begins.
func (d *database) inTransaction(
	ctx context.Context,
	db *sql.DB,
	fence guard.Fence,
	do func(*sql.Tx) error,
) error {
	tx, err := db.BeginTx(ctx, &sql.TxOptions{Isolation: d.isolation})
	if err != nil {
		return err
	}
	defer func() { _ = tx.Rollback() }() // a no-op after the commit
	if err := do(tx); err != nil {
		return err
	}
	if err := tx.Commit(); err != nil {
		return &guard.UnknownError{Fence: fence, Cause: err}
	}
	return nil
}

// work reads the current state and writes, unless an earlier attempt already did.
func (d *database) work(ctx context.Context, tx *sql.Tx, fence guard.Fence, write string) error {
	var saw, exists int
	err := tx.QueryRowContext(ctx, d.rebind("SELECT count(*),"+
		" coalesce(sum(CASE WHEN written = ? THEN 1 ELSE 0 END), 0)"+
		" FROM "+d.table+" WHERE lock_name = ?"), write, fence.Lock()).
		Scan(&saw, &exists)
	if err != nil || exists > 0 {
		return err
	}
	return d.accept(ctx, tx, fence, write, saw)
}

func (d *database) accept(
	ctx context.Context,
	tx sqlguard.Execer,
	fence guard.Fence,
	write string,
	saw int,
) error {
	_, err := tx.ExecContext(
		ctx,
		d.rebind("INSERT INTO "+d.table+" (lock_name, token, written, saw) VALUES (?, ?, ?, ?)"),
		fence.Lock(),
		int64(fence.Token()),
		write,
		saw,
	)
	return err
}

// row writes a row that is guarded by its own token column. With logWrite it also inserts into a
// second table, in the same transaction.
func (d *database) row(
	ctx context.Context,
	reader sqlguard.Querier,
	writer sqlguard.Querier,
	fence guard.Fence,
	write string,
	logWrite bool,
) error {
	var writes string
	query := d.rebind("SELECT writes FROM single WHERE lock_name = ?")
	if err := reader.QueryRowContext(ctx, query, fence.Lock()).Scan(&writes); err != nil {
		return err
	}
	saw := strings.Count(writes, " ")
	if strings.Contains(writes, "/"+write+"/") {
		return nil
	}
	writes += fmt.Sprintf("%d/%s/%d ", fence.Token(), write, saw)
	set := []sqlguard.Value{{Column: "writes", Value: writes}}
	err := d.marks.UpdateRow(ctx, writer, fence, single(fence, set, true))
	if err != nil || !logWrite {
		return err
	}
	return d.accept(ctx, writer, fence, write, saw)
}

func (d *database) entries(ctx context.Context, lock string) (entries []entry, err error) {
	db := d.connections.of(nil)
	defer closeQuietly(db)
	if d.method == methodRow {
		var writes string
		err := db.QueryRowContext(ctx, d.rebind("SELECT writes FROM single WHERE lock_name = ?"), lock).
			Scan(&writes)
		if err != nil {
			return nil, err
		}
		return parseEntries(writes)
	}
	rows, err := db.QueryContext(
		ctx,
		d.rebind("SELECT token, written, saw FROM "+d.table+" WHERE lock_name = ? ORDER BY id"),
		lock,
	)
	if err != nil {
		return nil, err
	}
	defer closeQuietly(rows)
	for rows.Next() {
		var one entry
		if err := rows.Scan(&one.token, &one.write, &one.saw); err != nil {
			return nil, err
		}
		entries = append(entries, one)
	}
	return entries, rows.Err()
}

// parseEntries parses space-terminated entries of the form TOKEN/WRITE/SAW.
func parseEntries(text string) (entries []entry, err error) {
	for _, word := range strings.Fields(text) {
		var one entry
		parts := strings.Split(word, "/")
		if len(parts) != 3 {
			return nil, fmt.Errorf("invalid entry %q", word)
		}
		one.write = parts[1]
		if _, err := fmt.Sscanf(parts[0]+" "+parts[2], "%d %d", &one.token, &one.saw); err != nil {
			return nil, fmt.Errorf("invalid entry %q: %w", word, err)
		}
		entries = append(entries, one)
	}
	return entries, nil
}

// String describes the holders' programs, for the report of a fault.
func (d *database) String() string {
	if len(d.callers) == 0 {
		return fmt.Sprintf("%s, %v", d.method, d.isolation)
	}
	text := d.method
	for _, token := range slices.Sorted(maps.Keys(d.callers)) {
		text += fmt.Sprintf(", %+v", d.callers[token].habits)
	}
	return text
}
