package databases

import (
	"fmt"
	"strings"
	"testing"

	"github.com/coordd/coordd/client/guard/sqlguard"
	"github.com/coordd/coordd/test/guard/servers"
)

// as returns a bench for the same database that connects as another user.
func (b *bench) as(user string) *bench {
	b.Helper()
	other, driver := *b, "pgx"
	if b.engine.dialect == sqlguard.MySQL {
		driver = "mysql"
	}
	dsn := strings.NewReplacer("root@", user+"@", "guard@", user+"@").Replace(b.dsn(b.engine.address))
	other.db = open(b.T, driver, dsn)
	return &other
}

// newUser creates a user without privileges.
func (b *bench) newUser() string {
	b.Helper()
	name := fmt.Sprint("user", databases.Add(1))
	execute(b.T, b.db, "CREATE USER "+name)
	return name
}

// The migrating role owns a schema of its name, which "$user" in the search path selects.
func TestRuntimeRoleUsesOwnersMarks(t *testing.T) {
	eachServer(t, []sqlguard.Dialect{sqlguard.PostgreSQL}, sqlguard.Options{}, func(b *bench) {
		owner, web := b.newUser(), b.newUser()
		execute(b.T, b.db, "DROP TABLE coordd_fence, accounts", "CREATE SCHEMA AUTHORIZATION "+owner,
			"CREATE SCHEMA AUTHORIZATION "+web, "ALTER ROLE "+web+" SET search_path = "+web+", "+owner)
		migrating := b.as(owner)
		execute(b.T, migrating.db, append(b.marks.Migration(),
			"CREATE TABLE accounts AS SELECT 1 AS id, 0 AS balance",
			"GRANT USAGE ON SCHEMA "+owner+" TO "+web,
			"GRANT SELECT, INSERT, UPDATE ON coordd_fence, accounts TO "+web)...)
		migrating.requireAnyMark()
		running := b.as(web)
		running.db.SetMaxOpenConns(1)
		execute(b.T, running.db, "CREATE TABLE coordd_fence (name text)",
			"CREATE TEMPORARY TABLE coordd_fence (name text)")
		b.must(running.depositByCall("accounts", 34))
		b.wantStaleCode(migrating.depositByCall("accounts", 33))
		if !running.refusedByTrigger("UPDATE accounts SET balance = 99") {
			b.Error("a write without the call passed")
		}
	})
}

// MySQL drops the grants of a procedure with it, and a procedure stops working without its definer.
func TestUpgradeKeepsGrantsAndReplacesDefiner(t *testing.T) {
	eachServer(t, []sqlguard.Dialect{sqlguard.MySQL}, sqlguard.Options{}, func(b *bench) {
		former, web := b.newUser(), b.newUser()
		execute(b.T, b.db, "GRANT ALL ON *.* TO "+former)
		b.as(former).migrate(b.marks.Migration(), func(string) {})
		execute(b.T, b.db, "GRANT EXECUTE ON PROCEDURE coordd_fence TO "+web,
			"GRANT SELECT, UPDATE ON accounts TO "+web, "DROP USER "+former)
		if b.as(web).depositByCall("accounts", 34) == nil {
			b.Fatal("the call works without its definer")
		}
		b.migrate(b.replacement(), func(string) {})
		b.requireAnyMark()
		b.must(b.as(web).depositByCall("accounts", 34))
		b.wantStaleCode(b.as(web).depositByCall("accounts", 33))
	})
}

// The owner of a schema cannot read the grants on a routine, and so could not restore them.
func TestOwnersMigrationKeepsGrants(t *testing.T) {
	eachInstallation(t, func(b *bench, release string) {
		owner, web := b.newUser(), b.newUser()
		execute(b.T, b.db, "GRANT ALL ON * TO "+owner, "GRANT SELECT ON * TO "+web)
		b.as(owner).install(release)
		kind, call := "FUNCTION", plainCall // 0.5 refuses this account a prepared call
		if release == "current" {
			kind, call = "PROCEDURE", mySQLCall
		}
		execute(b.T, b.db, "GRANT EXECUTE ON "+kind+" coordd_fence TO "+web)
		running := b.as(web)
		b.as(owner).migrate(b.marks.Migration(), func(string) {
			running.migrate([]string{"BEGIN", call, "COMMIT"}, func(string) {})
		})
	})
}

// The owner of a schema cannot read the text of a procedure that an administrator has installed.
func TestOwnerAddsTriggersToAnotherAccountsFunction(t *testing.T) {
	eachServer(t, []sqlguard.Dialect{sqlguard.MySQL}, sqlguard.Options{}, func(b *bench) {
		owner := b.newUser()
		execute(b.T, b.db, "GRANT ALL ON * TO "+owner, "SET GLOBAL log_bin_trust_function_creators = 1")
		defer execute(b.T, b.db, "SET GLOBAL log_bin_trust_function_creators = 0")
		if !b.engine.mariaDB() {
			execute(b.T, b.db, "GRANT SELECT ON performance_schema.* TO "+owner)
		}
		execute(b.T, b.db, b.marks.Migration()...)
		b.as(owner).requireAnyMark()
		b.must(b.as(owner).depositByCall("accounts", 34))
	})
}

// Managed servers rarely let an application's account read the Performance Schema.
func TestFunctionNeedsNoGlobalPrivileges(t *testing.T) {
	eachServer(t, []sqlguard.Dialect{sqlguard.MySQL}, sqlguard.Options{}, func(b *bench) {
		user := b.newUser()
		execute(b.T, b.db, "GRANT ALL ON * TO "+user, "SET GLOBAL log_bin_trust_function_creators = 1")
		defer execute(b.T, b.db, "SET GLOBAL log_bin_trust_function_creators = 0")
		b.as(user).wantGuardWithoutPerformanceSchema()
		if !b.engine.mariaDB() {
			execute(b.T, b.db, "GRANT SELECT ON performance_schema.events_transactions_current TO "+user)
		}
		b.as(user).wantOnlyOwnTransaction(true)
	})
}

func TestFunctionNeedsNoPerformanceSchema(t *testing.T) {
	eachServer(t, []sqlguard.Dialect{sqlguard.MySQL}, sqlguard.Options{}, func(b *bench) {
		if b.engine.mariaDB() {
			return // it is off by default
		}
		e := b.startAnother(servers.StartMySQL, "--performance-schema=OFF", servers.ReadCommitted)
		onEngine(b.T, e, sqlguard.Options{}, (*bench).wantGuardWithoutPerformanceSchema)
	})
}

// The triggers still refuse a connection that made no call, or whose call was not the last.
func (b *bench) wantGuardWithoutPerformanceSchema() {
	b.Helper()
	b.migrate(b.marks.Migration(), func(string) {})
	b.must(b.depositByCall("accounts", 34))
	b.wantStaleCode(b.depositByCall("accounts", 33))
	execute(b.T, b.beginAt(levels{repeatableRead, repeatableRead}), mySQLCall, mySQLCall, "COMMIT")
	b.requireAnyMark()
	conn, err := b.db.Conn(b.Context())
	b.must(err)
	defer func() { _ = conn.Close() }()
	for range 2 {
		b.must(b.depositByCall("accounts", 34))
		_, err = conn.ExecContext(b.Context(), "UPDATE accounts SET balance = 99")
		if !sqlguard.IsTriggerRefusal(err) {
			b.Errorf("a write without the last call: got %v", err)
		}
		b.must(b.callAlone(conn, "accounts", 34))
	}
}
