package databases

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/coordd/coordd/client/guard/sqlguard"
	"github.com/coordd/coordd/internal/testkit/localcluster"
	"github.com/coordd/coordd/internal/testkit/process"
	"github.com/coordd/coordd/internal/testkit/testsize"
	"github.com/coordd/coordd/test/guard/servers"
)

// migrationRow is one migration of a database that the owner of its schema has set up.
type migrationRow struct {
	mariaDB bool
	log     string // the binary log: off, or on with trusted or untrusted function creators
	release string // what is installed, with default options and triggers
	account string // a key of migratingAccounts
	options string // a key of migrationOptions
	form    string // the source of the statements; see migrationRow.statements
}

// migratingAccounts has the statements that prepare each kind of account.
var migratingAccounts = map[string][]string{
	"owner":      nil,
	"admin":      {"GRANT ALL ON *.* TO {new}"},
	"other":      {"GRANT ALL ON * TO {new}"},
	"no-execute": {"GRANT ALL ON * TO {new}", "REVOKE EXECUTE ON * FROM {new}"},
	"no-update":  {"GRANT ALL ON * TO {new}", "REVOKE UPDATE ON * FROM {new}"},
	"dropped":    {"GRANT ALL ON * TO {new}", "DROP USER {owner}"},
	"revoked":    {"GRANT ALL ON * TO {new}", "REVOKE ALL ON * FROM {owner}"},
}

var migrationOptions = map[string]sqlguard.Options{
	"default":   {},
	"timeout":   {CallIdleTimeout: 500 * time.Second},
	"unlimited": {CallIdleTimeout: -1},
	"replace":   {CallIdleTimeout: time.Hour, ReplaceFunction: true},
}

// guardState is what an application observes. The zero value means that its calls fail.
type guardState struct {
	works   bool
	timeout time.Duration
}

// Every migration installs what was asked, or leaves the procedure as it was, and none changes the
// function of an earlier release. The test runs every 17th row of the table, or all with
// COORDD_TEST_FULL=1.
func TestMigrationTable(t *testing.T) {
	coordd, err := localcluster.Build(t.Context(), t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	count, printer := 0, &migrationPrinter{coordd, map[string][]string{}}
	eachServer(t, []sqlguard.Dialect{sqlguard.MySQL}, sqlguard.Options{}, func(b *bench) {
		logged, unlogged := b.engine, b.engine
		if b.engine.mariaDB() {
			logged = b.startAnother(servers.StartMariaDB, "--log-bin=log", "--binlog-format=ROW")
		} else {
			unlogged = b.startAnother(servers.StartMySQL, "--skip-log-bin", servers.ReadCommitted)
		}
		defer execute(b.T, b.db, "SET GLOBAL log_bin_trust_function_creators = 0")
		for _, row := range migrationRows(b.engine.mariaDB()) {
			count++
			if count%17 != 0 && !testsize.Full() {
				continue
			}
			e := logged
			if row.log == "off" {
				e = unlogged
			}
			e.name = strings.Join([]string{row.log, row.release, row.account, row.options, row.form}, ",")
			onEngine(b.T, e, sqlguard.Options{}, func(b *bench) { row.run(b, printer) })
		}
	})
}

// startAnother starts a server of the bench's kind with further flags.
func (b *bench) startAnother(
	start func(context.Context, *process.Group, string, ...string) (*servers.Server, error),
	flags ...string,
) engine {
	b.Helper()
	folder, err := os.MkdirTemp("", "coordd-guard-") // the path of TempDir is too long for a socket
	b.must(err)
	group := process.NewGroup(folder)
	b.Cleanup(func() {
		group.Close(5 * time.Second)
		os.RemoveAll(folder)
	})
	server, err := start(b.Context(), group, folder, flags...)
	b.must(err)
	e := b.engine
	e.address, e.open = server.Address, openServer("mysql", servers.MariaDBAt(server.Address))
	return e
}

func migrationRows(mariaDB bool) []migrationRow {
	rows := []migrationRow{{mariaDB: mariaDB}}
	vary := func(set func(*migrationRow, string), values ...string) {
		var product []migrationRow
		for _, row := range rows {
			for _, value := range values {
				set(&row, value)
				product = append(product, row)
			}
		}
		rows = product
	}
	forms := []string{"go", "printed", "stripped", "for-other-server"}
	accounts := slices.Sorted(maps.Keys(migratingAccounts))
	options := slices.Sorted(maps.Keys(migrationOptions))
	vary(func(r *migrationRow, v string) { r.log = v }, "off", "trusted", "untrusted")
	vary(func(r *migrationRow, v string) { r.release = v }, "none", "0.7", "0.14", "current")
	vary(func(r *migrationRow, v string) { r.account = v }, accounts...)
	vary(func(r *migrationRow, v string) { r.options = v }, options...)
	vary(func(r *migrationRow, v string) { r.form = v }, forms...)
	return rows
}

func (r migrationRow) run(b *bench, printer *migrationPrinter) {
	owner, migrating, web := b.newUser(), b.newUser(), b.newUser()
	var database string
	b.must(b.db.QueryRowContext(b.Context(), "SELECT database()").Scan(&database))
	defer execute(b.T, b.db,
		"DROP DATABASE "+database, "DROP USER IF EXISTS "+owner+", "+migrating+", "+web)
	execute(b.T, b.db, "SET GLOBAL log_bin_trust_function_creators = 1", "GRANT ALL ON * TO "+owner,
		"GRANT SELECT, UPDATE, EXECUTE ON * TO "+web)
	if r.release != "none" {
		b.as(owner).install(r.release)
	}
	for _, statement := range migratingAccounts[r.account] {
		execute(b.T, b.db, strings.NewReplacer("{new}", migrating, "{owner}", owner).Replace(statement))
	}
	if r.account == "owner" {
		migrating = owner
	}
	execute(b.T, b.db, fmt.Sprint("SET GLOBAL log_bin_trust_function_creators = ", r.log == "trusted"))

	running := b.as(web)
	before := r.observe(running)
	functionWorked := running.oldProgram().callAlone(running.db, "other", 1) == nil
	want, accepted := r.expect(before)
	tool := b.as(migrating)
	err := tool.try(r.statements(b, printer))
	tool.db.SetMaxIdleConns(0) // closes the connection
	if (err == nil) != accepted {
		b.Errorf("the migration returned %v, want success: %v", err, accepted)
	}
	if got := r.observe(running); got != want {
		b.Fatalf("the procedure was %+v and is %+v, want %+v", before, got, want)
	}
	if err := running.oldProgram().callAlone(running.db, "other", 1); (err == nil) != functionWorked {
		b.Errorf("the function returned %v, want success: %v", err, functionWorked)
	}
	b.wantNoLeftovers()
	if !want.works {
		return
	}
	if !r.mayCreate() && (r.account == "dropped" || r.account == "revoked") {
		return // the triggers have lost their definer, and this account cannot replace them
	}
	b.must(running.depositByCall("accounts", 34))
	b.wantStaleCode(running.depositByCall("accounts", 33))
	if (err == nil && r.mayCreate() || r.release != "none") &&
		!b.refusedByTrigger("UPDATE accounts SET balance = 9") {
		b.Error("a write without the call passed")
	}
}

// expect returns the procedure that the row must leave, and whether its statements must succeed.
func (r migrationRow) expect(before guardState) (after guardState, accepted bool) {
	options := migrationOptions[r.options]
	asked := guardState{true, max(options.CallIdleTimeout, 0)}
	if r.mariaDB && options.CallIdleTimeout == 0 {
		asked.timeout = time.Minute
	}
	first := r.release != "current"
	creates := first || r.mariaDB || options.ReplaceFunction
	switch {
	case creates && r.account != "no-update":
		return asked, true
	case first:
		// This procedure works once its definer gets the privilege.
		return before, r.form == "go" && (r.mariaDB || !options.ReplaceFunction)
	case creates:
		return before, r.form == "go" && !options.ReplaceFunction
	case r.form == "go":
		return before, true
	}
	// MySQL checks the procedure that it keeps, which has no timeout.
	return before, before.works && options.CallIdleTimeout <= 0
}

// mayCreate reports whether the migrating account may create triggers.
func (r migrationRow) mayCreate() bool { return r.log != "untrusted" || r.account == "admin" }

// statements returns the migration, with triggers if the account may create them.
func (r migrationRow) statements(b *bench, printer *migrationPrinter) []string {
	options := migrationOptions[r.options]
	if r.form == "go" {
		statements := b.migration(options)
		if r.mayCreate() {
			triggers, err := b.marks.RequireMark("accounts", "accounts")
			b.must(err)
			statements = append(statements, triggers...)
		}
		return statements
	}
	words := []string{"mysql", fmt.Sprint("--replace=", options.ReplaceFunction)}
	if r.mariaDB != (r.form == "for-other-server") {
		words[0] = "mariadb"
	}
	if options.CallIdleTimeout != 0 {
		words = append(words, fmt.Sprint("--idle-timeout=", max(options.CallIdleTimeout, 0)))
	}
	if r.mayCreate() {
		words = append(words, "--require-mark=accounts=accounts")
	}
	if r.form == "stripped" {
		return withoutComments(printer.print(b, words))
	}
	return printer.print(b, words)
}

// observe finds the procedure's settings by calling it on a new connection of the application.
func (r migrationRow) observe(b *bench) guardState {
	b.db.SetMaxIdleConns(0)
	conn, err := b.db.Conn(b.Context())
	b.must(err)
	defer func() { _ = conn.Close() }()
	if b.callAlone(conn, "other", 1) != nil {
		return guardState{}
	}
	timeout := "SELECT if(@@wait_timeout = @@global.wait_timeout, 0, @@wait_timeout)"
	if r.mariaDB {
		timeout = "SELECT @@idle_write_transaction_timeout"
	}
	var seconds int
	b.must(conn.QueryRowContext(b.Context(), timeout).Scan(&seconds))
	return guardState{true, time.Duration(seconds) * time.Second}
}

// wantNoLeftovers fails if a migration has left a routine or a mark behind.
func (b *bench) wantNoLeftovers() {
	b.Helper()
	var name string
	err := b.db.QueryRowContext(b.Context(), `SELECT routine_name FROM information_schema.routines
		WHERE routine_schema = database() AND routine_name <> 'coordd_fence'
		UNION SELECT name FROM coordd_fence WHERE name NOT IN ('accounts', 'other')`).Scan(&name)
	if !errors.Is(err, sql.ErrNoRows) {
		b.Errorf("the migration left %q behind (error: %v)", name, err)
	}
}

// migrationPrinter runs coordd guard-sql once for each list of arguments.
type migrationPrinter struct {
	coordd  string
	printed map[string][]string
}

func (p *migrationPrinter) print(b *bench, words []string) []string {
	key := strings.Join(words, " ")
	statements := p.printed[key]
	if statements == nil {
		words = append([]string{"guard-sql", "--json"}, words...)
		output, err := exec.CommandContext(b.Context(), p.coordd, words...).Output()
		b.must(err)
		b.must(json.Unmarshal(output, &statements))
		p.printed[key] = statements
	}
	return statements
}

var stringOrComment = regexp.MustCompile(`(?s)('[^']*')|/\*.*?\*/`)

// withoutComments removes the comments outside of strings, as Liquibase does.
func withoutComments(statements []string) (stripped []string) {
	for _, statement := range statements {
		stripped = append(stripped, stringOrComment.ReplaceAllString(statement, "$1"))
	}
	return stripped
}
