package sqlguard

import (
	"strings"
	"time"
)

// The SQL in this file serves both servers. Only MariaDB reads comments that begin with M!, and
// only MySQL reads those that begin with !80016.

// migrationMySQL returns templates. MySQL must drop the function to replace it, so a trivial
// function is created first: an account that may not create functions fails before the drop.
func (g *Guard) migrationMySQL() []string {
	probe, procedure := g.helperName("_probe"), g.helperName("_migrate")
	return []string{
		"DROP FUNCTION IF EXISTS " + probe,
		"CREATE FUNCTION " + probe + "() RETURNS int DETERMINISTIC RETURN 1",
		"DROP FUNCTION " + probe,
		"DROP PROCEDURE IF EXISTS " + procedure,
		g.procedureMySQL(procedure),
		"CALL " + procedure + "(false)",
		"/*M! DO 0 */ /*!80016 DROP FUNCTION IF EXISTS {table} */",
		g.functionMySQL(),
		"CALL " + procedure + "(true)",
		"DROP PROCEDURE " + procedure,
	}
}

// procedureMySQL returns the template of a procedure that runs before and after the function is
// replaced. It keeps existing triggers working. It also restores the grants that MySQL drops with a
// function, if the account may read them.
func (g *Guard) procedureMySQL(name string) string {
	d, table := g.dialect, g.options.Table
	schema := "trigger_schema = database() AND "
	if strings.Contains(table, ".") {
		schema = "" // triggers of any schema can name the table
	}
	return `CREATE PROCEDURE ` + name + `(replaced bool)
BEGIN
  IF NOT replaced THEN
    IF EXISTS (SELECT 1 FROM information_schema.triggers
        WHERE ` + schema + `locate('@coordd_session', action_statement)) THEN
      ` + g.identifyTransactionsMySQL() + `;
    END IF;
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

// identifyTransactionsMySQL returns the statement after which the function stores its transaction's
// identity for triggers, which costs more than the rest of the call. The switch is the default of
// the column inside, because the function reads that for free, and dumps and migrations keep it.
func (g *Guard) identifyTransactionsMySQL() string {
	return "ALTER TABLE " + g.dialect.quoted(g.options.Table) + " ALTER inside SET DEFAULT 0"
}

// transactionMySQL is a block that sets the variable transaction_id to a text that differs for each
// transaction of a connection. Neither server has a function for that. MariaDB counts the
// statements that can end a transaction, and gives NULL outside of one. MySQL numbers transactions
// in the Performance Schema; if that is off or not readable, only the connection is identified.
// Installed triggers of earlier releases compute the same text, so it must not change.
//
// MySQL shares a trigger between connections, and ps_current_thread_id in it keeps the value of the
// first. The function, which is not shared, therefore stores the value in @coordd_thread.
const transactionMySQL = `BEGIN
      /*!80016 DECLARE CONTINUE HANDLER FOR 1142, 1683, 3182 SET transaction_id = 'connection'; */
      SET transaction_id = coalesce(
        /*M! (SELECT concat('', sum(variable_value)) FROM information_schema.session_status
          WHERE @@in_transaction AND variable_name RLIKE concat('^COM_(BEGIN|COMMIT|ROLLBACK$|XA_|',
            '(CREATE|DROP)_(?!TEMP)|TRUNCATE|ALTER_|RENAME_|LOCK_|ANALYZE|CHECK$|OPTIMIZE|REPAIR|',
            'FLUSH|GRANT|REVOKE)')), */
        /*!80016 (SELECT event_id FROM performance_schema.events_transactions_current
          WHERE thread_id = coalesce(@coordd_thread, ps_current_thread_id())
            AND state = 'ACTIVE'), 'connection', */
        NULL);
    END`

// insideMySQL is the value of the column inside for the transaction whose text is in the variable
// transaction_id. It is negative, and so differs from the connection IDs that the Go guard stores.
// The random @coordd_session distinguishes connections, also after a reset of their counters.
const insideMySQL = `-1 - cast(conv(left(sha2(concat(@coordd_session, transaction_id), 256), 15),
      16, 10) AS signed)`

// timeoutsMySQL returns the statements that limit idle transactions, unless the session has a
// limit. Neither server has settings that end with a transaction. MySQL's only timeout also closes
// the idle connections of a pool, so it is changed only on request.
func (g *Guard) timeoutsMySQL() string {
	if g.options.CallIdleTimeout < 0 {
		return ""
	}
	seconds := g.idleTimeout(time.Second)
	statements := `
  /*M! IF @@idle_write_transaction_timeout = 0 AND @@idle_transaction_timeout = 0
      AND @@wait_timeout > ` + seconds + ` THEN
    SET SESSION idle_write_transaction_timeout = ` + seconds + `;
  END IF; */`
	if g.options.CallIdleTimeout > 0 {
		statements += `
  /*!80016 IF @@wait_timeout >= 28800 AND @@wait_timeout > ` + seconds + ` THEN
    SET SESSION wait_timeout = ` + seconds + `;
  END IF; */`
	}
	return statements
}

// functionMySQL returns the template of the function. A server with a binary log accepts a function
// that writes only if it is declared DETERMINISTIC.
//
// The insert locks the mark without changing it. The plain SELECT then shows the mark in the
// caller's snapshot, or takes that snapshot, whereas the UPDATE sees the newest mark. Error 1020,
// "record has changed since last read", is what MariaDB's own snapshot check raises. With FOR
// UPDATE in the function, MySQL would refuse prepared calls of an account that has only EXECUTE.
func (g *Guard) functionMySQL() string {
	const snapshotIsCurrent = "token = seen_token AND advances = seen_advances"
	return `CREATE /*M! OR REPLACE */ FUNCTION {table}(lock_name longblob, lock_token bigint)
RETURNS bigint DETERMINISTIC MODIFIES SQL DATA
BEGIN
  /* With a binary log in the format MIXED or STATEMENT, this function cannot detect a snapshot
     that is older than the mark. Use the format ROW, or the isolation level READ COMMITTED. */
  DECLARE seen_token, seen_advances, newest, identity bigint;
  DECLARE transaction_id varchar(40);
  DECLARE message varchar(128);
  DECLARE CONTINUE HANDLER FOR NOT FOUND SET seen_advances = NULL;
  IF coalesce(length(lock_name), 0) NOT BETWEEN 1 AND {max} THEN
    SIGNAL SQLSTATE '22023' SET MESSAGE_TEXT = 'the name of a lock must have 1 to {max} bytes';
  END IF;
  IF coalesce(lock_token, 0) < 1 THEN
    SIGNAL SQLSTATE '{state}' SET MYSQL_ERRNO = {number},
      MESSAGE_TEXT = '{refusal}no token: the lock is not held';
  END IF;` + g.timeoutsMySQL() + `
  INSERT INTO {table} (name, token, advances) VALUES (lock_name, 0, 0)
    ON DUPLICATE KEY UPDATE advances = advances;
  SELECT token, advances, DEFAULT(inside) INTO seen_token, seen_advances, identity
    FROM {table} WHERE name = lock_name;
  IF identity IS NOT NULL THEN
    /*!80016 BEGIN
      DECLARE CONTINUE HANDLER FOR 1683, 3182 SET @coordd_thread = NULL;
      SET @coordd_thread = ps_current_thread_id();
    END; */
    ` + transactionMySQL + `;
    SET @coordd_session = coalesce(@coordd_session, uuid());
    SET identity = ` + insideMySQL + `;
  END IF;
  UPDATE {table} SET token = lock_token, advances = advances + 1, inside = identity
    WHERE name = lock_name AND token <= lock_token
      AND ` + snapshotIsCurrent + `;
  IF row_count() = 1 THEN
    SET ` + lockVariable + ` = lock_name;
    RETURN lock_token;
  END IF;
  SELECT token INTO newest FROM {table} WHERE name = lock_name LOCK IN SHARE MODE;
  IF newest > lock_token THEN
    SET message = concat('{refusal}token ', lock_token, ' is stale: token ', newest,
      ' was seen{hint}');
    SIGNAL SQLSTATE '{state}' SET MYSQL_ERRNO = {number}, MESSAGE_TEXT = message;
  END IF;
  SIGNAL SQLSTATE '40001' SET MYSQL_ERRNO = 1020, MESSAGE_TEXT =
    'the snapshot of this transaction is older than the last fenced write; roll back and retry';
END`
}

// requireMarkMySQL returns the body of a trigger that rejects a row unless the Go guard or the
// function has advanced a mark in this transaction. lock is an SQL expression for the mark's name.
// Nothing clears inside after the function, so its value must identify the transaction and not only
// the connection. That identity is computed once for each statement, during which now is constant.
func (g *Guard) requireMarkMySQL(lock, message string) string {
	d := g.dialect
	unmarked := `NOT EXISTS (SELECT 1 FROM ` + d.quoted(g.options.Table) + ` WHERE name = ` + lock + `
    AND (inside = CONNECTION_ID() OR inside = @coordd_identity AND @coordd_statement = now(6))
   ` + d.shareLock + `)`
	return `IF ` + unmarked + ` THEN BEGIN
  /* On MySQL without a readable Performance Schema, this trigger checks only that the last call
     for the lock came from the same connection. */
  DECLARE transaction_id varchar(40);
  ` + transactionMySQL + `;
  SET @coordd_statement = now(6), @coordd_identity = ` + insideMySQL + `;
  IF ` + unmarked + ` THEN
    SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = ` + d.text(message) + `;
  END IF;
END; END IF`
}
