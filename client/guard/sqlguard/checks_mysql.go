package sqlguard

// failIfMySQL returns a statement that fails with error 1231 if a condition holds. Outside of a
// stored program MySQL has no conditional SIGNAL, but it quotes an invalid sql_mode up to its first
// comma or 200 characters.
func failIfMySQL(condition, message string) string {
	return "SET SESSION sql_mode = if(" + condition + ",\n  'coordd: " + message + "', @@sql_mode)"
}

// checksMySQL returns the templates of statements that fail if the installed procedure is not what
// the options ask for, or cannot be called. Without Server there are none, because such programs
// migrate when they start, and may not use the procedure at all.
func (g *Guard) checksMySQL() []string {
	switch {
	case g.options.Server == "":
		return nil
	case g.options.CallIdleTimeout == 0:
		return g.trialCallMySQL()
	}
	return append([]string{g.checkTimeoutMySQL()}, g.trialCallMySQL()...)
}

// checkTimeoutMySQL returns a statement that fails if the procedure has another idle timeout than
// the one that was set. Its error has the command that replaces the procedure.
func (g *Guard) checkTimeoutMySQL() string {
	command := "coordd guard-sql " + string(g.options.Server) +
		" --replace --idle-timeout " + max(g.options.CallIdleTimeout, 0).String()
	if g.options.Table != DefaultTable {
		command += " --table " + g.options.Table
	}
	differs := "routine_comment <> '" + g.commentMySQL(g.options.Server) + "'"
	return failIfMySQL(g.installedMySQL("PROCEDURE", differs), "the installed procedure has another "+
		"idle timeout; run: "+command+" (in Go: ReplaceFunction)")
}

// trialCallMySQL returns the templates of statements that call the procedure in MySQL and roll
// back. They fail with the server's error if its definer is missing or lacks a privilege, which an
// ordinary account has no other way to learn. MariaDB has just replaced the procedure.
//
// The call is made only if the account provably has EXECUTE. Of several grants whose patterns match
// the schema, only one applies.
func (g *Guard) trialCallMySQL() []string {
	const own = "replace(grantee, '''', '') = current_user()"
	only := g.options.Server.onlyMySQL
	return []string{
		only("SET @coordd_wait = @@wait_timeout, @coordd_revokes = @@partial_revokes"),
		`SET @coordd_call = if(
  (SELECT sum(privilege_type = 'EXECUTE') AND NOT @coordd_revokes
    FROM information_schema.user_privileges WHERE ` + own + `) OR
  (SELECT sum(privilege_type = 'EXECUTE') = count(DISTINCT table_schema)
    FROM information_schema.schema_privileges
    WHERE ` + own + ` AND ` + g.schemaMySQL() + ` LIKE table_schema),
  'CALL {table}(uuid(), 1)', 'DO 0')`,
		only("PREPARE coordd_call FROM @coordd_call"),
		only("START TRANSACTION"),
		only("EXECUTE coordd_call"),
		only("ROLLBACK AND NO CHAIN NO RELEASE"),
		only("DEALLOCATE PREPARE coordd_call"),
		only("SET SESSION wait_timeout = @coordd_wait"),
	}
}
