package databases

import (
	"strings"
	"testing"

	"github.com/coordd/coordd/client/guard/sqlguard"
)

// routine is a correct use of the call in PostgreSQL, in which FENCE stands for the call.
type routine struct {
	create string
	use    string         // one message in autocommit mode, with ? for the size of the data
	paid   map[string]int // for each size, the rows that it must leave in payments
}

var (
	perRow   = map[string]int{"0": 0, "1": 1, "99": 99, "100": 100, "101": 101, "200": 200}
	ifAny    = map[string]int{"0": 0, "1": 1, "100": 1}
	noneEver = map[string]int{"0": 0, "1": 0, "100": 0}
)

// function returns a routine with a PL/pgSQL function of n, which makes the call first.
func function(declare, body string, paid map[string]int) routine {
	return routine{
		create: "CREATE FUNCTION f(n int) RETURNS void LANGUAGE plpgsql AS $$ DECLARE " + declare +
			" BEGIN PERFORM FENCE; " + body + " END $$",
		use: "SELECT f(?)", paid: paid,
	}
}

// storedProcedure is like function, for a body that may end its transaction.
func storedProcedure(body string, paid map[string]int) routine {
	return routine{
		create: "CREATE PROCEDURE p(n int) LANGUAGE plpgsql AS $$ DECLARE r record; " +
			"BEGIN PERFORM FENCE; " + body + " END $$",
		use: "CALL p(?)", paid: paid,
	}
}

const (
	payOne  = "INSERT INTO payments VALUES (1);"
	payEach = "FOR i IN 1..n LOOP INSERT INTO payments VALUES (i); END LOOP;"

	// batch has no call of its own.
	batch = "CREATE FUNCTION batch(n int) RETURNS void LANGUAGE plpgsql AS $$ BEGIN " + payEach +
		" END $$;"
)

// routines has the constructs of PostgreSQL's chapter on PL/pgSQL. The table staff has 200 rows.
var routines = map[string]routine{
	"commit every 100 rows": storedProcedure("FOR i IN 1..n LOOP INSERT INTO payments VALUES (i); "+
		"IF i % 100 = 0 THEN COMMIT; PERFORM FENCE; END IF; END LOOP;", perRow),
	"commit in a cursor loop": storedProcedure("FOR r IN SELECT id FROM staff WHERE id <= n LOOP "+
		"INSERT INTO payments VALUES (r.id); COMMIT; PERFORM FENCE; END LOOP;", perRow),
	"commit and chain": storedProcedure(payEach+" COMMIT AND CHAIN; PERFORM FENCE;", perRow),
	"roll back odd rows": storedProcedure("FOR i IN 1..n LOOP INSERT INTO payments VALUES (i); "+
		"IF i % 2 = 0 THEN COMMIT; ELSE ROLLBACK; END IF; PERFORM FENCE; END LOOP;",
		map[string]int{"0": 0, "1": 0, "2": 1, "101": 50}),
	"dry run": storedProcedure(payEach+" ROLLBACK; PERFORM FENCE;", noneEver),

	"integer loop": function("", payEach, perRow),
	"array loop": function("i int;", "FOREACH i IN ARRAY ARRAY(SELECT generate_series(1, n)) LOOP "+
		"INSERT INTO payments VALUES (i); END LOOP;", perRow),
	"while loop":   function("", "WHILE n > 0 LOOP "+payOne+" n := n - 1; END LOOP;", perRow),
	"early return": function("", "IF n = 0 THEN RETURN; END IF; "+payOne, ifAny),
	"case":         function("", "CASE n WHEN 0 THEN NULL; ELSE "+payOne+" END CASE;", ifAny),
	"into strict": function("i int;", "BEGIN SELECT id INTO STRICT i FROM staff WHERE id <= n; "+
		"EXCEPTION WHEN no_data_found OR too_many_rows THEN RETURN; END; "+payOne,
		map[string]int{"0": 0, "1": 1, "2": 0}),
	"not found": function("", "PERFORM FROM staff WHERE id = n FOR UPDATE SKIP LOCKED; "+
		"IF FOUND THEN "+payOne+" END IF;", map[string]int{"0": 0, "200": 1, "201": 0}),
	"caught unique violation": function("", "BEGIN INSERT INTO staff VALUES (n); "+payOne+
		" EXCEPTION WHEN unique_violation THEN END;", map[string]int{"0": 1, "200": 0, "201": 1}),
	"caught division by zero": function("", "BEGIN n := 1 / n; "+payOne+
		" EXCEPTION WHEN division_by_zero THEN END;", ifAny),
	"cursor": function("c refcursor; i int;", "IF n > 0 THEN OPEN c FOR SELECT id FROM staff "+
		"LIMIT n; LOOP FETCH c INTO i; EXIT WHEN NOT FOUND; "+payOne+" END LOOP; END IF;", perRow),
	"dynamic SQL": function("", "FOR i IN 1..n LOOP EXECUTE format('INSERT INTO %I VALUES ($1)', "+
		"'payments') USING i; END LOOP;", perRow),
	"table if not exists": function("", "CREATE TABLE IF NOT EXISTS events (id int);", noneEver),
	"schema and grant": function("", "EXECUTE format('CREATE SCHEMA %1$I; "+
		"GRANT USAGE ON SCHEMA %1$I TO PUBLIC', 'tenant' || n);", noneEver),
	"notify": function("", "PERFORM pg_notify('paid', n::text);", noneEver),
	"large object": function("", "IF n > 0 THEN PERFORM lo_from_bytea(0, 'slip'); END IF;",
		noneEver),

	"set of rows": {
		"CREATE FUNCTION f(n int) RETURNS SETOF int LANGUAGE plpgsql AS $$ BEGIN PERFORM FENCE; " +
			"IF n > 0 THEN RETURN QUERY INSERT INTO payments SELECT generate_series(1, n) " +
			"RETURNING id; END IF; END $$",
		"SELECT * FROM f(?)", perRow,
	},
	"security definer": {
		"CREATE FUNCTION f(n int) RETURNS void LANGUAGE plpgsql SECURITY DEFINER " +
			"SET search_path = public, pg_temp AS $$ BEGIN PERFORM FENCE; " + payEach + " END $$",
		"SELECT f(?)", perRow,
	},
	"language sql": {
		batch + "CREATE FUNCTION f(n int) RETURNS void LANGUAGE sql AS $$ SELECT FENCE; " +
			"SELECT batch(n) $$",
		"SELECT f(?)", perRow,
	},
	"call in a helper": {
		batch + "CREATE FUNCTION enter() RETURNS bigint LANGUAGE sql AS $$ SELECT FENCE $$; " +
			"CREATE PROCEDURE p(n int) LANGUAGE plpgsql AS $$ BEGIN PERFORM enter(); " +
			"PERFORM batch(n); END $$",
		"CALL p(?)", perRow,
	},
	"trigger on a view": {
		"CREATE VIEW requests AS SELECT 0 AS n; CREATE FUNCTION t() RETURNS trigger " +
			"LANGUAGE plpgsql AS $$ DECLARE n int := NEW.n; BEGIN PERFORM FENCE; " + payEach +
			" RETURN NEW; END $$; CREATE TRIGGER t INSTEAD OF INSERT ON requests " +
			"FOR EACH ROW EXECUTE FUNCTION t()",
		"INSERT INTO requests VALUES (?)", perRow,
	},
	"do": {"", "DO $$ DECLARE n int := ?; BEGIN PERFORM FENCE; " + payEach + " END $$", perRow},

	"one message with a routine":      {batch, "SELECT FENCE; SELECT batch(?);", perRow},
	"one message with a notification": {"", "SELECT FENCE; NOTIFY paid, '?'", noneEver},
	"one message with a schema":       {"", "SELECT FENCE; CREATE SCHEMA tenant?", noneEver},
}

func TestRoutinesPassWithAnyData(t *testing.T) {
	eachServer(t, postgreSQL, sqlguard.Options{}, func(b *bench) {
		execute(b.T, b.db, b.marks.Migration()...)
		b.runRoutines()
	})
}

// runRoutines also checks that each routine is refused with a stale token.
func (b *bench) runRoutines() {
	fill := strings.NewReplacer("FENCE", "coordd_fence('payroll', 34)").Replace
	execute(b.T, b.db, "CREATE TABLE payments (id int)", "CREATE TABLE staff (id int PRIMARY KEY)")
	for name, r := range routines {
		b.Run(name, func(t *testing.T) {
			execute(t, b.db, "DROP ROUTINE IF EXISTS f, p, batch", "DELETE FROM coordd_fence",
				"DELETE FROM staff", "INSERT INTO staff SELECT generate_series(1, 200)",
				"DROP SCHEMA IF EXISTS tenant0, tenant1, tenant100", fill(r.create))
			run := func(size string) (paid int, err error) {
				execute(t, b.db, "DELETE FROM payments")
				_, err = b.db.ExecContext(t.Context(), strings.ReplaceAll(fill(r.use), "?", size))
				row := b.db.QueryRowContext(t.Context(), "SELECT count(*) FROM payments")
				if err := row.Scan(&paid); err != nil {
					t.Fatal(err)
				}
				return paid, err
			}
			for size, want := range r.paid {
				if paid, err := run(size); err != nil || paid != want {
					t.Errorf("size %s: got %d payments and %v, want %d", size, paid, err, want)
				}
			}
			execute(t, b.db, "BEGIN; SELECT coordd_fence('payroll', 35); COMMIT")
			if paid, err := run("1"); !hasStaleCode(err) || paid != 0 {
				t.Errorf("with a stale token: got %d payments and %v", paid, err)
			}
		})
	}
}

// The view pg_locks copies the locks of all sessions, so reading it is slow on a busy server.
func TestOnlyALastDirectCallReadsTheLocks(t *testing.T) {
	eachApplication(t, func(owner, b *bench) {
		if b.engine.dialect != sqlguard.PostgreSQL {
			return
		}
		execute(b.T, owner.db, userRoutines[sqlguard.PostgreSQL]...)
		execute(b.T, owner.db, "REVOKE SELECT ON pg_locks FROM PUBLIC")
		b.must(b.try([]string{
			"SELECT pay()", "SELECT look()", "SELECT wrapper()", plainCall + "; " + plainWrite,
		}))
		if err := b.try([]string{plainCall}); err == nil || isLoneCall(err) {
			b.Errorf("a lone call: got %v, want an error for the privilege", err)
		}
	})
}
