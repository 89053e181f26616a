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

func TestLoneCallFailsInAutocommitMode(t *testing.T) {
	eachApplication(t, func(owner, b *bench) {
		forms := []string{
			plainCall, "\n\tselect\r\n COORDD_FENCE ( 'accounts' , '34' ) ;\n",
			"/* app='shop' */ " + plainCall + " AS token -- the guard",
			"-- name: Fence :one\n" + plainCall + " token LIMIT 1",
			"SELECT coordd_fence(cast(concat('it''s; (', 1) AS char(20)), 34)",
			"SELECT coordd_fence('作業', 34), coordd_fence('accounts', 34)",
			"SELECT coordd_fence('" + strings.Repeat("x", 512) + "', 34)",
			plainCall + strings.Repeat(" ", 4095-len(plainCall)-1) + "x",
			plainCall + " > 0", plainCall + "='34' AS ok", plainCall + " IS NOT NULL",
			"SELECT (coordd_fence('accounts', 34) <> 0) AS ok, (coordd_fence('other', 34))",
			"SELECT CAST(coordd_fence('accounts', 34) AS char) AS token",
		}
		if b.engine.dialect == sqlguard.PostgreSQL {
			forms = append(forms, `SELECT * FROM public."coordd_fence"('accounts', 34) AS "result"`,
				"SELECT coordd_fence(lock_name => ('a'::text), lock_token => ('34'::int8))::text",
				"SELECT 1 FROM coordd_fence('accounts', 34)", plainCall+" = '34'::int8",
				"SELECT 1 WHERE coordd_fence('accounts', 34) > 0")
		} else {
			forms = append(forms, "SELECT `coordd_fence`(_utf8mb4'accounts', 34) AS `t` FROM dual")
		}
		b.must(b.callAlone(b.db, "accounts", 33))
		for _, form := range forms {
			if err := b.db.QueryRowContext(b.Context(), form).Scan(columnsOf(form)...); !isLoneCall(err) {
				b.Errorf("%.80q: got %v", form, err)
			}
		}
		if err := b.call(b.db, "accounts", 34); !isLoneCall(err) {
			b.Errorf("with parameters: got %v", err)
		}
		b.wantStaleCode(b.call(b.db, "accounts", 32))
		if got := owner.mark("accounts"); got != 33 {
			b.Errorf("a refused call left the mark %d", got)
		}
		b.must(b.depositByCall("accounts", 33))
	})
}

// columnsOf returns a destination for each call in a query.
func columnsOf(query string) (columns []any) {
	for range strings.Count(strings.ToLower(query), "coordd_fence") {
		columns = append(columns, new(string))
	}
	return columns
}

func TestCorrectCallsAreNotRefused(t *testing.T) {
	eachApplication(t, func(owner, b *bench) {
		const twice = plainCall + ", coordd_fence('accounts', 34), coordd_fence('other', 34)"
		uses := [][]string{
			{"BEGIN", plainCall, plainWrite, "COMMIT"},
			{"BEGIN", plainCall, "COMMIT"},
			{"BEGIN", "SAVEPOINT s", twice, "RELEASE SAVEPOINT s", "COMMIT"},
			{plainWrite + " AND coordd_fence('accounts', 34) > 0"},
			{plainWrite + " AND (" + plainCall + ") > 0"},
			{"SELECT pay()"},
			{plainCall + ", pay()"},
			{"BEGIN", plainCall + " > 0", plainWrite, "COMMIT"},
			{plainCall + " > 0 AND pay() IS NULL"},
			{plainCall + " > length(concat(pay()))"},
			{plainCall + " > 0 FROM accounts"},
			{"SELECT " + strings.Repeat("coordd_fence('accounts', 34) > 10, ", 64) + "pay()"},
			{"SELECT pay() /* " + plainCall + " */"},
			{"SELECT balance FROM accounts WHERE coordd_fence('accounts', 34) > 0"},
			{"CALL payment()"},
		}
		if b.engine.dialect == sqlguard.PostgreSQL {
			execute(b.T, owner.db,
				"CREATE FUNCTION pay() RETURNS void LANGUAGE sql AS $$"+plainCall+"; "+plainWrite+"$$",
				"CREATE PROCEDURE payment() LANGUAGE plpgsql AS $$ BEGIN "+
					"PERFORM coordd_fence('accounts', 34); "+plainWrite+"; COMMIT; END $$")
			uses = append(uses, [][]string{
				{plainCall + "; " + plainWrite}, {"BEGIN; " + plainCall + "; COMMIT"},
				{plainCall + strings.Repeat(" ", 40000) + "; " + plainWrite},
				{"SELECT coordd_fence($$it's$$, 34); " + plainWrite + " AND ($$'$$ <> '')"},
				{"BEGIN", "SET CONSTRAINTS ALL IMMEDIATE", twice, plainWrite, "COMMIT"},
				{"BEGIN", plainCall, "SET CONSTRAINTS ALL IMMEDIATE", "COMMIT AND CHAIN", "COMMIT"},
			}...)
		} else {
			execute(b.T, owner.db, "CREATE FUNCTION pay() RETURNS int DETERMINISTIC BEGIN "+
				plainCall+" INTO @token; SET @token = coordd_fence('accounts', 34); "+
				plainWrite+"; RETURN 1; END",
				"CREATE PROCEDURE payment() BEGIN START TRANSACTION; "+
					plainCall+"; "+plainWrite+"; COMMIT; END")
			uses = append(uses, [][]string{
				{"SET autocommit = 0", plainCall, plainWrite, "COMMIT", plainCall, "SET autocommit = 1"},
				{"XA START 'x'", plainCall, plainWrite, "XA END 'x'", "XA COMMIT 'x' ONE PHASE"},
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
