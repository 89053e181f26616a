package sqlguard

import "strings"

// LoneCallSQLState is the code with which the function of [Guard.Migration] refuses a statement
// that contains only the call and is committed at once, as in autocommit mode.
const LoneCallSQLState = "25P01"

const loneCallMessage = refusal +
	"the call protects only its own transaction; send BEGIN first or turn autocommit off"

// maxLoneCallBytes limits the statements that are examined. Longer ones pass.
const maxLoneCallBytes = "4096"

// The patterns below are read by the regular expressions of three servers, inside literals that
// migration tools scan. They therefore have no backslash, no comment and no colon before a word.

// ignoredText matches a string, a numbered parameter, a comment or white space. A string with an
// escaped quote or another kind of quotes leaves a character behind that no lone call contains.
const ignoredText = `'[^']*'|[$][0-9]+|/[*][^*]*[*]/|[-][-][ -~]*|[^!-~]`

// isLoneCall returns the SQL condition that a statement, which is given as an expression, does
// nothing but call the function and convert or compare its result. It is false in case of doubt,
// because a call within a write or within the user's own function is correct. That excludes SET, DO
// and SELECT INTO: MySQL shows those of a function or trigger as if the client had sent them.
func (g *Guard) isLoneCall(statement string) string {
	d, flags, matches := g.dialect, "", "RLIKE"
	if d == PostgreSQL.dialect {
		flags, matches = ", 'g'", "~"
	}
	arguments := "[a-z0-9_ ,.:?@=>|+-]"
	inner := arguments
	for range 2 { // as in cast(? AS varchar(20))
		inner = "(" + arguments + "|[(]" + inner + "*[)])"
	}
	word := "[a-z0-9_" + d.quote + "]+"
	name := d.quote + "?" + strings.ToLower(unqualified(g.options.Table)) + d.quote + "?"
	call := "(" + word + "[.])?" + name + " *[(]" + inner + "*[)]"
	cast := "( *:: *" + word + ")?"
	comparison := "( *[<>=!]+( *[0-9?]+)?" + cast + "| *is +(not +)?null)?"
	closing := "(( *as +" + word + ")? *[)]" + cast + ")?"
	// An alias that could also be read as a number would make the matching time exponential.
	alias := "( *as +" + word + "| +[a-z_" + d.quote + "](" + word + ")?)?"
	column := "((cast *)?[(] *)?" + call + cast + comparison + closing + alias
	pattern := "^ *select +([*1] *from +|1 +where +)?" + column + "( *, *" + column + ")*" +
		"( +from +dual)?( +limit +[0-9]*)?[ ;]*$"
	return "regexp_replace(lower(" + statement + "), " + d.text(ignoredText) + ", ' '" + flags +
		")\n        " + matches + " " + d.text(pattern)
}

// A function cannot see in PostgreSQL whether it is in a transaction block. So the first write of a
// transaction notes its statement, and a deferred trigger fails the commit if no further statement,
// not even COMMIT, has arrived. The note names the version of the mark, because SET CONSTRAINTS can
// make the trigger of a second call run at once.
const (
	noteCallPostgreSQL = `
  IF first_write AND octet_length(current_query()) < ` + maxLoneCallBytes + ` THEN
    setting := set_config('coordd.call', concat(statement_timestamp(), version, lock_name), true);
    setting := set_config('coordd.statement', current_query(), true);
  END IF;`
	callWasLastPostgreSQL = `current_setting('coordd.call', true) =
      concat(statement_timestamp(), NEW.advances, NEW.name)`
)

// refuseLoneCallPostgreSQL returns the template of the statement that installs the trigger. Only
// the function assigns to the column name, so the updates of the Go guard do not run it.
//
// The guarded transactions of all locks queue behind a CREATE TRIGGER that waits for an open one,
// which under Keep may never end. So the wait is limited.
func (g *Guard) refuseLoneCallPostgreSQL() string {
	check := g.helperName("_commit")
	return serialized(`CREATE OR REPLACE FUNCTION ` + check + `() RETURNS trigger
LANGUAGE plpgsql AS $$
BEGIN
  IF ` + callWasLastPostgreSQL + ` THEN
    IF ` + g.isLoneCall("current_setting('coordd.statement')") + ` THEN
      RAISE '` + loneCallMessage + `'
        USING ERRCODE = '` + LoneCallSQLState + `';
    END IF;
  END IF;
  RETURN NULL;
END
$$;
IF NOT EXISTS (SELECT FROM pg_trigger
    WHERE tgrelid = '{table}'::regclass AND tgname = 'coordd_commit') THEN
  DECLARE
    old_timeout text := current_setting('lock_timeout');
  BEGIN
    PERFORM set_config('lock_timeout', '2s', true);
    CREATE CONSTRAINT TRIGGER coordd_commit AFTER INSERT OR UPDATE OF name ON {table}
      DEFERRABLE INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION ` + check + `();
    PERFORM set_config('lock_timeout', old_timeout, true);
  EXCEPTION WHEN lock_not_available THEN
    RAISE WARNING 'an open guarded transaction has kept the trigger coordd_commit from being '
      'added, so a call in autocommit mode is not refused yet; run the migration again later';
  END;
END IF`)
}

// refuseLoneCallMySQL returns the statements that refuse a lone call in MySQL or MariaDB. MySQL has
// no variable in_transaction, but refuses to set session_track_gtids within a transaction, which
// ends the block. An account always sees its own row of the process list. Unlike a SELECT, the SET
// of a local variable does not replace the caller's statement there.
func (g *Guard) refuseLoneCallMySQL(server Server) string {
	condition, probe := "@@autocommit AND NOT @@in_transaction", ""
	if server == ServerMySQL {
		condition, probe = "@@autocommit", "SET SESSION session_track_gtids = @@session_track_gtids"
		if g.options.Server != ServerMariaDB { // otherwise the whole function is in a comment
			probe = ServerMySQL.onlyMySQL(probe)
		}
		probe += ";\n      "
	}
	return `
    IF ` + condition + ` THEN BEGIN
      DECLARE EXIT HANDLER FOR SQLEXCEPTION BEGIN END;
      ` + probe + `SET lone = (SELECT ` + g.isLoneCall("info") + `
        FROM information_schema.processlist
        WHERE id = connection_id() AND length(info) < ` + maxLoneCallBytes + `);
    END; END IF;
    IF lone THEN
      SIGNAL SQLSTATE '` + LoneCallSQLState + `' SET MESSAGE_TEXT =
        '` + loneCallMessage + `';
    END IF;`
}
