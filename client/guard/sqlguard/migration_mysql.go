package sqlguard

import (
	"cmp"
	"strings"
	"time"
)

// migrationMySQL returns templates. Unless the function is to be replaced, each can be repeated and
// needs no state of the session, so that several programs can migrate at once.
//
// MySQL can replace a function only by dropping it and its grants, and cannot make that depend on
// a condition. The migration therefore keeps an existing function, and checks its settings.
func (g *Guard) migrationMySQL() []string {
	if g.options.ReplaceFunction {
		return g.replacementMySQL()
	}
	statements := []string{"/*M! " + g.keepTriggersWorkingMySQL() + " */ /*!80016 DO 0 */"}
	create := "CREATE FUNCTION IF NOT EXISTS "
	if g.options.SnapshotCheck == "" {
		// A server without the variable cannot parse this function, so it is sent as a string.
		statements = append(statements, `/*M! IF EXISTS (SELECT 1 FROM information_schema.global_variables
  WHERE variable_name = 'INNODB_SNAPSHOT_ISOLATION') THEN EXECUTE IMMEDIATE */ /*!80016 DO */
`+g.dialect.text("CREATE OR REPLACE FUNCTION "+g.functionMySQL(snapshotCheckServer))+`
/*M! ; END IF */`)
	} else {
		create = "CREATE /*M! OR REPLACE */ FUNCTION /*!80016 IF NOT EXISTS */ "
	}
	statements = append(statements,
		create+g.functionMySQL(cmp.Or(g.options.SnapshotCheck, SnapshotCheckRead)))
	return append(statements, g.checkSettingsMySQL()...)
}

// checkSettingsMySQL returns statements that fail if the installed function contradicts an option
// that was set. Only its definer and administrators can read its text, which is otherwise null.
func (g *Guard) checkSettingsMySQL() []string {
	if g.options.SnapshotCheck == "" {
		return nil // a program written for 0.6 that migrates at its start must still start
	}
	matches := "locate('" + snapshotIsCurrent + "', routine_definition)"
	if g.options.SnapshotCheck == SnapshotCheckOff {
		matches = "NOT " + matches
	}
	statements := []string{failIfMySQL("NOT "+g.installedMySQL(matches),
		"the installed function has another snapshot check or another definer")}
	if g.options.CallIdleTimeout != 0 {
		const sets = `locate(concat('SESSION ', /*M! 'idle_write_transaction' */ /*!80016 'wait' */,
      '_timeout = `
		differs := sets + "'), routine_definition)"
		if g.options.CallIdleTimeout > 0 {
			differs = "NOT " + sets + g.idleTimeout(time.Second) + ";'), routine_definition)"
		}
		statements = append(statements, failIfMySQL(g.installedMySQL(differs),
			"the installed function has another idle timeout"))
	}
	return statements
}

// checkNamesLockMySQL returns a statement that fails if the triggers of RequireAnyMark would refuse
// the callers of the installed function. If its text is not readable, it must have the comment,
// which that of 0.6 lacks, or such triggers must exist.
func (g *Guard) checkNamesLockMySQL() string {
	return failIfMySQL(g.installedMySQL("NOT coalesce(locate('"+lockVariable+
		"', routine_definition),\n  routine_comment = "+functionComment+" OR "+
		g.triggerContainsMySQL(lockVariable)+")"),
		"the installed function is too old for these triggers or has another definer")
}

// failIfMySQL returns a statement that fails with error 1231 if a condition holds. Outside of a
// stored program MySQL has no conditional SIGNAL, but it quotes an invalid sql_mode up to its first
// comma or 200 characters.
func failIfMySQL(condition, reason string) string {
	return "SET SESSION sql_mode = if(" + condition + ",\n  'coordd: " + reason +
		"; migrate once with --replace and --snapshot-check (in Go: ReplaceFunction)', @@sql_mode)"
}

// installedMySQL returns the condition that the function exists, and that its row of
// information_schema.routines meets another condition.
func (g *Guard) installedMySQL(condition string) string {
	schema := "database()"
	if name, _, found := strings.Cut(g.options.Table, "."); found {
		schema = g.dialect.text(name)
	}
	return `EXISTS (SELECT 1 FROM information_schema.routines
  WHERE routine_schema = ` + schema + ` AND routine_type = 'FUNCTION'
    AND routine_name = ` + g.dialect.text(unqualified(g.options.Table)) + `
    AND ` + condition + `)`
}

// triggerContainsMySQL returns the condition that the body of some trigger contains a text.
func (g *Guard) triggerContainsMySQL(text string) string {
	schema := "trigger_schema = database() AND "
	if strings.Contains(g.options.Table, ".") {
		schema = "" // triggers of any schema can name the table
	}
	return `EXISTS (SELECT 1 FROM information_schema.triggers
    WHERE ` + schema + `locate(` + g.dialect.text(text) + `, action_statement))`
}

// keepTriggersWorkingMySQL returns a block after which the triggers of 0.5 accept a newer function.
func (g *Guard) keepTriggersWorkingMySQL() string {
	return "IF " + g.triggerContainsMySQL("@coordd_session") + " THEN\n  " +
		g.identifyTransactionsMySQL() + ";\nEND IF"
}

// replacementMySQL returns the templates for Options.ReplaceFunction. A trivial function is created
// first, so that an account that may not create functions fails before the drop.
func (g *Guard) replacementMySQL() []string {
	probe, procedure := g.helperName("_probe"), g.helperName("_migrate")
	return []string{
		"DROP FUNCTION IF EXISTS " + probe,
		"CREATE FUNCTION " + probe + "() RETURNS int DETERMINISTIC RETURN 1",
		"DROP FUNCTION " + probe,
		"DROP PROCEDURE IF EXISTS " + procedure,
		g.procedureMySQL(procedure),
		"CALL " + procedure + "(false)",
		"/*M! DO 0 */ /*!80016 DROP FUNCTION IF EXISTS {table} */",
		"CREATE /*M! OR REPLACE */ FUNCTION " + g.functionMySQL(g.options.SnapshotCheck),
		"CALL " + procedure + "(true)",
		"DROP PROCEDURE " + procedure,
	}
}

// procedureMySQL returns the template of a procedure that runs before and after the function is
// replaced. It keeps existing triggers working. It also restores the grants that MySQL drops with a
// function, if the account may read them.
func (g *Guard) procedureMySQL(name string) string {
	d, table := g.dialect, g.options.Table
	return `CREATE PROCEDURE ` + name + `(replaced bool)
BEGIN
  IF NOT replaced THEN
    ` + g.keepTriggersWorkingMySQL() + `;
    SET @coordd_grant = NULL;
    /*!80016 BEGIN
      DECLARE CONTINUE HANDLER FOR 1142 SET @coordd_grant = NULL;
      SET SESSION group_concat_max_len = 1000000;
      SELECT concat('GRANT EXECUTE ON FUNCTION {table} TO ',
          group_concat(quote(user), '@', quote(host))) INTO @coordd_grant
        FROM mysql.procs_priv
        WHERE db = database() AND routine_name = ` + d.text(unqualified(table)) + `
          AND routine_type = 'FUNCTION' AND find_in_set('Execute', proc_priv)
          AND concat(user, '@', host) <> current_user();
    END; */
  ELSEIF @coordd_grant IS NOT NULL THEN
    PREPARE coordd_grant FROM @coordd_grant;
    EXECUTE coordd_grant;
    DEALLOCATE PREPARE coordd_grant;
  END IF;
END`
}
