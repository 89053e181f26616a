package databases

import (
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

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
			case !isConflict(err) && !refusesLevel(err) || b.engine.isolation == sql.LevelReadCommitted:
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
		if b.engine.name == "MySQL/"+sql.LevelRepeatableRead.String() {
			return // see TestLaterCallTakesNoSnapshotOrIsRefused
		}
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
	eachProcedure(t, func(b *bench, p procedure) {
		if p.serverChecks || p.seesLevel {
			return // the error ends the transaction, or does not depend on the snapshot
		}
		b.must(b.depositByCall("accounts", 32))
		tx := b.beginAt(ownRepeatableRead)
		execute(b.T, tx, "SELECT count(*) FROM accounts")
		b.must(b.depositByCall("accounts", 33))
		for range 3 {
			if err := b.call(tx, "accounts", 34); !isConflict(err) {
				b.Errorf("got %v", err)
			}
		}
		b.wantStaleCode(b.call(tx, "accounts", 32))
	})
}

// procedure says what an installation of the procedure can find out about a transaction.
type procedure struct {
	serverChecks bool // it uses innodb_snapshot_isolation
	seesLevel    bool // its definer may read the Performance Schema
}

// eachProcedure runs a test on the two kinds of installation that MySQL and MariaDB each have.
func eachProcedure(t *testing.T, test func(b *bench, p procedure)) {
	for _, complete := range []bool{true, false} {
		t.Run(fmt.Sprint("complete=", complete), func(t *testing.T) {
			eachMySQL(t, func(b *bench, _ sqlguard.Server) {
				owner, statements := "root", b.marks.Migration()
				if !complete {
					owner, statements = b.newUser(), withoutServerCheck(statements)
					execute(b.T, b.db, "GRANT ALL ON * TO "+owner)
				}
				b.must(b.as(owner).try(append(statements, "CREATE TABLE payments (amount int)")))
				test(b, procedure{complete && b.engine.mariaDB(), complete && !b.engine.mariaDB()})
			})
		})
	}
}

// levels are the isolation levels of a session and of its transaction.
type levels struct{ session, transaction string }

const readCommitted, repeatableRead = "READ COMMITTED", "REPEATABLE READ"

var (
	ownRepeatableRead = levels{readCommitted, repeatableRead}
	allLevels         = []levels{
		{readCommitted, readCommitted}, {repeatableRead, repeatableRead}, ownRepeatableRead,
		{repeatableRead, readCommitted}, {"SERIALIZABLE", "SERIALIZABLE"},
	}
)

// beginAt begins a transaction in MySQL or MariaDB, on a connection that has made a call before.
func (b *bench) beginAt(l levels) *sql.DB {
	b.Helper()
	db := b.withoutTimeouts().db
	execute(b.T, db, "BEGIN", "CALL coordd_fence(uuid(), 1)", "SAVEPOINT s", "COMMIT",
		"SET SESSION TRANSACTION ISOLATION LEVEL "+l.session,
		"SET TRANSACTION ISOLATION LEVEL "+l.transaction, "BEGIN")
	return db
}

func refusesLevel(err error) bool {
	my, ok := errors.AsType[*mysql.MySQLError](err)
	return ok && string(my.SQLState[:]) == "25000"
}

// seesLaterPayment reports whether a transaction is without a snapshot. One that has a snapshot
// would miss what another has paid from an account, even after it has locked that account.
func (b *bench) seesLaterPayment(tx *sql.DB) bool {
	b.Helper()
	execute(b.T, b.db, "DELETE FROM payments", "INSERT INTO payments VALUES (100)")
	defer execute(b.T, b.db, "DELETE FROM payments")
	defer execute(b.T, tx, "ROLLBACK")
	var paid int
	b.must(tx.QueryRowContext(b.Context(), "SELECT count(*) FROM payments").Scan(&paid))
	return paid == 1
}

func TestCallsAtTheBeginningTakeNoSnapshot(t *testing.T) {
	eachProcedure(t, func(b *bench, _ procedure) {
		for _, l := range allLevels {
			for _, names := range []int{1, 2, 20} {
				tx := b.beginAt(l)
				for i := range names {
					b.must(b.call(tx, fmt.Sprint("order:", i), 34+i))
					execute(b.T, tx, "SELECT @@autocommit") // JDBC sends such queries
				}
				if !b.seesLaterPayment(tx) {
					b.Errorf("%+v: %d calls took a snapshot", l, names)
				}
			}
		}
	})
}

// A nested lock is taken after the transaction has written.
func TestLaterCallTakesNoSnapshotOrIsRefused(t *testing.T) {
	eachProcedure(t, func(b *bench, p procedure) {
		for _, l := range allLevels {
			refused := l.session == repeatableRead
			switch {
			case p.serverChecks:
				refused = false
			case p.seesLevel:
				refused = l.transaction == repeatableRead
			case l == ownRepeatableRead:
				continue // the limit that docs/reference/mysql-guard.md describes
			}
			for _, before := range [][]string{
				{mySQLCall, plainWrite}, {plainWrite}, {"SELECT id FROM accounts FOR UPDATE"},
			} {
				tx := b.beginAt(l)
				execute(b.T, tx, before...)
				err := b.call(tx, "nested", 35)
				if refusesLevel(err) != refused || !refused && err != nil {
					b.Errorf("%+v, after %q: got %v, want a refusal: %v", l, before, err, refused)
				}
				if !b.seesLaterPayment(tx) {
					b.Errorf("%+v, after %q: the call took a snapshot", l, before)
				}
			}
		}
	})
}

func TestNoCallAcceptsOldSnapshot(t *testing.T) {
	eachProcedure(t, func(b *bench, _ procedure) {
		const read, other = "SELECT count(*) FROM payments", "CALL coordd_fence('other', 1)"
		const consistent = "START TRANSACTION WITH CONSISTENT SNAPSHOT"
		execute(b.T, b.db, "CREATE FUNCTION look() RETURNS int READS SQL DATA "+
			"BEGIN "+read+" INTO @count; RETURN 1; END")
		for _, l := range []levels{{repeatableRead, repeatableRead}, ownRepeatableRead} {
			for _, before := range [][]string{
				{read}, {other, read}, {other, other, "SELECT look()"},
				{other, "COMMIT", "SET TRANSACTION ISOLATION LEVEL " + repeatableRead, consistent},
				{other, "ROLLBACK", "SET TRANSACTION ISOLATION LEVEL " + repeatableRead, consistent},
			} {
				tx := b.beginAt(l)
				execute(b.T, tx, before...)
				b.must(b.depositByCall("accounts", 33))
				if err := b.call(tx, "accounts", 34); !isConflict(err) && !refusesLevel(err) {
					b.Errorf("%+v, after %q: got %v", l, before, err)
				}
				execute(b.T, tx, "ROLLBACK")
			}
		}
	})
}

// FLUSH STATUS resets the counters from which the procedure learns that there is no snapshot. They
// can then grow to the values of an earlier call again.
func TestNoCallAcceptsOldSnapshotAfterFlushStatus(t *testing.T) {
	eachProcedure(t, func(b *bench, _ procedure) {
		const read = "SELECT count(*) FROM payments"
		b.must(b.depositByCall("accounts", 33))
		for _, savepoint := range []string{"DO 0", "SAVEPOINT s"} {
			sessions := make([]*sql.DB, 30)
			for i := range sessions {
				sessions[i] = b.withoutTimeouts().db
				execute(b.T, sessions[i], "SET SESSION TRANSACTION ISOLATION LEVEL "+repeatableRead,
					"BEGIN", read, savepoint, "COMMIT", "BEGIN", mySQLCall, "COMMIT")
			}
			b.awaitSecondAfterFlush()
			for i, tx := range sessions {
				execute(b.T, tx, "FLUSH STATUS", "BEGIN")
				execute(b.T, tx, slices.Repeat([]string{read}, i+1)...)
				b.must(b.depositByCall("accounts", 34))
				if err := b.call(tx, "accounts", 34); !isConflict(err) && !refusesLevel(err) {
					b.Errorf("after %q and %d reads: got %v", savepoint, i+1, err)
				}
				execute(b.T, tx, "ROLLBACK", "BEGIN", mySQLCall, mySQLCall, "COMMIT")
				b.must(tx.Close())
			}
		}
	})
}

// awaitSecondAfterFlush waits until a FLUSH STATUS would get another time than the last one.
func (b *bench) awaitSecondAfterFlush() {
	b.Helper()
	for seconds := 0; seconds == 0; time.Sleep(20 * time.Millisecond) {
		row := b.db.QueryRowContext(b.Context(), "SHOW STATUS LIKE 'Uptime_since_flush_status'")
		b.must(row.Scan(new(string), &seconds))
	}
}

// The server computes its uptime from the session's clock.
func TestCallsAtTheBeginningPassAtAnyTime(t *testing.T) {
	eachProcedure(t, func(b *bench, _ procedure) {
		for _, clock := range []string{"1", "unix_timestamp() - 1", "2000000000"} {
			tx := b.beginAt(levels{repeatableRead, repeatableRead})
			execute(b.T, tx, "SET timestamp = "+clock, mySQLCall, mySQLCall, "COMMIT")
		}
		tx := b.beginAt(levels{repeatableRead, repeatableRead})
		execute(b.T, tx, mySQLCall, "DO sleep(1)", mySQLCall, "COMMIT")
	})
}
