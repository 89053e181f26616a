package databases

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/coordd/coordd/client/guard/sqlguard"
)

// eachMySQL runs a test on MySQL and on MariaDB, where any account may create functions.
func eachMySQL(t *testing.T, test func(b *bench, server sqlguard.Server)) {
	eachServer(t, []sqlguard.Dialect{sqlguard.MySQL}, sqlguard.Options{}, func(b *bench) {
		execute(b.T, b.db, "SET GLOBAL log_bin_trust_function_creators = 1")
		defer execute(b.T, b.db, "SET GLOBAL log_bin_trust_function_creators = 0")
		server := sqlguard.ServerMySQL
		if b.engine.mariaDB() {
			server = sqlguard.ServerMariaDB
		}
		test(b, server)
	})
}

// withoutServerCheck simulates an older MariaDB, by renaming the variable to an unknown one.
func withoutServerCheck(statements []string) (renamed []string) {
	rename := strings.NewReplacer("innodb_snapshot", "unknown", "INNODB_SNAPSHOT", "UNKNOWN")
	for _, statement := range statements {
		renamed = append(renamed, rename.Replace(statement))
	}
	return renamed
}

func TestKeptProcedureIsChecked(t *testing.T) {
	eachMySQL(t, func(b *bench, server sqlguard.Server) {
		if b.engine.mariaDB() {
			return // it replaces the procedure
		}
		first, second := b.newUser(), b.newUser()
		execute(b.T, b.db, "GRANT ALL ON * TO "+first+", "+second)
		migrate := func(user string, timeout time.Duration) error {
			options := sqlguard.Options{Server: server, CallIdleTimeout: timeout}
			tool := b.as(user)
			defer tool.db.SetMaxIdleConns(0) // closes the connection
			return tool.try(b.migration(options))
		}
		const longest = 24 * 24 * time.Hour
		for _, user := range []string{first, second} {
			b.must(errors.Join(migrate(user, longest), migrate(user, 0)))
			for _, timeout := range []time.Duration{longest / 10, longest - time.Second, -1} {
				if migrate(user, timeout) == nil {
					b.Errorf("the timeout %v was ignored", timeout)
				}
			}
		}
		for _, change := range []string{"DROP USER ", "CREATE USER "} {
			execute(b.T, b.db, change+first)
			if migrate(second, 0) == nil {
				b.Errorf("the procedure was accepted after %s", change)
			}
		}
	})
}

func TestConcurrentCheckedMigrationsKeepSessions(t *testing.T) {
	eachMySQL(t, func(b *bench, server sqlguard.Server) {
		user := b.newUser() // gets ALTER ROUTINE only on the routines that it creates
		execute(b.T, b.db,
			"GRANT CREATE, CREATE ROUTINE, EXECUTE, SELECT, INSERT, UPDATE ON * TO "+user)
		statements := b.migration(sqlguard.Options{Server: server, CallIdleTimeout: time.Hour})
		settings := "SELECT concat(@@wait_timeout, @@sql_mode, " +
			"/*M! @@idle_write_transaction_timeout, @@tx_isolation */ /*!80016 @@transaction_isolation */)"
		b.must(b.as(user).try(statements))
		results := make(chan error, 4)
		for range cap(results) {
			own := b.as(user)
			go func() {
				var before, after string
				err := own.db.QueryRowContext(b.Context(), settings).Scan(&before)
				for range 10 {
					err = errors.Join(err, own.try(statements))
				}
				err = errors.Join(err, own.db.QueryRowContext(b.Context(), settings).Scan(&after))
				if err == nil && before != after {
					err = fmt.Errorf("the session's settings changed from %s to %s", before, after)
				}
				results <- err
			}()
		}
		b.must(errors.Join(<-results, <-results, <-results, <-results))
		b.wantNoLeftovers()
	})
}

var otherServer = map[sqlguard.Server]sqlguard.Server{
	sqlguard.ServerMySQL: sqlguard.ServerMariaDB, sqlguard.ServerMariaDB: sqlguard.ServerMySQL,
}

func TestMigrationForOtherServerInstallsGuard(t *testing.T) {
	eachMySQL(t, func(b *bench, server sqlguard.Server) {
		for i, mode := range []string{"ANSI", "TRADITIONAL", "NO_BACKSLASH_ESCAPES"} {
			marks, err := sqlguard.New(sqlguard.MySQL, sqlguard.Options{
				Server: otherServer[server], ReplaceFunction: i == 1,
			})
			b.must(err)
			triggers, err := marks.RequireAnyMark("accounts")
			b.must(err)
			execute(b.T, b.db, "SET sql_mode = '"+mode+"'")
			b.must(b.try(append(marks.Migration(), triggers...)))
			b.must(b.depositByCall("accounts", 34))
			b.wantStaleCode(b.depositByCall("accounts", 33))
			if !b.refusedByTrigger("UPDATE accounts SET balance = 99") {
				b.Errorf("%s: a write without the call passed", mode)
			}
		}
	})
}

func TestMigrationWithoutAutomaticPrivileges(t *testing.T) {
	eachMySQL(t, func(b *bench, server sqlguard.Server) {
		execute(b.T, b.db, "SET GLOBAL automatic_sp_privileges = 0")
		defer execute(b.T, b.db, "SET GLOBAL automatic_sp_privileges = 1")
		for _, more := range []string{"", ", EXECUTE", ", ALTER ROUTINE"} {
			owner, reader := b.newUser(), b.newUser()
			both := owner + ", " + reader
			execute(b.T, b.db, "DROP PROCEDURE IF EXISTS coordd_fence",
				"GRANT CREATE, CREATE ROUTINE, SELECT"+more+" ON * TO "+both,
				"GRANT INSERT, UPDATE ON * TO "+owner)
			b.must(b.as("root").try(b.marks.Migration()))
			execute(b.T, b.db, "GRANT EXECUTE, ALTER ROUTINE ON PROCEDURE coordd_fence TO "+both)
			choices := []sqlguard.Options{{}, {CallIdleTimeout: time.Hour}, {Server: server}}
			for _, options := range choices {
				b.must(b.as(owner).try(b.migration(options)))
				// A procedure that this account defines could not write.
				err := b.as(reader).try(b.migration(options))
				if (err != nil) != (options.Server == sqlguard.ServerMariaDB) {
					b.Errorf("an account without INSERT%s, %+v: got %v", more, options, err)
				}
				b.must(b.depositByCall("accounts", 34))
				b.wantNoLeftovers()
			}
		}
	})
}

func TestStrippedMigrationForOtherServerChangesNothing(t *testing.T) {
	eachMySQL(t, func(b *bench, server sqlguard.Server) {
		statements := withoutComments(b.migration(sqlguard.Options{Server: otherServer[server]}))
		err := b.try(statements[:1])
		if err == nil || !strings.Contains(err.Error(), "guard-sql "+string(server)) {
			b.Errorf("got %v, want the command for this server", err)
		}
	})
}

func TestGoMigrationWithoutCommentsNeedsServerOnMariaDB(t *testing.T) {
	eachMySQL(t, func(b *bench, server sqlguard.Server) {
		err := b.try(withoutComments(b.marks.Migration()))
		if b.engine.mariaDB() {
			if err == nil || !strings.Contains(err.Error(), "ServerMariaDB") {
				b.Fatalf("got %v, want the option for this server", err)
			}
			err = b.try(withoutComments(b.migration(sqlguard.Options{Server: server})))
		}
		b.must(err)
		b.must(b.depositByCall("accounts", 34))
		b.wantStaleCode(b.depositByCall("accounts", 33))
	})
}

// In MySQL, only the administrator can read the Performance Schema.
func TestFunctionAndTriggersOfDifferentAccounts(t *testing.T) {
	eachMySQL(t, func(b *bench, _ sqlguard.Server) {
		owner := b.newUser()
		execute(b.T, b.db, "GRANT ALL ON * TO "+owner)
		for _, users := range [][2]string{{"root", owner}, {owner, "root"}} {
			execute(b.T, b.db, "DROP PROCEDURE IF EXISTS coordd_fence")
			b.must(b.as(users[0]).try(b.marks.Migration()))
			b.as(users[1]).requireAnyMark()
			former := b.as(owner)
			b.must(former.depositByCall("accounts", 34))
			b.must(b.depositByCall("accounts", 34))
			if !former.refusedByTrigger("UPDATE accounts SET balance = 99") {
				b.Error("a write passed after the call of another connection")
			}
		}
	})
}

func TestReplacementKeepsGrantsInOtherSchema(t *testing.T) {
	eachMySQL(t, func(b *bench, server sqlguard.Server) {
		schema, web, owner := fmt.Sprint("locks", databases.Add(1)), b.newUser(), b.newUser()
		options := sqlguard.Options{Server: server, Table: schema + ".marks"}
		execute(b.T, b.db, "CREATE SCHEMA "+schema, "GRANT SELECT ON *.* TO "+web+", "+owner,
			"GRANT ALL ON "+schema+".* TO "+owner)
		b.must(b.as(owner).try(b.migration(options)))
		execute(b.T, b.db, "GRANT EXECUTE ON PROCEDURE "+options.Table+" TO "+web)
		options.ReplaceFunction = true
		for _, user := range []string{owner, "root"} { // the owner can read the grant, but not give it
			err := b.as(user).try(b.migration(options))
			if (err == nil) != (user == "root" || b.engine.mariaDB()) {
				b.Errorf("%s: got %v", user, err)
			}
			call := "CALL " + options.Table + "('accounts', 34)"
			b.as(web).migrate([]string{"BEGIN", call, "COMMIT"}, func(string) {})
		}
	})
}
