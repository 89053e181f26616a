package databases

import (
	"database/sql"
	"errors"
	"fmt"
	"math"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/coordd/coordd/client/guard"
	"github.com/coordd/coordd/client/guard/sqlguard"
	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5/pgconn"
)

// eachFunction runs a test on every engine, after the migration.
func eachFunction(t *testing.T, options sqlguard.Options, test func(b *bench)) {
	eachEngine(t, options, func(b *bench) {
		execute(b.T, b.db, b.marks.Migration()...)
		test(b)
	})
}

// callAlone commits a transaction that contains only the call.
func (b *bench) callAlone(db sqlguard.DB, name, token any) error {
	tx, err := db.BeginTx(b.Context(), nil)
	if err != nil {
		return err
	}
	if err := b.call(tx, name, token); err != nil {
		return errors.Join(err, tx.Rollback())
	}
	return tx.Commit()
}

// call calls the guard in the database.
func (b *bench) call(db sqlguard.Querier, name, token any) error {
	if b.engine.dialect == sqlguard.SQLite {
		const insert = "INSERT INTO coordd_fence_call (name, token) VALUES (?, ?)"
		_, err := db.ExecContext(b.Context(), insert, name, token)
		return err
	}
	if b.engine.dialect == sqlguard.MySQL && !b.selects {
		_, err := db.ExecContext(b.Context(), "CALL coordd_fence(?, ?)", name, token)
		return err
	}
	query := "SELECT coordd_fence(?, ?)"
	if b.engine.dialect == sqlguard.PostgreSQL {
		query = "SELECT coordd_fence($1, $2)"
	}
	return db.QueryRowContext(b.Context(), query, name, token).Scan(new(int64))
}

// oldProgram returns a bench that makes the call as programs of release 0.14 and older do.
func (b *bench) oldProgram() *bench {
	old := *b
	old.selects = true
	return &old
}

// statement returns the statement that makes a call, which is given with its arguments.
func (b *bench) statement(call string) string {
	if b.engine.dialect == sqlguard.MySQL {
		return "CALL " + call
	}
	return "SELECT " + call
}

// depositByCall is deposit as a program in another language does it, without retries.
func (b *bench) depositByCall(lock string, token uint64) error {
	tx, err := b.db.BeginTx(b.Context(), &sql.TxOptions{Isolation: b.engine.isolation})
	if err != nil {
		return err
	}
	defer func() { _ = tx.Rollback() }()
	if err := b.call(tx, lock, int64(token)); err != nil {
		return err
	}
	if err := add(1)(b.Context(), tx); err != nil {
		return err
	}
	return tx.Commit()
}

func hasStaleCode(err error) bool {
	if pg, ok := errors.AsType[*pgconn.PgError](err); ok {
		return pg.Code == "ZF001"
	}
	if my, ok := errors.AsType[*mysql.MySQLError](err); ok {
		return my.Number == 50001 && string(my.SQLState[:]) == "ZF001"
	}
	return err != nil && strings.Contains(err.Error(), "ZF001")
}

func (b *bench) wantStaleCode(err error) {
	b.Helper()
	if !hasStaleCode(err) {
		b.Errorf("got %v, want the code of a stale token", err)
	}
}

func (b *bench) must(err error) {
	b.Helper()
	if err != nil {
		b.Fatal(err)
	}
}

func TestFunctionSharesMarksWithGo(t *testing.T) {
	eachEngine(t, sqlguard.Options{}, func(b *bench) {
		b.must(b.deposit(1, 33))
		execute(b.T, b.db, b.marks.Migration()...)
		b.wantStaleCode(b.depositByCall("accounts", 32))
		for _, token := range []uint64{33, 34, 34} {
			b.must(b.depositByCall("accounts", token))
		}
		execute(b.T, b.db, b.marks.Migration()...)
		b.wantStale(b.deposit(1, 33), 34)
		b.must(b.depositCurrent(1, 34))
		b.must(b.depositByCall("accounts", math.MaxInt64))
		b.wantStaleCode(b.depositByCall("accounts", math.MaxInt64-1))
		if got := b.balance(1); got != 6 {
			b.Errorf("the balance is %d after 6 deposits", got)
		}
	})
}

func TestFunctionChecksItsArguments(t *testing.T) {
	eachFunction(t, sqlguard.Options{}, func(b *bench) {
		for _, token := range []any{nil, 0, -1} {
			b.wantStaleCode(b.callAlone(b.db, "accounts", token))
		}
		longest := strings.Repeat("ö", guard.MaxLockBytes/2)
		for _, name := range []any{nil, "", longest + "x"} {
			if err := b.callAlone(b.db, name, 34); err == nil || hasStaleCode(err) {
				b.Errorf("the name %q: got %v", name, err)
			}
		}
		if b.engine.dialect == sqlguard.MySQL {
			for i, name := range []string{"job\x00", "job\xff", "job\xfe"} {
				b.must(b.callAlone(b.db, []byte(name), 40-i))
				b.wantStaleCode(b.callAlone(b.db, []byte(name), 39-i))
			}
		}
		for i, name := range []string{"job", "Job", "job ", `jo'b"\`, "%", "作業", "job\njob", longest} {
			token := uint64(20 - i)
			b.must(b.callAlone(b.db, name, fmt.Sprint(token))) // as text, as from a shell
			b.wantStale(b.marks.Enter(b.Context(), b.db, fence(b, name, token-1)), token)
		}
		b.wantStaleCode(b.callAlone(b.db, []byte("job"), "9"))
	})
}

// Every accepted transaction must have read what the one before it wrote, also at a first use.
func TestFunctionLosesNoUpdate(t *testing.T) {
	eachFunction(t, sqlguard.Options{}, func(b *bench) {
		var accepted atomic.Int64
		for round := range 5 {
			var holders sync.WaitGroup
			for holder := range uint64(6) {
				holders.Go(func() {
					if b.depositByCall(fmt.Sprint("lock", round), 33+holder/3) == nil {
						accepted.Add(1)
					}
				})
			}
			holders.Wait()
		}
		if got := int64(b.balance(1)); got != accepted.Load() || got < 5 {
			b.Errorf("the balance is %d after %d deposits", got, accepted.Load())
		}
	})
}

func TestFunctionWaitsAndSeesEarlierWrites(t *testing.T) {
	eachEngineOf(t, overANetwork, sqlguard.Options{}, func(b *bench) {
		execute(b.T, b.db, b.marks.Migration()...)
		former := b.begin(b.db)
		b.must(b.call(former, "accounts", 33))
		successor := b.blocked(func() error { return b.depositByCall("accounts", 34) })
		b.must(add(1)(b.Context(), former))
		b.must(former.Commit())
		if err := <-successor; err != nil {
			if b.engine.isolation == sql.LevelReadCommitted || hasStaleCode(err) {
				b.Fatal(err)
			}
			b.Logf("retrying after %v", err)
			b.must(b.depositByCall("accounts", 34))
		}
		if got := b.balance(1); got != 2 {
			b.Errorf("the balance is %d after two deposits", got)
		}
	})
}

func TestFormerHolderQueuesBehindFunction(t *testing.T) {
	eachEngineOf(t, overANetwork, sqlguard.Options{}, func(b *bench) {
		execute(b.T, b.db, b.marks.Migration()...)
		b.wantNoOvertaking(func() error { return b.callAlone(b.db, "accounts", 34) })
	})
}

func TestSQLiteCallPassesRequireMarkOnRequest(t *testing.T) {
	eachEngineOf(t, []sqlguard.Dialect{sqlguard.SQLite}, sqlguard.Options{}, func(b *bench) {
		execute(b.T, b.db, b.marks.Migration()...)
		b.requireMark("accounts")
		if err := b.depositByCall("accounts", 34); !sqlguard.IsTriggerRefusal(err) {
			b.Errorf("after the plain call: %v", err)
		}
		blocks := page(b.T, "sql")
		execute(b.T, b.db, blocks[len(blocks)-1])
		if !b.refusedByTrigger("UPDATE accounts SET balance = 1") || b.balance(1) != -10 {
			b.Errorf("the balance is %d after a guarded and an unguarded write", b.balance(1))
		}
	})
}
