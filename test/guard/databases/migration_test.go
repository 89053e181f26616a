package databases

import (
	"database/sql"
	"errors"
	"fmt"
	"net"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/coordd/coordd/client/guard/sqlguard"
	"github.com/coordd/coordd/internal/testkit/localcluster"
	"github.com/coordd/coordd/test/guard/servers"
)

// runScript runs a script with the database's command-line client, or SQLite's driver.
func (b *bench) runScript(script string) string {
	b.Helper()
	output, err := b.tryScript(script)
	if err != nil {
		b.Fatalf("%v\n%s", err, output)
	}
	return output
}

// tryScript is runScript for a script that may fail.
func (b *bench) tryScript(script string) (string, error) {
	b.Helper()
	if b.engine.dialect == sqlguard.SQLite {
		return "", b.try([]string{script})
	}
	words := []string{"psql", "-v", "ON_ERROR_STOP=1", b.dsn(b.engine.address)}
	if b.engine.dialect == sqlguard.MySQL {
		var name string
		b.must(b.db.QueryRowContext(b.Context(), "SELECT DATABASE()").Scan(&name))
		host, port, err := net.SplitHostPort(b.engine.address)
		b.must(err)
		words = []string{"mariadb", "--no-defaults", "-h", host, "-P", port, "-u", "root", name}
	}
	if _, err := exec.LookPath(words[0]); err != nil {
		b.Skip(err)
	}
	client := exec.CommandContext(b.Context(), words[0], words[1:]...)
	client.Stdin = strings.NewReader(script)
	output, err := client.CombinedOutput()
	return string(output), err
}

func TestPrintedMigrationRuns(t *testing.T) {
	coordd, err := localcluster.Build(t.Context(), t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	eachEngine(t, sqlguard.Options{Triggers: true}, func(b *bench) {
		if b.engine.isolation > sql.LevelReadCommitted {
			return // independent of the isolation level
		}
		database, _, _ := strings.Cut(strings.ToLower(b.engine.name), "/")
		script, err := exec.CommandContext(b.Context(), coordd, "guard-sql", database,
			"--require-mark", "accounts=accounts").Output()
		b.must(err)
		execute(b.T, b.db, "DROP TABLE coordd_fence")
		b.runScript(string(script))
		b.must(b.deposit(1, 34))
		b.runScript(string(script))
		b.wantStaleCode(b.depositByCall("accounts", 33))
		if b.engine.dialect != sqlguard.SQLite {
			b.must(b.depositByCall("accounts", 34))
		}
		if !b.refusedByTrigger("UPDATE accounts SET balance = 99") {
			b.Error("a write without the call passed")
		}
	})
	eachInstallation(t, func(b *bench, release string) {
		b.install(release)
		printed := func(flags ...string) string { return b.printedMySQL(coordd, flags...) }
		output, err := b.tryScript(printed("--idle-timeout=9s"))
		advice := advisedFlags.FindStringSubmatch(output)
		keeps := release == "current" && !b.engine.mariaDB()
		if (err != nil) != keeps || keeps != (advice != nil) {
			b.Fatalf("got %v:\n%s", err, output)
		}
		if keeps {
			output = b.runScript(printed(strings.Fields(advice[1])...))
		}
		if strings.Contains(output, "DROP FUNCTION coordd_fence") != (release != "current") {
			b.Errorf("wrong warnings about the function:\n%s", output)
		}
		execute(b.T, b.db, "DROP FUNCTION IF EXISTS coordd_fence")
		b.requireMark("accounts")
		if output = b.runScript(printed("--idle-timeout=9s")); output != "" {
			b.Errorf("the upgraded guard has warnings:\n%s", output)
		}
		b.must(b.depositByCall("accounts", 34))
	})
	eachServer(t, []sqlguard.Dialect{sqlguard.MySQL}, sqlguard.Options{}, func(b *bench) {
		b.installRelease("0.5")
		execute(b.T, b.db, "DROP FUNCTION coordd_fence")
		output := b.runScript(b.printedMySQL(coordd))
		if strings.Contains(output, "--require-mark") != (b.depositByCall("accounts", 34) != nil) {
			b.Errorf("wrong warnings after a dump without routines:\n%s", output)
		}
	})
}

// printedMySQL returns the script of coordd guard-sql for MySQL.
func (b *bench) printedMySQL(coordd string, flags ...string) string {
	b.Helper()
	words := append([]string{"guard-sql", "mysql"}, flags...)
	script, err := exec.CommandContext(b.Context(), coordd, words...).Output()
	b.must(err)
	return string(script)
}

func TestAdviceOfMySQLWorks(t *testing.T) {
	eachMySQL(t, func(b *bench, _ sqlguard.Server) {
		if b.engine.mariaDB() {
			return // it replaces the procedure, and needs no Performance Schema
		}
		coordd, err := localcluster.Build(t.Context(), t.TempDir())
		b.must(err)
		b.installRelease("0.15")
		if output := b.runScript(b.printedMySQL(coordd)); !strings.Contains(output, "release 0.15") {
			b.Errorf("no warning about the kept procedure:\n%s", output)
		}
		output := b.runScript(b.printedMySQL(coordd, "--replace", "--idle-timeout=9s"))
		if output != "" {
			b.Errorf("the replaced procedure has warnings:\n%s", output)
		}

		e := b.startAnother(servers.StartMySQL, "--performance-schema=OFF")
		onEngine(b.T, e, sqlguard.Options{}, func(b *bench) {
			output := b.runScript(b.printedMySQL(coordd, "--idle-timeout=1m"))
			if !strings.Contains(output, "Schema is off") || strings.Contains(output, "account") {
				b.Errorf("wrong warnings:\n%s", output)
			}
			tx := b.beginAt(levels{repeatableRead, readCommitted})
			execute(b.T, tx, plainWrite)
			if err := b.call(tx, "nested", 35); !refusesLevel(err) ||
				!strings.Contains(err.Error(), "session to READ COMMITTED") {
				b.Errorf("a late call: got %v", err)
			}
			execute(b.T, tx, "ROLLBACK", "SET SESSION TRANSACTION ISOLATION LEVEL "+readCommitted,
				"BEGIN", plainWrite, mySQLCall, "COMMIT")
		})
	})
}

var advisedFlags = regexp.MustCompile(`ERROR 1231 .*run: coordd guard-sql mysql (.*) \(in Go`)

func TestFunctionTakesTheTableName(t *testing.T) {
	eachEngine(t, sqlguard.Options{}, func(b *bench) {
		schema, call := "main", "INSERT INTO main.marks_call (name, token) VALUES ('accounts', 34)"
		if b.engine.dialect != sqlguard.SQLite {
			schema = fmt.Sprint("locks", databases.Add(1))
			execute(b.T, b.db, "CREATE SCHEMA "+schema)
			call = b.statement(schema + ".marks('accounts', 34)")
		}
		marks, err := sqlguard.New(b.engine.dialect, sqlguard.Options{Table: schema + ".marks"})
		b.must(err)
		execute(b.T, b.db, marks.Migration()...)
		if err := b.try([]string{call}); isLoneCall(err) == (b.engine.dialect == sqlguard.SQLite) {
			b.Errorf("the call in autocommit mode: got %v", err)
		}
		b.migrate([]string{"BEGIN", call, "COMMIT"}, func(string) {})
		b.wantStale(marks.Enter(b.Context(), b.db, fence(b, "accounts", 33)), 34)
	})
}

// tryTriggers is try, but repeats the statements after a deadlock in MySQL and MariaDB, as the
// manual says. A statement for a trigger first blocks the table's writers and then waits for its
// readers, so it deadlocks with a transaction that reads and then writes. Either may be the victim.
func (b *bench) tryTriggers(statements []string) error {
	for {
		err := b.try(statements)
		if !isConflict(err) || b.engine.dialect != sqlguard.MySQL {
			return err
		}
	}
}

func TestConcurrentMigrations(t *testing.T) {
	eachServer(t, overANetwork, sqlguard.Options{CallIdleTimeout: time.Minute}, func(b *bench) {
		execute(b.T, b.db, "DROP TABLE coordd_fence")
		triggers, err := b.marks.RequireAnyMark("accounts")
		b.must(err)
		b.db.SetMaxIdleConns(4)
		for round := range 5 {
			results := make(chan error, 3)
			for range cap(results) {
				go func() { results <- errors.Join(b.try(b.marks.Migration()), b.tryTriggers(triggers)) }()
			}
			for round > 0 && len(results) < cap(results) {
				if err := b.depositByCall("accounts", 34); err != nil && !isConflict(err) {
					b.Errorf("a holder got %v", err)
					break
				}
			}
			b.must(errors.Join(<-results, <-results, <-results))
			b.must(b.depositByCall("accounts", 34))
			b.wantStaleCode(b.depositByCall("accounts", 33))
			if !b.refusedByTrigger("UPDATE accounts SET balance = 99") {
				b.Error("a write without the call passed")
			}
		}
	})
}

func TestAnyMarkWorksOnEveryInstallation(t *testing.T) {
	eachInstallation(t, func(b *bench, release string) {
		b.install(release)
		execute(b.T, b.db, b.marks.Migration()...)
		b.requireAnyMark()
		b.must(b.depositByCall("accounts", 34))
		if !b.refusedByTrigger("UPDATE accounts SET balance = 99") {
			b.Error("a write without the call passed")
		}
	})
}
