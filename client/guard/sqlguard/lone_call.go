package sqlguard

import "strings"

// LoneCallSQLState is the code with which the guard of [Guard.Migration] refuses a call that
// protects nothing: one that autocommit mode commits by itself, and in PostgreSQL also one that is
// part of a write.
const LoneCallSQLState = "25P01"

const (
	loneCallMessage = refusal +
		"the call protects only its own transaction; send BEGIN first or turn autocommit off"
	callInWriteMessage = refusal + "the call does not protect a write that contains it; " +
		"send BEGIN, then the call alone, and then the write"
)

// codePostgreSQL is an expression for the client's message without strings and comments. Migration
// tools scan the patterns of this file, so these have no backslash, no comment and no colon.
const codePostgreSQL = `regexp_replace(lower(coalesce(current_query(), '')),
      '''[^'']*''|[$][a-z_]*[$].*[$][a-z_]*[$]|/[*]([^*]|[*]+[^*/])*[*]+/|[-][-][^' || chr(10) ||
      ']*|[^!-~]', ' ', 'g')`

// noteCallPostgreSQL is the end of the function. A function cannot see whether it is in a
// transaction block, so it notes the time of its message for the trigger, which runs at the commit.
//
// The call is direct if no function of the user lies between it and the client's statement. A
// command number above 0 in a transaction that has written nothing shows that a write has begun.
const noteCallPostgreSQL = `
  setting := set_config('coordd.call', message, true);
  setting := set_config('coordd.command', cast(command AS text), true);
  IF NOT direct THEN
    setting := set_config('coordd.nested', message, true);
  ELSIF first_write AND command > 0 AND read_committed THEN
    setting := set_config('coordd.in_write', message, true);
  END IF;`

// refuseCallInWritePostgreSQL returns the statements that refuse a call inside a write, which has
// taken its snapshot before the call waits for the former holder. That is harmless if the
// transaction has the mark already, and above READ COMMITTED, where the server checks the snapshot.
//
// Within a transaction block, a running write leaves the same traces as an earlier one, so only the
// text can tell them apart. It is examined once for each message, and passes in case of doubt.
func (g *Guard) refuseCallInWritePostgreSQL() string {
	name := strings.ToLower(unqualified(g.options.Table))
	statement := `[^;]*[^;a-z0-9_]` + name + `"? *[(][^;]*`
	return `
  IF direct AND read_committed AND current_setting('coordd.call', true) IS DISTINCT FROM message
      AND current_query() ~* 'insert|update|delete|merge' THEN
    IF substring(` + codePostgreSQL + `, '` + statement + `')
        ~ '^ *(with .*[()] *)?(insert +into|update|delete +from|merge +into)[ "]' THEN
      IF NOT EXISTS (SELECT FROM {table}
          WHERE name = lock_name AND inside = txid_current_if_assigned()) THEN
        RAISE '` + callInWriteMessage + `'
          USING ERRCODE = '` + LoneCallSQLState + `';
      END IF;
    END IF;
  END IF;`
}

// checkCommitPostgreSQL returns the statement that creates the function of the deferred trigger. It
// examines a transaction that ends with the message of a call without being told to: a procedure's
// COMMIT shows in the context, and the client's only in the text.
//
// The locks of such a transaction show which tables it has used. Reads count only if they can have
// followed the call, in a later statement of the message or of the user's function.
//
// A write whose error that function has caught leaves no lock, but has used up a command number.
// Only another write shows the current number.
func (g *Guard) checkCommitPostgreSQL() string {
	return `CREATE OR REPLACE FUNCTION ` + g.helperName("_commit") + `() RETURNS trigger
LANGUAGE plpgsql AS $$
DECLARE
  message text := statement_timestamp();
  context text;
  code text;
  reads_count boolean;
  command bigint;
BEGIN
  IF current_setting('coordd.call', true) IS DISTINCT FROM message THEN
    RETURN NULL;
  END IF;
  GET DIAGNOSTICS context = PG_CONTEXT;
  IF strpos(context, chr(10)) > 0 THEN
    RETURN NULL;
  END IF;
  context := set_config('coordd.call', '', true);
  code := ` + codePostgreSQL + `;
  IF code ~ '(^|;) *(begin|start|commit|end|prepare +transaction|set +constraints)' THEN
    RETURN NULL;
  END IF;
  reads_count := code ~ '[a-z].*;.*[a-z]';
  IF NOT reads_count AND current_setting('coordd.in_write', true) = message THEN
    RAISE '` + callInWriteMessage + `'
      USING ERRCODE = '` + LoneCallSQLState + `';
  END IF;
  reads_count := reads_count OR current_setting('coordd.nested', true) = message;
  IF NOT EXISTS (SELECT FROM pg_catalog.pg_locks
      WHERE pid = pg_backend_pid() AND relation >= ` + firstUserOID + ` AND relation <> TG_RELID
        AND relation NOT IN (SELECT indexrelid FROM pg_catalog.pg_index WHERE indrelid = TG_RELID)
        AND mode <> 'SIReadLock'
        AND (reads_count OR mode NOT IN ('AccessShareLock', 'RowShareLock'))) THEN
    IF current_setting('coordd.nested', true) = message
        AND has_table_privilege(TG_RELID, 'UPDATE') THEN
      EXECUTE concat('UPDATE ', cast(TG_RELID AS regclass), ' SET advances = advances',
        ' WHERE name = ', quote_literal(NEW.name),
        ' RETURNING cast(cast(cmin AS text) AS bigint)') INTO command;
      IF command > cast(current_setting('coordd.command') AS bigint) + 1 THEN
        RETURN NULL;
      END IF;
    END IF;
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
