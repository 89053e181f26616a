package guardsql

import (
	"cmp"
	"strings"

	"github.com/coordd/coordd/client/guard/sqlguard"
)

// warningsMySQL returns a query with a row for each property of the server or of the installed
// routines that weakens the guard. Only MariaDB executes the comments that begin with M!.
func warningsMySQL(settings sqlguard.Options, triggers bool) string {
	schema, name := "database()", cmp.Or(settings.Table, sqlguard.DefaultTable)
	if before, after, found := strings.Cut(name, "."); found {
		schema, name = "'"+before+"'", after
	}
	ifRoutine := `
  FROM information_schema.routines
  WHERE routine_schema = ` + schema + ` AND routine_name = '` + name + `' AND routine_type = `
	queries := []string{
		`SELECT 'The function of an earlier release is still installed. Change your programs from '
  'SELECT to CALL, and then run DROP FUNCTION ` + name + `.' AS warning` + ifRoutine + `'FUNCTION'`,
		`SELECT 'The procedure of another account was kept, and works only while that account exists. '
  'To change its account or its settings, use --replace.'` +
			ifRoutine + `'PROCEDURE' AND hex(definer) <> hex(current_user())`,
		`SELECT 'The procedure of release 0.15 was kept, and can accept an old snapshot after '
  'FLUSH STATUS. Use --replace.'` +
			ifRoutine + `'PROCEDURE' AND locate('@coordd_savepoints', routine_definition)`,
		`SELECT 'Triggers of release 0.5 refuse callers of the procedure. Repeat --require-mark.'` +
			ifRoutine + `'PROCEDURE'
    AND EXISTS (SELECT 1 FROM information_schema.columns WHERE table_schema = ` + schema + `
      AND table_name = '` + name + `' AND column_name = 'inside' AND column_default IS NULL)
    AND EXISTS (SELECT 1 FROM information_schema.triggers WHERE trigger_schema = database()
      AND action_statement LIKE '%stored_id = (SELECT inside FROM %` + name + `_ WHERE%')`,
	}
	queries = append(queries, warningsOnlyMySQL(settings, triggers)...)
	return strings.Join(queries, "\nUNION ALL ")
}

// warningsOnlyMySQL returns the queries for warnings that do not apply to MariaDB.
func warningsOnlyMySQL(settings sqlguard.Options, triggers bool) []string {
	isMySQL := "true /*M! AND false */"
	if settings.Server == sqlguard.ServerMariaDB {
		isMySQL = "(false /*!80016 OR true */)"
	}
	var queries []string
	if settings.ReplaceFunction {
		queries = append(queries, `SELECT 'This account cannot read mysql.procs_priv, so any grants on '
  'the procedure were lost. Grant EXECUTE on the database to its callers.'
  FROM dual WHERE `+isMySQL+` AND (NOT EXISTS (SELECT 1 FROM information_schema.tables
    WHERE table_schema = 'mysql' AND table_name = 'procs_priv'))`)
	}
	if settings.CallIdleTimeout == 0 {
		queries = append(queries, `SELECT 'A stopped holder blocks its successor until wait_timeout, '
  'which is 8 hours or more. Lower it for the connections of holders, or use --idle-timeout '
  'with --replace.'
  FROM dual WHERE `+isMySQL+` AND (@@global.wait_timeout >= 28800)`)
	}
	effect := "the call cannot see an isolation level that only its transaction has chosen"
	if triggers {
		effect += ", and triggers check only that a lock''s last call came from the same connection"
	}
	effect += ". For a call late in a transaction, set the session to READ COMMITTED."
	return append(queries, `SELECT 'The Performance Schema is off, so '
  '`+effect+`'
  FROM dual WHERE `+isMySQL+` AND NOT @@performance_schema`,
		`SELECT 'This account cannot read performance_schema.events_transactions_current, so '
  '`+effect+`'
  FROM dual WHERE `+isMySQL+` AND @@performance_schema AND NOT EXISTS (
    SELECT 1 FROM information_schema.tables
    WHERE table_schema = 'performance_schema' AND table_name = 'events_transactions_current')`)
}
