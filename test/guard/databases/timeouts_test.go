package databases

import (
	"context"
	"database/sql"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/coordd/coordd/client/guard"
	"github.com/coordd/coordd/client/guard/sqlguard"
)

// withoutTimeouts returns a bench whose only connection has the server's default timeouts.
func (b *bench) withoutTimeouts() *bench {
	b.Helper()
	other := *b
	other.db = b.reopen("")
	other.db.SetMaxOpenConns(1)
	return &other
}

func TestCallEndsIdleHolder(t *testing.T) {
	eachServer(t, overANetwork, sqlguard.Options{CallIdleTimeout: time.Second}, func(b *bench) {
		execute(b.T, b.db, b.marks.Migration()...)
		stopped := b.begin(b.withoutTimeouts().db)
		b.must(b.call(stopped, "accounts", 33))
		b.must(b.marks.Enter(b.timeLimit(), b.db, fence(b, "accounts", 34)))
		if add(1)(b.Context(), stopped) == nil {
			b.Error("the stopped holder's transaction is still open")
		}
	})
}

func TestGoGuardEndsIdleHolder(t *testing.T) {
	eachServer(t, overANetwork, sqlguard.Options{CallIdleTimeout: time.Second}, func(b *bench) {
		type method func(context.Context, sqlguard.DB, guard.Fence, sqlguard.Work) error
		advance := func(ctx context.Context, db sqlguard.DB, by guard.Fence, work sqlguard.Work) error {
			tx, err := db.BeginTx(ctx, nil)
			b.must(err)
			defer func() { _ = tx.Rollback() }()
			b.must(b.marks.Advance(ctx, tx, by))
			return work(ctx, tx)
		}
		for i, run := range []method{b.marks.Run, b.marks.RunCurrent, advance} {
			former, next := fence(b, "accounts", uint64(33+i)), fence(b, "accounts", uint64(34+i))
			b.must(b.marks.Enter(b.Context(), b.db, former))
			stop := func(ctx context.Context, tx *sql.Tx) error {
				b.must(b.marks.Enter(b.timeLimit(), b.withoutTimeouts().db, next))
				return add(1)(ctx, tx)
			}
			if err := run(b.Context(), b.withoutTimeouts().db, former, stop); err == nil {
				b.Errorf("method %d: the stopped holder's transaction was still open", i)
			}
		}
		if got := b.balance(1); got != 0 {
			b.Errorf("stopped holders made %d deposits", got)
		}
	})
}

// The pool's next transaction may be unguarded, or have a guard with a longer timeout.
func TestGoGuardLeavesNoTimeoutOnConnection(t *testing.T) {
	eachServer(t, overANetwork, sqlguard.Options{CallIdleTimeout: time.Second}, func(b *bench) {
		ctx, db, by := b.Context(), b.withoutTimeouts().db, fence(b, "accounts", 33)
		b.must(b.marks.Enter(ctx, db, by))
		b.must(b.marks.RunCurrent(ctx, db, by, add(1)))
		b.wantStale(b.marks.Run(ctx, db, fence(b, "accounts", 32), add(1)), 33)
		tx := b.begin(db)
		for _, statement := range []string{"SELECT count(*) FROM accounts", plainWrite} {
			execute(b.T, tx, statement)
			time.Sleep(1500 * time.Millisecond)
		}
		b.must(tx.Commit())
	})
}

// Advance must not move the savepoint by which Run recognizes its transaction.
func TestAdvanceInSavepointOfRun(t *testing.T) {
	eachServer(t, overANetwork, sqlguard.Options{}, func(b *bench) {
		nested := fence(b, "nested", 34)
		b.must(b.marks.Enter(b.Context(), b.db, nested))
		work := func(ctx context.Context, tx *sql.Tx) error {
			execute(b.T, tx, "SAVEPOINT s")
			b.must(b.marks.Advance(ctx, tx, nested))
			execute(b.T, tx, plainWrite, "RELEASE SAVEPOINT s")
			return nil
		}
		b.must(b.marks.Run(b.Context(), b.db, fence(b, "accounts", 33), work))
	})
}

func TestKeepHasNoTimeout(t *testing.T) {
	eachServer(t, overANetwork, sqlguard.Options{CallIdleTimeout: time.Second}, func(b *bench) {
		db, by := b.withoutTimeouts().db, fence(b, "accounts", 33)
		b.must(b.marks.Enter(b.Context(), db, by))
		held, err := b.marks.Keep(b.Context(), db, by)
		b.must(err)
		time.Sleep(1800 * time.Millisecond) // above the timeout, and before the first ping
		b.must(held.Release())
	})
}

// The holder does not read its rows, so the server blocks in a write and is not idle.
func TestCallEndsHolderThatStopsReceiving(t *testing.T) {
	eachServer(t, overANetwork, sqlguard.Options{CallIdleTimeout: time.Second}, func(b *bench) {
		execute(b.T, b.db, b.marks.Migration()...)
		stopped := b.begin(b.withoutTimeouts().db)
		query := "SELECT repeat('x', 1000000) FROM generate_series(1, 256)"
		if b.engine.dialect == sqlguard.MySQL {
			execute(b.T, stopped, "SET SESSION net_write_timeout = 1") // a minute by default
			query = "WITH RECURSIVE s (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM s WHERE n < 256)" +
				" SELECT repeat('x', 1000000) FROM s"
		}
		b.must(b.call(stopped, "accounts", 33))
		rows, err := stopped.QueryContext(b.Context(), query)
		b.must(err)
		defer func() { _ = rows.Close() }()
		b.must(b.marks.Enter(b.timeLimit(), b.db, fence(b, "accounts", 34)))
	})
}

func TestCallAndGoGuardKeepUsersTimeouts(t *testing.T) {
	const (
		postgres = "SELECT current_setting('idle_in_transaction_session_timeout') || ' ' ||" +
			" current_setting('tcp_user_timeout')"
		mariaDB = "SELECT concat_ws(' ', @@idle_write_transaction_timeout, @@idle_transaction_timeout)"
		mySQL   = "SELECT @@wait_timeout"
	)
	for _, c := range []struct {
		server, query, set string
		option             time.Duration
		during, after      string
	}{
		{"PostgreSQL", postgres, "", 0, "1min 60000", "0 0"},
		{"PostgreSQL", postgres, "", -1, "0 0", "0 0"},
		{"PostgreSQL", postgres, "idle_in_transaction_session_timeout = '1h'", 0, "1h 3600000", "1h 0"},
		{"PostgreSQL", postgres, "idle_in_transaction_session_timeout = '40s'", 0, "40s 40000", "40s 0"},
		{"PostgreSQL", postgres, "tcp_user_timeout = '90s'", 0, "1min 90000", "0 90000"},
		{"MariaDB", mariaDB, "", 0, "60 0", "60 0"},
		{"MariaDB", mariaDB, "idle_transaction_timeout = 90", 0, "0 90", "0 90"},
		{"MariaDB", mariaDB, "idle_write_transaction_timeout = 40", 0, "40 0", "40 0"},
		{"MariaDB", mariaDB, "wait_timeout = 40", 0, "0 0", "0 0"},
		{"MySQL", mySQL, "", 0, "28800", "28800"},
		{"MySQL", mySQL, "", time.Minute, "60", "60"},
		{"MySQL", mySQL, "wait_timeout = 40", time.Minute, "40", "40"},
		{"MySQL", mySQL, "wait_timeout = 90", time.Minute, "90", "90"},
	} {
		eachServer(t, overANetwork, sqlguard.Options{CallIdleTimeout: c.option}, func(b *bench) {
			if !strings.HasPrefix(b.engine.name, c.server) {
				return
			}
			execute(b.T, b.db, b.marks.Migration()...)
			for _, inGo := range []bool{false, true} {
				db := b.withoutTimeouts().db
				if c.set != "" {
					execute(b.T, db, "SET SESSION "+c.set)
				}
				var before, during, after string
				b.must(db.QueryRowContext(b.Context(), c.query).Scan(&before))
				read := func(ctx context.Context, tx *sql.Tx) error {
					return tx.QueryRowContext(ctx, c.query).Scan(&during)
				}
				if inGo {
					b.must(b.marks.Run(b.Context(), db, fence(b, "accounts", 33), read))
				} else {
					tx := b.begin(db)
					b.must(errors.Join(b.call(tx, "accounts", 33), read(b.Context(), tx), tx.Commit()))
				}
				b.must(db.QueryRowContext(b.Context(), c.query).Scan(&after))
				wantAfter := c.after
				if inGo {
					wantAfter = before
				}
				if during != c.during || after != wantAfter {
					b.Errorf("%+v, in Go: %v: got %q in the transaction and %q after it",
						c, inGo, during, after)
				}
			}
		})
	}
}

// timeLimit returns a context that ends a wait which would otherwise last for hours.
func (b *bench) timeLimit() context.Context {
	ctx, cancel := context.WithTimeout(b.Context(), time.Minute)
	b.Cleanup(cancel)
	return ctx
}
