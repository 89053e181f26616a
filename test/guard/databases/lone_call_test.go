package databases

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/coordd/coordd/client/guard/sqlguard"
	"github.com/jackc/pgx/v5"
)

func isLoneCall(err error) bool {
	return err != nil && strings.Contains(err.Error(), sqlguard.LoneCallSQLState)
}

const (
	plainCall  = "SELECT coordd_fence('accounts', 34)"
	mySQLCall  = "CALL coordd_fence('accounts', 34)"
	plainWrite = "UPDATE accounts SET balance = balance + 1 WHERE id = 1"
)

// eachApplication runs a test on one connection of an account that did not run the migration and
// has only the documented grants. The migrating account has no global privileges either.
func eachApplication(t *testing.T, test func(owner, b *bench)) {
	eachServer(t, overANetwork, sqlguard.Options{}, func(b *bench) {
		owner, web := b, b.newUser()
		grants := []string{"GRANT SELECT, INSERT, UPDATE ON accounts, coordd_fence TO " + web}
		if b.engine.dialect == sqlguard.MySQL {
			name := b.newUser()
			execute(b.T, b.db, "GRANT ALL ON * TO "+name)
			execute(b.T, b.db, "SET GLOBAL log_bin_trust_function_creators = 1")
			defer execute(b.T, b.db, "SET GLOBAL log_bin_trust_function_creators = 0")
			owner, grants = b.as(name), []string{"GRANT SELECT, UPDATE, EXECUTE ON * TO " + web}
		}
		execute(b.T, owner.db, b.marks.Migration()...)
		execute(b.T, b.db, grants...)
		running := b.as(web)
		running.db.SetMaxOpenConns(1)
		test(owner, running)
	})
}

var postgreSQL = []sqlguard.Dialect{sqlguard.PostgreSQL}

// userRoutines are functions and procedures of an application that contain the call.
var userRoutines = map[sqlguard.Dialect][]string{
	sqlguard.PostgreSQL: {
		"CREATE FUNCTION pay() RETURNS void LANGUAGE sql AS $$" + plainCall + "; " + plainWrite + "$$",
		"CREATE FUNCTION look() RETURNS int LANGUAGE sql AS $$" + plainCall +
			"; SELECT balance FROM accounts$$",
		"CREATE FUNCTION wrapper() RETURNS void LANGUAGE plpgsql AS $$ BEGIN " +
			"PERFORM coordd_fence('accounts', 34); END $$",
		"CREATE FUNCTION strict_wrapper() RETURNS void LANGUAGE sql AS $$" + plainCall +
			"; SET CONSTRAINTS ALL IMMEDIATE$$",
		"CREATE FUNCTION insert_once() RETURNS void LANGUAGE plpgsql AS $$ BEGIN PERFORM wrapper(); " +
			"BEGIN INSERT INTO accounts VALUES (1, 0); EXCEPTION WHEN unique_violation THEN END; END $$",
		"CREATE PROCEDURE payment() LANGUAGE plpgsql AS $$ BEGIN PERFORM wrapper(); COMMIT; " +
			"PERFORM wrapper(); " + plainWrite + "; COMMIT; END $$",
	},
	sqlguard.MySQL: {
		"CREATE FUNCTION pay() RETURNS int DETERMINISTIC BEGIN " + mySQLCall + "; " + plainWrite +
			"; RETURN 1; END",
		"CREATE PROCEDURE wrapper() " + mySQLCall,
		"CREATE PROCEDURE payment() BEGIN START TRANSACTION; " + mySQLCall + "; " + plainWrite +
			"; COMMIT; END",
	},
}

func TestLoneCallFailsInAutocommitMode(t *testing.T) {
	eachApplication(t, func(owner, b *bench) {
		execute(b.T, owner.db, userRoutines[b.engine.dialect]...)
		forms := []string{mySQLCall, "CALL wrapper()", `CALL coordd_fence('O\'Brien', 34)`}
		if b.engine.dialect == sqlguard.PostgreSQL {
			forms = []string{
				plainCall, plainCall + ";", "/* app='shop'; commit */ " + plainCall + " -- ; commit",
				plainCall + strings.Repeat(" ", 40000) + "x",
				`SELECT coordd_fence(E'O\'Brien; x', 34)`, `SELECT coordd_fence(E'a''\'; x\\', 34)`,
				plainCall + ` AS "a; b"`, "SELECT coordd_fence($q1$a; b$q1$, 34)",
				"SELECT coordd_fence('a; commit', 34), coordd_fence('accounts', 34)",
				plainCall + "; SELECT coordd_fence('other', 34)",
				"SELECT coordd_fence(name, 34) FROM unnest(ARRAY['accounts', 'other']) AS name",
				"SELECT coordd_fence('account' || id, 34) FROM accounts",
				"SELECT * FROM (" + plainCall + ") AS s LIMIT 2",
				"WITH f AS (" + plainCall + ") SELECT * FROM f",
				"SET LOCAL lock_timeout = 0; " + plainCall + "; ; -- done",
				plainCall + "; SELECT 1; SELECT public.\"coordd_fence\" ('other', 34);",
			}
		}
		b.must(b.callAlone(b.db, "accounts", 33))
		for _, form := range forms {
			if err := b.try([]string{form}); !isLoneCall(err) {
				b.Errorf("%.80q: got %v", form, err)
			}
		}
		if err := b.call(b.db, "accounts", 34); !isLoneCall(err) {
			b.Errorf("with parameters: got %v", err)
		}
		if got := owner.mark("accounts"); got != 33 {
			b.Errorf("a refused call left the mark %d", got)
		}
		b.must(b.depositByCall("accounts", 33))
	})
}

// The planner inlines these functions, so their calls have no context.
func TestCallFromInlinedFunctionIsNotAlone(t *testing.T) {
	eachServer(t, postgreSQL, sqlguard.Options{}, func(b *bench) {
		b.db.SetMaxOpenConns(1)
		execute(b.T, b.db, append(b.marks.Migration(),
			"CREATE FUNCTION my_coordd_fence(t bigint) RETURNS bigint "+
				"LANGUAGE sql AS $$SELECT coordd_fence('accounts', t)$$",
			"CREATE FUNCTION pay(t bigint, n int) RETURNS void LANGUAGE plpgsql AS $$ BEGIN "+
				"FOR i IN 1..n LOOP "+plainWrite+"; END LOOP; END $$",
			"CREATE FUNCTION payroll(t bigint, n int) RETURNS void "+
				"LANGUAGE sql AS $$SELECT pay(coordd_fence('accounts', t), n)$$",
			"PREPARE lone AS "+plainCall)...)
		for _, use := range []string{
			"SELECT payroll(34, 0)", "SELECT payroll(34, 1)", "SELECT my_coordd_fence(34)",
			"SELECT my_coordd_fence(34); NOTIFY paid",
		} {
			if _, err := b.db.ExecContext(b.Context(), use); err != nil {
				b.Errorf("%s: %v", use, err)
			}
		}
		if _, err := b.db.ExecContext(b.Context(), "SELECT payroll($1, 0)", 34); err != nil {
			b.Errorf("with parameters: %v", err)
		}
		for _, use := range []string{
			"EXECUTE lone", `SELECT "coordd_fence"/**/('accounts', 34)`, strings.ToUpper(plainCall),
			plainWrite + " AND my_coordd_fence(34) > 0",
		} {
			if _, err := b.db.ExecContext(b.Context(), use); !isLoneCall(err) {
				b.Errorf("%s: got %v", use, err)
			}
		}
	})
}

// Such a write has taken its snapshot before the call waits for the former holder.
func TestCallInsideWriteFails(t *testing.T) {
	eachServer(t, postgreSQL, sqlguard.Options{}, func(b *bench) {
		const called = "coordd_fence('accounts', 34) > 0"
		const insert = "INSERT INTO accounts SELECT 3, 0 WHERE "
		conn, err := b.db.Conn(b.Context())
		b.must(err)
		defer func() { _ = conn.Close() }()
		execute(b.T, conn, append(b.marks.Migration(), "PREPARE write AS "+insert+called)...)
		if _, err := conn.ExecContext(b.Context(), "EXECUTE write"); !isLoneCall(err) {
			b.Errorf("a prepared write: got %v", err)
		}
		for _, write := range []string{
			insert + "';' <> '' AND " + called, "/* it's; */ -- größe\n" + plainWrite + " AND " + called,
			`UPDATE"accounts" SET "balance" = 1 WHERE "coordd_fence"('accounts', 34) > 0`,
			"DELETE FROM accounts WHERE " + called, plainWrite + " RETURNING " + called,
			"WITH f AS (" + plainCall + ") " + insert + "EXISTS (SELECT FROM f)",
			"WITH w AS (" + insert + called + " RETURNING id) SELECT * FROM w",
			"SELECT 1; " + insert + called + "; COMMIT",
		} {
			for _, before := range [][]string{
				nil, {"BEGIN"}, {"BEGIN", plainWrite}, {"BEGIN", "SELECT coordd_fence('other', 34)"},
			} {
				execute(b.T, conn, before...)
				_, err := conn.ExecContext(b.Context(), write)
				if !isLoneCall(err) || !strings.Contains(err.Error(), "the call alone") {
					b.Errorf("%q after %q: got %v", write, before, err)
				}
				execute(b.T, conn, "ROLLBACK")
			}
			execute(b.T, conn, "BEGIN", plainCall, write, "ROLLBACK", "DELETE FROM accounts WHERE id = 3",
				"BEGIN ISOLATION LEVEL REPEATABLE READ", write, "ROLLBACK",
				"DELETE FROM accounts WHERE id = 3")
		}
	})
}

func TestCorrectCallsAreNotRefused(t *testing.T) {
	eachApplication(t, func(owner, b *bench) {
		execute(b.T, owner.db, userRoutines[b.engine.dialect]...)
		call := b.statement("coordd_fence('accounts', 34)")
		other := b.statement("coordd_fence(') update ', 35)")
		const noRows = "UPDATE accounts SET balance = 0 WHERE id = 9"
		uses := [][]string{
			{"BEGIN", call, plainWrite, "COMMIT"},
			{"BEGIN", call, "COMMIT"},
			{"BEGIN", "SAVEPOINT s", call, call, other, "RELEASE SAVEPOINT s", "COMMIT"},
			{"BEGIN", noRows, "/* update x */ " + other, plainWrite, call, "COMMIT"},
			{"SELECT pay()"},
			{"BEGIN", "SELECT pay()", "COMMIT"},
			{"CALL payment()"},
		}
		if b.engine.dialect == sqlguard.PostgreSQL {
			uses = append(uses, [][]string{
				{call + "; " + plainWrite}, {call + "; SELECT * FROM accounts"}, {"SELECT look()"},
				{noRows + "; " + call + "; " + plainWrite}, {call + ", pay()"},
				{`SELECT coordd_fence(E'\\', 34) AS "it's"; NOTIFY "a"`}, {call + `, '\'; NOTIFY a`},
				{"SELECT insert_once()"}, {"SELECT wrapper()"},
				{"SELECT wrapper(), coordd_fence('other', 34)"},
				{"BEGIN; " + call + "; COMMIT"}, {"BEGIN", call + "; -- it's größer\nEND"},
				{"BEGIN", noRows, "WITH f AS (" + other + ") SELECT * FROM f", "COMMIT"},
				{call + strings.Repeat(" ", 40000) + "; " + plainWrite},
				{"SELECT coordd_fence($$it's$$, 34); " + plainWrite + " AND ($$'$$ <> '')"},
				{"BEGIN", "SET CONSTRAINTS ALL IMMEDIATE", call + "; " + other, plainWrite, "COMMIT"},
				{"BEGIN", call + "; SET CONSTRAINTS ALL IMMEDIATE", "COMMIT AND CHAIN", "COMMIT"},
				{"BEGIN", "SELECT strict_wrapper()", plainWrite, "COMMIT"},
			}...)
		} else {
			uses = append(uses, [][]string{
				{"SET autocommit = 0", call, plainWrite, "COMMIT", call, "SET autocommit = 1"},
				{"XA START 'x'", call, plainWrite, "XA END 'x'", "XA COMMIT 'x' ONE PHASE"},
			}...)
		}
		for _, use := range uses {
			b.migrate(use, func(string) {})
		}
	})
}

// A program that migrates at its start must not wait for the instance that it is to replace.
func TestMigrationDoesNotWaitForKeep(t *testing.T) {
	options := sqlguard.Options{Triggers: true} // Keep then writes the mark
	eachServer(t, []sqlguard.Dialect{sqlguard.PostgreSQL}, options, func(b *bench) {
		execute(b.T, b.db, b.marks.Migration()...)
		execute(b.T, b.db, "DROP TRIGGER coordd_commit ON coordd_fence") // as in release 0.13
		b.must(b.deposit(1, 33))
		held, err := b.marks.Keep(b.Context(), b.db, fence(b, "accounts", 33))
		b.must(err)
		defer func() { _ = held.Release() }()
		limited := b.reopen("&statement_timeout=20s&lock_timeout=1min")
		tx, err := limited.BeginTx(b.Context(), nil)
		b.must(err)
		defer func() { _ = tx.Rollback() }()
		execute(b.T, tx, b.marks.Migration()...)
		var timeout string
		b.must(tx.QueryRowContext(b.Context(), "SHOW lock_timeout").Scan(&timeout))
		if timeout != "1min" {
			b.Errorf("the migration left lock_timeout at %s", timeout)
		}
		b.must(errors.Join(tx.Commit(), held.Release()))
		execute(b.T, b.db, b.marks.Migration()...)
		if err := b.call(b.db, "accounts", 34); !isLoneCall(err) {
			b.Errorf("after the next migration: got %v", err)
		}
	})
}

// A batch of pgx is one transaction without BEGIN.
func TestLoneCallInEachProtocolOfPostgreSQL(t *testing.T) {
	eachServer(t, []sqlguard.Dialect{sqlguard.PostgreSQL}, sqlguard.Options{}, func(b *bench) {
		execute(b.T, b.db, b.marks.Migration()...)
		const call = "SELECT coordd_fence('accounts', $1)"
		for _, mode := range []string{
			"cache_statement", "cache_describe", "describe_exec", "exec", "simple_protocol",
		} {
			ctx := b.Context()
			conn, err := pgx.Connect(ctx, b.dsn(b.engine.address)+"&default_query_exec_mode="+mode)
			b.must(err)
			defer func() { _ = conn.Close(context.Background()) }()
			var first, last pgx.Batch
			first.Queue(call, 34)
			first.Queue(plainWrite)
			last.Queue(plainWrite)
			last.Queue(call, 34)
			b.must(errors.Join(conn.SendBatch(ctx, &first).Close(), conn.SendBatch(ctx, &last).Close()))
			var lone pgx.Batch
			lone.Queue(call, 34)
			lone.Queue(call, 34)
			if err := conn.SendBatch(ctx, &lone).Close(); !isLoneCall(err) {
				b.Errorf("%s, a batch of calls: got %v", mode, err)
			}
			if _, err := conn.Exec(ctx, call, 34); !isLoneCall(err) {
				b.Errorf("%s: got %v", mode, err)
			}
			b.must(pgx.BeginFunc(ctx, conn, func(tx pgx.Tx) error {
				_, err := tx.Exec(ctx, call, 34)
				return err
			}))
		}
	})
}
