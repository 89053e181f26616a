package guardsql

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/coordd/coordd/client/guard/sqlguard"
	"github.com/coordd/coordd/cmd/coordd/internal/cli"
	"github.com/coordd/coordd/internal/options"
)

// Command describes coordd guard-sql.
var Command = options.Command{
	Name:    "guard-sql",
	Summary: "print the migration that lets a database refuse stale fencing tokens",
	Usage:   []string{"postgresql|mysql|mariadb|sqlite [flags]"},
	Details: `The migration creates the guard coordd_fence, and a table with the highest token
that the database has seen for each lock (its mark). Running it again keeps those tokens.
Begin each transaction under a lock with this statement:

  SELECT coordd_fence('NAME', TOKEN);    in PostgreSQL
  CALL coordd_fence('NAME', TOKEN);      in MySQL and MariaDB

That raises SQLSTATE ZF001 (error 50001 in MySQL and MariaDB) if the token is stale or null.
After SQLSTATE 40001 or error 1020, retry the transaction. A call that autocommit mode would
commit by itself, or that is part of a write, raises SQLSTATE 25P01. SQLite has no stored
functions and cannot detect that mode, so use this statement there, after BEGIN:

  INSERT INTO coordd_fence_call (name, token) VALUES ('NAME', TOKEN);

The output is a script for psql, mysql, mariadb or sqlite3. For a migration tool that sends
single statements, use --json, and run them on one connection. This command connects to nothing.`,
	Examples: []options.Example{
		{Line: `coordd guard-sql postgresql | psql "$DATABASE_URL"`, Says: "install the guard"},
		{
			Line: "coordd guard-sql mysql --idle-timeout 30s",
			Says: "print a first installation for MySQL",
		},
		{
			Line: "coordd guard-sql mysql --require-mark accounts=billing",
			Says: "also refuse writes to accounts that lack the call for the lock billing",
		},
		{
			Line: "coordd guard-sql postgresql --require-mark accounts",
			Says: "the same for a table with a lock for each row: any lock's call passes",
		},
	},
}

var dialects = map[string]sqlguard.Dialect{
	"postgresql": sqlguard.PostgreSQL, "postgres": sqlguard.PostgreSQL,
	"mysql": sqlguard.MySQL, "mariadb": sqlguard.MySQL, "sqlite": sqlguard.SQLite,
}

// requirements is the value of --require-mark.
type requirements []string

// String implements flag.Value.
func (r *requirements) String() string { return strings.Join(*r, " ") }

// Set implements flag.Value.
func (r *requirements) Set(value string) error {
	*r = append(*r, value)
	return nil
}

// Run runs coordd guard-sql.
func Run(_ context.Context, env *cli.Env, arguments []string) error {
	set := options.New(Command)
	table := set.String("table", sqlguard.DefaultTable,
		"name of the table of tokens and of the guard, optionally with a schema")
	var required requirements
	set.Var(&required, "require-mark",
		"refuse writes to the table without the call for that lock, or for any lock; may be repeated")
	idle := options.Duration{
		Value: sqlguard.DefaultCallIdleTimeout, AtMost: 24 * 24 * time.Hour,
	}
	set.Var(&idle, "idle-timeout", "end a transaction that is idle for this long after the call, "+
		"unless its session has a timeout; 0 sets none. In MySQL it applies only if given, and "+
		"also closes idle connections that have made the call")
	replace := set.Bool("replace", false, "replace the installed procedure in MySQL, which "+
		"interrupts calls and can drop grants on it")
	asJSON := set.Bool("json", false, "print the statements as a JSON array")
	set.Group("Migration", "table NAME", "require-mark TABLE[=LOCK]", "idle-timeout",
		"replace", "json")
	set.WithoutVariables("table", "require-mark", "idle-timeout", "replace")
	operands, done, err := env.Parse(set, arguments)
	if done || err != nil {
		return err
	}
	if len(operands) != 1 {
		return options.Usagef("specify one database: coordd guard-sql %s", Command.Usage[0])
	}
	dialect, known := dialects[operands[0]]
	if !known {
		return cli.UnknownWord("database", operands[0], slices.Sorted(maps.Keys(dialects)),
			"coordd guard-sql --help")
	}
	settings := sqlguard.Options{Table: *table, ReplaceFunction: *replace}
	if dialect == sqlguard.MySQL {
		settings.Server = sqlguard.Server(operands[0])
	}
	if set.Given("idle-timeout") {
		settings.CallIdleTimeout = cmp.Or(idle.Value, -1)
	}
	statements, err := migration(dialect, settings, required)
	if err != nil {
		return options.Usagef("%v", err)
	}
	if *asJSON {
		return cli.WriteJSON(env, statements)
	}
	if dialect == sqlguard.MySQL { // not in JSON, because some tools refuse statements with rows
		statements = append(statements, warningsMySQL(settings, len(required) > 0))
	}
	_, err = io.WriteString(env.Stdout, script(dialect, statements))
	return err
}

func migration(
	dialect sqlguard.Dialect, settings sqlguard.Options, required requirements,
) ([]string, error) {
	if _, err := sqlguard.New(dialect, sqlguard.Options{Table: settings.Table}); err != nil {
		return nil, fmt.Errorf("--table: %w", err)
	}
	marks, err := sqlguard.New(dialect, settings)
	if err != nil {
		return nil, fmt.Errorf("--replace: %w", err)
	}
	statements, seen := marks.Migration(), map[string]bool{}
	for _, requirement := range required {
		protected, lock, named := strings.Cut(requirement, "=")
		if seen[protected] {
			return nil, fmt.Errorf("--require-mark names %s twice; to accept several locks, "+
				"give the table once and without a lock", protected)
		}
		seen[protected] = true
		triggers, err := marks.RequireAnyMark(protected)
		if named {
			triggers, err = marks.RequireMark(protected, lock)
		}
		if err != nil {
			return nil, fmt.Errorf("--require-mark: %w", err)
		}
		statements = append(statements, triggers...)
	}
	return statements, nil
}

// script joins statements for the database's command-line client. MySQL's would split the body of
// a procedure at its semicolons, and must be given another delimiter.
func script(dialect sqlguard.Dialect, statements []string) string {
	if dialect == sqlguard.MySQL {
		return "DELIMITER //\n\n" + strings.Join(statements, "\n//\n\n") + "\n//\n\nDELIMITER ;\n"
	}
	return strings.Join(statements, ";\n\n") + ";\n"
}
