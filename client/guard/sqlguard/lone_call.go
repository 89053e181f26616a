package sqlguard

import "strings"

// LoneCallSQLState is the code with which the guard of [Guard.Migration] refuses a call that
// protects nothing: one that autocommit mode commits by itself, and in PostgreSQL also one that is
// part of a write. In PostgreSQL, a call from a function, a procedure or a DO block never counts as
// alone.
const LoneCallSQLState = "25P01"

const (
	loneCallMessage = refusal +
		"the call protects only its own transaction; send BEGIN first or turn autocommit off"
	callInWriteMessage = refusal + "the call does not protect a write that contains it; " +
		"send BEGIN, then the call alone, and then the write"
)

// codePostgreSQL returns an expression for the client's message without strings, comments and
// quoted names other than the guard's. Migration tools scan the patterns of this file, so these
// have no backslash, no comment and no colon.
func (g *Guard) codePostgreSQL() string {
	const backslash, tag = "' || repeat(chr(92), 2) || '", "[$]([a-z_][a-z0-9_]*|)[$]"
	name := g.lowerName()
	return `regexp_replace(
      replace(lower(coalesce(current_query(), '')), '"` + name + `"', ' ` + name + `'),
      '''[^'']*''|e''([^''` + backslash + `]|` + backslash + `.|'''')*''|"[^"]*"|' ||
      '` + tag + `.*` + tag + `|' ||
      '/[*]([^*]|[*]+[^*/])*[*]+/|[-][-][^' || chr(10) || ']*|[^!-~]', ' ', 'g')`
}

// lowerName returns the function's name without its schema, in lower case.
func (g *Guard) lowerName() string { return strings.ToLower(unqualified(g.options.Table)) }

// noteCallPostgreSQL returns the end of the function. A function cannot see whether it is in a
// transaction block, so it notes the time of its message for the trigger, which runs at the commit.
//
// The call is direct if no function of the user lies between it and the client's statement. A
// command number above 0 in a transaction that has written nothing shows that a write has begun.
//
// The planner can inline an SQL function of the user, whose call then looks direct. Its message
// names neither this function nor a prepared statement.
func (g *Guard) noteCallPostgreSQL() string {
	return `
  IF NOT direct OR current_setting('coordd.call', true) IS DISTINCT FROM message
      AND current_query() !~* '(^|[^a-z0-9_])(` + g.lowerName() + `|execute)[^a-z0-9_]' THEN
    setting := set_config('coordd.nested', message, true);
  END IF;
  IF direct THEN
    setting := set_config('coordd.call', message, true);
  END IF;
  IF direct AND first_write AND command > 0 AND read_committed THEN
    setting := set_config('coordd.in_write', message, true);
  END IF;`
}

// callPatternPostgreSQL returns a pattern for the beginning of a call in codePostgreSQL.
func (g *Guard) callPatternPostgreSQL() string {
	return `[^;a-z0-9_]` + g.lowerName() + ` *[(]`
}

// refuseCallInWritePostgreSQL returns the statements that refuse a call inside a write, which has
// taken its snapshot before the call waits for the former holder. That is harmless if the
// transaction has the mark already, and above READ COMMITTED, where the server checks the snapshot.
//
// Within a transaction block, a running write leaves the same traces as an earlier one, so only the
// text can tell them apart. It is examined once for each message, and passes in case of doubt.
func (g *Guard) refuseCallInWritePostgreSQL() string {
	statement := `[^;]*` + g.callPatternPostgreSQL() + `[^;]*`
	return `
  IF direct AND read_committed AND current_setting('coordd.call', true) IS DISTINCT FROM message
      AND current_query() ~* 'insert|update|delete|merge' THEN
    IF substring(` + g.codePostgreSQL() + `, '` + statement + `')
        ~ '^ *(with .*[()] *)?(insert +into|update|delete +from|merge +into) ' THEN
      IF NOT EXISTS (SELECT FROM {table}
          WHERE name = lock_name AND inside = txid_current_if_assigned()) THEN
        RAISE '` + callInWriteMessage + `'
          USING ERRCODE = '` + LoneCallSQLState + `';
      END IF;
    END IF;
  END IF;`
}

// checkCommitPostgreSQL returns the statement that creates the function of the deferred trigger. It
// examines a transaction that ends with the message of a direct call without being told to: a
// procedure's COMMIT shows in the context, and the client's only in the text.
//
// The transaction passes if the message has also made the call in a routine, or has a statement
// after its last call. Either may rightly have done nothing, as with an empty batch. Otherwise the
// locks show which tables it has used. Reads count only if the message has several statements.
func (g *Guard) checkCommitPostgreSQL() string {
	call := g.callPatternPostgreSQL()
	return `CREATE OR REPLACE FUNCTION ` + g.helperName("_commit") + `() RETURNS trigger
LANGUAGE plpgsql AS $$
DECLARE
  message text := statement_timestamp();
  context text;
  code text;
  reads_count boolean;
BEGIN
  IF current_setting('coordd.call', true) IS DISTINCT FROM message THEN
    RETURN NULL;
  END IF;
  GET DIAGNOSTICS context = PG_CONTEXT;
  IF strpos(context, chr(10)) > 0 THEN
    RETURN NULL;
  END IF;
  context := set_config('coordd.call', '', true);
  code := ` + g.codePostgreSQL() + `;
  IF code ~ '(^|;) *(begin|start|commit|end|prepare +transaction|set +constraints)' THEN
    RETURN NULL;
  END IF;
  reads_count := code ~ '[a-z].*;.*[a-z]';
  IF NOT reads_count AND current_setting('coordd.in_write', true) = message THEN
    RAISE '` + callInWriteMessage + `'
      USING ERRCODE = '` + LoneCallSQLState + `';
  END IF;
  IF current_setting('coordd.nested', true) = message
      OR code ~ '` + call + `' AND code !~ '` + call + `[^;]*[; ]*$' THEN
    RETURN NULL;
  END IF;
  IF NOT EXISTS (SELECT FROM pg_catalog.pg_locks
      WHERE pid = pg_backend_pid() AND relation >= ` + firstUserOID + ` AND relation <> TG_RELID
        AND relation NOT IN (SELECT indexrelid FROM pg_catalog.pg_index WHERE indrelid = TG_RELID)
        AND mode <> 'SIReadLock'
        AND (reads_count OR mode NOT IN ('AccessShareLock', 'RowShareLock'))) THEN
    RAISE '` + loneCallMessage + `'
      USING ERRCODE = '` + LoneCallSQLState + `';
  END IF;
  RETURN NULL;
END
$$`
}

// firstUserOID is the lowest identifier of an object outside PostgreSQL's catalog.
const firstUserOID = "16384"

// commitTriggerPostgreSQL returns the template of the statement that installs the trigger. Only
// the function assigns to the column name, so the updates of the Go guard do not run it.
//
// The guarded transactions of all locks queue behind a CREATE TRIGGER that waits for an open one,
// which under Keep may never end. So the wait is limited.
func (g *Guard) commitTriggerPostgreSQL() string {
	check := g.helperName("_commit")
	return serialized(`IF NOT EXISTS (SELECT FROM pg_trigger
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
