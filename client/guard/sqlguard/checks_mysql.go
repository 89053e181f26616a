package sqlguard

import (
	"cmp"
	"time"
)

const otherTimeout = "the installed function has another idle timeout"

// replaceIfMySQL returns a statement that fails if a condition holds. Its error has the problem and
// the command that replaces the function.
func (g *Guard) replaceIfMySQL(condition, problem string) string {
	command := "coordd guard-sql " + string(cmp.Or(g.options.Server, ServerMySQL)) + " --replace"
	if g.options.SnapshotCheck == SnapshotCheckOff {
		command += " --snapshot-check off"
	}
	if g.options.CallIdleTimeout != 0 {
		command += " --idle-timeout " + max(g.options.CallIdleTimeout, 0).String()
	}
	if g.options.Table != DefaultTable {
		command += " --table " + g.options.Table
	}
	return failIfMySQL(condition, problem+"; run: "+command+" (in Go: ReplaceFunction)")
}

// failIfMySQL returns a statement that fails with error 1231 if a condition holds. Outside of a
// stored program MySQL has no conditional SIGNAL, but it quotes an invalid sql_mode up to its first
// comma or 200 characters.
func failIfMySQL(condition, message string) string {
	return "SET SESSION sql_mode = if(" + condition + ",\n  'coordd: " + message + "', @@sql_mode)"
}

// checksMySQL returns the templates of statements that fail if the installed function is not what
// the options ask for. Without SnapshotCheck and Server, another idle timeout is accepted, because
// such programs migrate when they start.
func (g *Guard) checksMySQL() []string {
	statements := []string{g.checkSnapshotMySQL()}
	if g.options.CallIdleTimeout != 0 && (g.options.SnapshotCheck != "" || g.options.Server != "") {
		statements = append(statements, g.checkTimeoutMySQL())
	}
	if g.options.Server != "" {
		statements = append(statements, g.checkCallMySQL()...)
	}
	return statements
}

// checkSnapshotMySQL returns a statement that fails unless the function has the chosen snapshot
// check. Only its definer and administrators can read its text; for other accounts that is null,
// and the comment must name the check. Without a choice, SnapshotCheckOff passes too, but not the
// function of 0.5, which has no check although none was chosen.
func (g *Guard) checkSnapshotMySQL() string {
	contains := func(text string) string { return "locate('" + text + "', routine_definition)" }
	named := func(check SnapshotCheck) string {
		return "locate('" + checkComment + string(check) + "', routine_comment)"
	}
	isolates := "(" + contains(refusedLevel) + " OR " + contains(enableServerCheck) + ")"
	off := "NOT " + isolates + "\n    AND NOT " + contains(snapshotIsCurrent)
	problem := "the installed function has another snapshot check or another definer"
	var text, comment string
	switch g.options.SnapshotCheck {
	case SnapshotCheckIsolation:
		text, comment = isolates, named("")+" AND NOT "+named(SnapshotCheckOff)
	case SnapshotCheckOff:
		text, comment = off, named(SnapshotCheckOff)
	default:
		text, comment = isolates+"\n    OR "+off+" AND "+contains(lockVariable), named("")
		problem = "the installed function is unsafe or has another definer; use READ COMMITTED"
	}
	return g.replaceIfMySQL(g.installedMySQL("NOT coalesce("+text+",\n    "+comment+")"), problem)
}

// checkTimeoutMySQL returns a statement that fails if the function's text is readable and has
// another idle timeout.
func (g *Guard) checkTimeoutMySQL() string {
	variable := "if(" + g.options.Server.isMySQL() +
		", '" + timeoutMySQL + "', '" + timeoutMariaDB + "')"
	sets := "locate(concat('SESSION ', " + variable + ",\n      ' = "
	differs := sets + "'), routine_definition)"
	if g.options.CallIdleTimeout > 0 {
		differs = "NOT " + sets + g.idleTimeout(time.Second) + ";'), routine_definition)"
	}
	return g.replaceIfMySQL(g.installedMySQL(differs), otherTimeout)
}

// checkCallMySQL returns the templates of statements that fail if a trial call is denied or sets
// another idle timeout. An ordinary account has no other way to learn that about the function of
// another account.
func (g *Guard) checkCallMySQL() []string {
	statements := append(g.trialCallMySQL(), g.options.Server.onlyMariaDB(trialCallMariaDB))
	statements = append(statements, g.replaceIfMySQL("@coordd_denied",
		"the function cannot be called because its definer is missing or lacks privileges"))
	if g.options.CallIdleTimeout == 0 {
		return statements
	}
	seconds := "0"
	if g.options.CallIdleTimeout > 0 {
		seconds = g.idleTimeout(time.Second)
	}
	return append(statements, g.replaceIfMySQL("@coordd_timeout <> "+seconds, otherTimeout))
}

// longWait is a wait_timeout above maxCallIdleTimeout, and the maximum on Windows.
const longWait = "2147483"

// trialCallMySQL returns the templates of statements that do in MySQL what trialCallMariaDB does,
// except that a denied call fails with the server's error. Only a stored program could catch that,
// and without automatic_sp_privileges the account may be unable to call or drop one.
//
// The call is therefore made only if the account provably has EXECUTE, and the binary log allows
// READ COMMITTED. Of several grants whose patterns match the schema, only one applies.
func (g *Guard) trialCallMySQL() []string {
	const own = "replace(grantee, '''', '') = current_user()"
	only := g.options.Server.onlyMySQL
	return []string{
		only("SET @coordd_wait = @@wait_timeout, @coordd_level = @@transaction_isolation,\n" +
			"  @coordd_revokes = @@partial_revokes, @coordd_denied = false, @coordd_result = NULL"),
		`SET @coordd_call = if(NOT (@@log_bin AND @@binlog_format = 'STATEMENT') AND (
  (SELECT sum(privilege_type = 'EXECUTE') AND NOT @coordd_revokes
    FROM information_schema.user_privileges WHERE ` + own + `) OR
  (SELECT sum(privilege_type = 'EXECUTE') = count(DISTINCT table_schema)
    FROM information_schema.schema_privileges
    WHERE ` + own + ` AND ` + g.schemaMySQL() + ` LIKE table_schema)),
  'SET @coordd_result = {table}(uuid(), 1)', 'DO 0')`,
		only("PREPARE coordd_call FROM @coordd_call"),
		only("SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED"),
		only("SET SESSION wait_timeout = " + longWait),
		only("START TRANSACTION"),
		only("EXECUTE coordd_call"),
		only("ROLLBACK AND NO CHAIN NO RELEASE"),
		only("DEALLOCATE PREPARE coordd_call"),
		only("SET @coordd_timeout = if(@coordd_result, mod(@@wait_timeout, " + longWait + "), NULL)"),
		only("SET SESSION wait_timeout = @coordd_wait, transaction_isolation = @coordd_level"),
	}
}

// trialCallMariaDB is the template of a block's body that calls the function, rolls back, and
// restores the session's settings. It sets @coordd_denied if the definer is missing or lacks a
// privilege, and @coordd_timeout to the seconds that a successful call has set, or 0. Every
// function and every binary log accepts SERIALIZABLE.
//
// Other errors prove nothing about the application's calls. That includes a migrating account
// without EXECUTE, which already fails at the call that is not evaluated.
const trialCallMariaDB = `  DECLARE result bigint;
  DECLARE old_wait bigint DEFAULT @@wait_timeout;
  DECLARE old_write bigint DEFAULT @@idle_write_transaction_timeout;
  DECLARE old_idle bigint DEFAULT @@idle_transaction_timeout;
  DECLARE old_level text DEFAULT @@tx_isolation;
  SET SESSION idle_write_transaction_timeout = 0, idle_transaction_timeout = 0,
    tx_isolation = 'SERIALIZABLE';
  SET @coordd_denied = false, @coordd_timeout = NULL, SESSION wait_timeout = ` + longWait + `;
  START TRANSACTION;
  BEGIN
    DECLARE EXIT HANDLER FOR SQLEXCEPTION BEGIN END;
    SET result = if(false, {table}(NULL, NULL), 0);
    BEGIN
      DECLARE EXIT HANDLER FOR 1045, 1142, 1143, 1370, 1449 SET @coordd_denied = true;
      SET result = {table}(uuid(), 1);
      SET @coordd_timeout = @@idle_write_transaction_timeout;
    END;
  END;
  ROLLBACK AND NO CHAIN NO RELEASE;
  SET SESSION wait_timeout = old_wait, tx_isolation = old_level,
    idle_write_transaction_timeout = old_write, idle_transaction_timeout = old_idle;`

// checkNamesLockMySQL returns a statement that fails if the triggers of RequireAnyMark would refuse
// the callers of the installed function. If its text is not readable, it must have the comment,
// which that of 0.6 lacks, or such triggers must exist.
func (g *Guard) checkNamesLockMySQL() string {
	return g.replaceIfMySQL(g.installedMySQL("NOT coalesce(locate('"+lockVariable+
		"', routine_definition),\n  locate('"+functionComment+"', routine_comment) OR "+
		g.triggerContainsMySQL(lockVariable)+")"),
		"the installed function is too old for these triggers or has another definer")
}
