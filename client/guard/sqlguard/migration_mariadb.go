package sqlguard

import "strings"

// installMariaDB returns the template of a block's body that creates or replaces the procedure in
// MariaDB. The procedure is sent as a string, because a block cannot contain CREATE PROCEDURE, and
// a server without innodb_snapshot_isolation cannot parse a procedure that sets it.
func (g *Guard) installMariaDB() string {
	text := func(serverChecks bool) string {
		return g.dialect.text(g.guardMySQL(ServerMariaDB, serverChecks))
	}
	requirePrivileges := ""
	if g.options.Server != "" {
		requirePrivileges = "\n  " + writeNothingMySQL + ";"
	}
	return `DECLARE definition text CHARACTER SET utf8mb4 DEFAULT if(EXISTS (
  SELECT 1 FROM information_schema.global_variables
  WHERE variable_name = 'INNODB_SNAPSHOT_ISOLATION'),
` + text(true) + ",\n" + text(false) + `);
` + g.keepTriggersWorkingMySQL() + `;
IF NOT ` + g.installedMySQL("PROCEDURE", "true") + ` THEN` + requirePrivileges + `
  EXECUTE IMMEDIATE concat('CREATE PROCEDURE IF NOT EXISTS ', definition);
ELSE ` + g.replaceMariaDB() + `;
END IF;`
}

// replaceMariaDB returns the template of a block that replaces the procedure with the variable
// definition, if the new one would work. To find out, it first creates probeMySQL, whose name is
// unique because migrations run at once.
//
// Without automatic_sp_privileges, an account may be unable to call or drop the probe. The block
// then tests the session's privileges.
func (g *Guard) replaceMariaDB() string {
	var ifRefused, ifUnusable string
	switch {
	case g.options.Server != "" || g.options.ReplaceFunction:
		ifUnusable = `
  ELSE
    SIGNAL SQLSTATE '42000' SET MESSAGE_TEXT = 'coordd: ` + lacksTablePrivileges + `';`
	case g.options.CallIdleTimeout == 0:
		// The installed procedure contradicts no option, so a program can start with it.
		ifRefused = `
  DECLARE EXIT HANDLER FOR 1370 BEGIN END;`
	}
	return `BEGIN
  DECLARE may_drop bool DEFAULT true;
  DECLARE probe text CHARACTER SET utf8mb4
    DEFAULT concat('` + g.schemaPrefix() + `coordd_probe_', uuid_short());` + ifRefused + `
  SET @coordd_usable = NULL;
  IF NOT @@automatic_sp_privileges THEN BEGIN
    DECLARE EXIT HANDLER FOR 1370 SET may_drop = false;
    EXECUTE IMMEDIATE concat('DROP PROCEDURE IF EXISTS ', probe);
  END; END IF;
  IF may_drop THEN
    EXECUTE IMMEDIATE concat('CREATE PROCEDURE ', probe, '` + probeMySQL + `');
    BEGIN
      DECLARE EXIT HANDLER FOR 1370 SET @coordd_usable = if(@@automatic_sp_privileges, false, NULL);
      DECLARE EXIT HANDLER FOR SQLEXCEPTION SET @coordd_usable = true;
      EXECUTE IMMEDIATE concat('CALL ', probe, '()');
    END;
    EXECUTE IMMEDIATE concat('DROP PROCEDURE ', probe);
  END IF;
  IF @coordd_usable IS NULL THEN BEGIN
    DECLARE EXIT HANDLER FOR 1142, 1143, 1370 SET @coordd_usable = false;
    DECLARE EXIT HANDLER FOR SQLEXCEPTION SET @coordd_usable = true;
    EXECUTE IMMEDIATE '` + writeNothingMySQL + `';
    EXECUTE IMMEDIATE 'CALL {table}(NULL, NULL)';
  END; END IF;
  IF @coordd_usable THEN
    EXECUTE IMMEDIATE concat('CREATE OR REPLACE PROCEDURE ', definition);` + ifUnusable + `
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
