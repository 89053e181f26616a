package sqlguard

import "strings"

// installMariaDB returns the template of a block's body that creates or replaces the function in
// MariaDB. The function is sent as a string, because a block cannot contain CREATE FUNCTION, and a
// server without innodb_snapshot_isolation cannot parse a function that sets it.
func (g *Guard) installMariaDB() string {
	text := func(check SnapshotCheck) string {
		return g.dialect.text(g.functionMySQL(ServerMariaDB, check))
	}
	check := g.options.SnapshotCheck
	definition, otherwise := text(g.newSnapshotCheck()), "ELSE"
	if check == "" || check == SnapshotCheckIsolation {
		definition = "if(server_checks,\n" + text(snapshotCheckServer) + ",\n" + definition + ")"
	}
	if check == "" && !g.options.ReplaceFunction {
		otherwise = "ELSEIF server_checks THEN"
	}
	return `DECLARE server_checks bool DEFAULT EXISTS (
  SELECT 1 FROM information_schema.global_variables
  WHERE variable_name = 'INNODB_SNAPSHOT_ISOLATION');
DECLARE definition text CHARACTER SET utf8mb4 DEFAULT ` + definition + `;
` + g.keepTriggersWorkingMySQL() + `;
IF NOT ` + g.installedMySQL("true") + ` THEN
  EXECUTE IMMEDIATE concat('CREATE FUNCTION IF NOT EXISTS ', definition);
` + otherwise + " " + g.replaceMariaDB() + `;
END IF;`
}

// replaceMariaDB returns the template of a block that replaces the function with the variable
// definition. CREATE OR REPLACE drops the function before it checks that the account may create
// one, so the block first creates probeMySQL. Its name is unique, because migrations run at once.
//
// Without automatic_sp_privileges, an account may be unable to call or drop the probe. The block
// then tests the session's privileges, and needs the probe only if the binary log may refuse it.
func (g *Guard) replaceMariaDB() string {
	var ifRefused, ifUnusable string
	switch {
	case g.options.Server != "" || g.options.ReplaceFunction:
		ifUnusable = `
  ELSE
    SIGNAL SQLSTATE '42000' SET MESSAGE_TEXT = 'coordd: ` + lacksTablePrivileges + `';`
	case g.options.SnapshotCheck == "" && g.options.CallIdleTimeout == 0:
		// The installed function contradicts no option, so a program can start with it.
		ifRefused = `
  DECLARE EXIT HANDLER FOR 1370, 1419 BEGIN END;`
	}
	return `BEGIN
  DECLARE may_drop bool DEFAULT true;
  DECLARE probe text CHARACTER SET utf8mb4
    DEFAULT concat('` + g.schemaPrefix() + `coordd_probe_', uuid_short());` + ifRefused + `
  SET @coordd_usable = NULL;
  IF NOT @@automatic_sp_privileges THEN BEGIN
    DECLARE EXIT HANDLER FOR 1370 SET may_drop = false;
    EXECUTE IMMEDIATE concat('DROP FUNCTION IF EXISTS ', probe);
  END; END IF;
  IF may_drop OR @@log_bin AND NOT @@log_bin_trust_function_creators THEN
    EXECUTE IMMEDIATE concat('CREATE FUNCTION ', probe, '` + probeMySQL + `');
    BEGIN
      DECLARE EXIT HANDLER FOR 1370 SET @coordd_usable = if(@@automatic_sp_privileges, false, NULL);
      DECLARE EXIT HANDLER FOR SQLEXCEPTION SET @coordd_usable = true;
      EXECUTE IMMEDIATE concat('SET @coordd_usable = ', probe, '()');
    END;
    IF may_drop THEN
      EXECUTE IMMEDIATE concat('DROP FUNCTION ', probe);
    END IF;
  END IF;
  IF @coordd_usable IS NULL THEN BEGIN
    DECLARE EXIT HANDLER FOR 1142, 1143, 1370 SET @coordd_usable = false;
    DECLARE EXIT HANDLER FOR SQLEXCEPTION SET @coordd_usable = true;
    EXECUTE IMMEDIATE '` + writeNothingMySQL + `';
    EXECUTE IMMEDIATE 'SET @coordd_usable = if(false, {table}(NULL, NULL), true)';
  END; END IF;
  IF @coordd_usable THEN
    EXECUTE IMMEDIATE concat('CREATE OR REPLACE FUNCTION ', definition);` + ifUnusable + `
  END IF;
END`
}

// schemaPrefix returns the quoted schema of the table of marks and a dot, if it has a schema.
func (g *Guard) schemaPrefix() string {
	schema, _, found := strings.Cut(g.options.Table, ".")
	if !found {
		return ""
	}
	return g.dialect.quoted(schema) + "."
}
