package sqlguard

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"regexp"
	"time"

	"github.com/coordd/coordd/client/guard"
)

// The defaults of Options.
const (
	DefaultTable       = "coordd_fence"
	DefaultMaxAttempts = 10

	DefaultCallIdleTimeout = time.Minute
)

// maxCallIdleTimeout is below the limits of all servers.
const maxCallIdleTimeout = 24 * 24 * time.Hour

// SnapshotCheck selects what the function of [Guard.Migration] does in MySQL and MariaDB about a
// transaction that has read before the call. It matters only at REPEATABLE READ.
//
// With the zero value, a new function gets SnapshotCheckIsolation, and an installed one may also
// have SnapshotCheckOff.
type SnapshotCheck string

const (
	// SnapshotCheckIsolation is the default. A MariaDB that has innodb_snapshot_isolation refuses an
	// old snapshot, and takes no new one. Other servers cannot do both, so the call raises SQLSTATE
	// 25000 if the session's isolation level is REPEATABLE READ. They need a binary log in the format
	// ROW or MIXED, if they have one.
	//
	// Their function cannot see a level that was chosen for one transaction, as with [sql.TxOptions].
	// If only the transaction is at REPEATABLE READ, the call refuses an old snapshot, and otherwise
	// takes the transaction's snapshot.
	SnapshotCheckIsolation SnapshotCheck = "isolation"

	// SnapshotCheckOff takes no snapshot. Any plain read before the call can cause a lost update.
	SnapshotCheckOff SnapshotCheck = "off"

	snapshotCheckServer SnapshotCheck = "server"
)

// Options says how to guard. The zero value of every field means its default.
type Options struct {
	// Table is the table of marks, with a schema before it if wanted ("locks.fence"). It must lie in the same database as what it protects, since
	// both are changed in one transaction.
	Table string

	// Isolation is the isolation level of guarded transactions. The default is the database's own, and each one is safe, except that READ UNCOMMITTED is refused. From REPEATABLE READ on PostgreSQL
	// may refuse a transaction that had to wait; it is then tried again.
	Isolation sql.IsolationLevel

	// MaxAttempts bounds how often a transaction is tried that the database rolled back because of others: deadlocks, serialization failures, a busy SQLite.
	MaxAttempts int

	// Verify, if set, is asked in each guarded transaction, after the mark's row lock was taken and before anything is read; see [guard.Cluster].
	Verify guard.Verify

	// Triggers is to be set if a table has the triggers of [Guard.RequireMark] or
	// [Guard.RequireAnyMark]. It costs each transaction one statement in SQLite, and two in MySQL.
	Triggers bool

	// CallIdleTimeout is how long a transaction may be idle after it has called the function of
	// [Guard.Migration], unless its session has a timeout already. It does not affect the guard's
	// methods. A negative value sets no timeout, and the maximum is 24 days.
	//
	// In PostgreSQL it lasts for the transaction, and also ends a holder that stops receiving rows
	// over TCP. In MariaDB it lasts for the connection's write transactions. MySQL has only
	// wait_timeout, which also closes idle connections of a pool, so it has no default there. To
	// change the timeout of an installed function in MySQL, set ReplaceFunction.
	CallIdleTimeout time.Duration

	// SnapshotCheck applies to the function of [Guard.Migration] in MySQL and MariaDB.
	SnapshotCheck SnapshotCheck

	// ReplaceFunction makes [Guard.Migration] replace a function that it would keep. Run that
	// migration once, on one connection. In MySQL, calls fail for a moment with error 1305 or 1370,
	// and grants on the function are lost unless the migrating account may read mysql.procs_priv.
	// Grants on the database stay.
	ReplaceFunction bool

	// Server makes [Guard.Migration] and the methods for triggers return what coordd guard-sql prints
	// for that server. It requires the dialect MySQL. Run the statements on one connection. They also
	// work after a tool has removed their comments. The migration fails if it finds that the function
	// cannot be called, or has a timeout other than a CallIdleTimeout that was set. After a failure,
	// discard the connection: in MySQL it can have an open transaction and changed settings.
	//
	// With the zero value, the statements serve both servers, and their comments must be kept.
	Server Server

	// Retriable, if set, decides which errors mean that the database rolled back a transaction that may be tried again. The default knows pgx, lib/pq,
	// go-sql-driver/mysql, modernc.org/sqlite and mattn/go-sqlite3.
	Retriable func(error) bool
}

// Guard keeps the marks of locks in one table. All methods may be called from any goroutine.
type Guard struct {
	options Options
	dialect *dialect
	mark    statements
}

var tableName = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]{0,62}(\.[A-Za-z_][A-Za-z0-9_]{0,62})?$`)

// New makes a guard. It reaches no database.
func New(dialect Dialect, options Options) (*Guard, error) {
	if options.Table == "" {
		options.Table = DefaultTable
	}
	if options.MaxAttempts == 0 {
		options.MaxAttempts = DefaultMaxAttempts
	}
	switch {
	case dialect.dialect == nil:
		return nil, errors.New("sqlguard needs a dialect: sqlguard.PostgreSQL, sqlguard.MySQL or sqlguard.SQLite")
	case !tableName.MatchString(options.Table):
		return nil, fmt.Errorf("table %q is not a name, or a schema and a name, of letters, digits and underscores", options.Table)
	case options.MaxAttempts < 0:
		return nil, errors.New("MaxAttempts must not be negative")
	case options.CallIdleTimeout > maxCallIdleTimeout:
		return nil, fmt.Errorf("the idle timeout must be at most %v", maxCallIdleTimeout)
	case options.SnapshotCheck != "" &&
		options.SnapshotCheck != SnapshotCheckOff && options.SnapshotCheck != SnapshotCheckIsolation:
		return nil, fmt.Errorf("the snapshot check must be isolation or off, not %q; use the default, "+
			"isolation, with sessions at READ COMMITTED", options.SnapshotCheck)
	case options.Server != "" &&
		(dialect != MySQL || options.Server != ServerMySQL && options.Server != ServerMariaDB):
		return nil, fmt.Errorf("the dialect %v has no server %q", dialect, options.Server)
	case dialect != MySQL && (options.SnapshotCheck != "" || options.ReplaceFunction):
		return nil, fmt.Errorf(
			"%v has no choice of snapshot check, and always replaces the function", dialect)
	case options.Isolation == sql.LevelReadUncommitted:
		return nil, errors.New(
			"READ UNCOMMITTED is refused: the transaction could read data that is later rolled back")
	}
	if options.Retriable == nil {
		options.Retriable = dialect.retriable
	}
	return &Guard{options: options, dialect: dialect.dialect, mark: markStatements(dialect.dialect, options)}, nil
}

// Schema is the statements that create the table of marks, for those who keep their schema in migrations. Running them again does nothing.
func (g *Guard) Schema() []string {
	return []string{fmt.Sprintf("CREATE TABLE IF NOT EXISTS %s (\n"+
		"  name %s NOT NULL PRIMARY KEY,\n"+
		"  token bigint NOT NULL,\n"+
		"  advances bigint NOT NULL,\n"+
		"  inside bigint\n"+
		")%s", g.dialect.quoted(g.options.Table), g.dialect.nameType, g.dialect.engine)}
}

// Execer runs statements: *sql.DB, *sql.Conn and *sql.Tx do.
type Execer interface {
	ExecContext(ctx context.Context, query string, args ...any) (sql.Result, error)
}

// CreateSchema creates the table of marks if it is not there. Several processes may do so at once.
func (g *Guard) CreateSchema(ctx context.Context, db Execer) error {
	for _, statement := range g.Schema() {
		var err error
		for range 3 { // PostgreSQL lets two that create the same table at once collide in its catalog, in spite of IF NOT EXISTS
			if _, err = db.ExecContext(ctx, statement); err == nil || ctx.Err() != nil {
				break
			}
		}
		if err != nil {
			return fmt.Errorf("creating the table %s of fencing marks: %w", g.options.Table, err)
		}
	}
	return nil
}
