package sqlguard

import "time"

// The SQL in this file serves both servers. Only MariaDB reads comments that begin with M!, and
// only MySQL reads those that begin with !80016.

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

// snapshotIsCurrent is the condition of SnapshotCheckRead. Migrations look for it in the installed
// function, so it must not change.
const snapshotIsCurrent = "token = seen_token AND advances = seen_advances"

// functionComment identifies the function to accounts that cannot read its text.
const functionComment = "'coordd: sets " + lockVariable + "'"

// functionMySQL returns the template of the function, from its name on. A server with a binary log
// accepts a function that writes only if it is declared DETERMINISTIC.
//
// The insert locks the mark without changing it. For SnapshotCheckRead, a plain SELECT then shows
// the mark in the caller's snapshot, or takes that snapshot, whereas the UPDATE sees the newest
// mark. Otherwise the SELECT is a locking one, which takes no snapshot. Error 1020, "record has
// changed since last read", is what MariaDB's own check raises. No handler can catch that, so only
// SET STATEMENT restores the variable. With FOR UPDATE in the function, MySQL would refuse prepared
// calls of an account that has only EXECUTE.
func (g *Guard) functionMySQL(check SnapshotCheck) string {
	readLock, update, condition := g.dialect.shareLock, "UPDATE", ""
	switch check {
	case SnapshotCheckRead:
		readLock, condition = "", " AND "+snapshotIsCurrent
	case snapshotCheckServer:
		update = "SET STATEMENT innodb_snapshot_isolation = ON FOR\n    UPDATE"
	}
	return `{table}(lock_name longblob, lock_token bigint)
RETURNS bigint DETERMINISTIC MODIFIES SQL DATA COMMENT ` + functionComment + `
BEGIN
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
    FROM {table} WHERE name = lock_name` + readLock + `;
  IF identity IS NOT NULL THEN
    /*!80016 BEGIN
      DECLARE CONTINUE HANDLER FOR 1683, 3182 SET @coordd_thread = NULL;
      SET @coordd_thread = ps_current_thread_id();
    END; */
    ` + transactionMySQL + `;
    SET @coordd_session = coalesce(@coordd_session, uuid());
    SET identity = ` + insideMySQL + `;
  END IF;
  IF seen_token <= lock_token THEN
    ` + update + ` {table} SET token = lock_token, advances = advances + 1, inside = identity
      WHERE name = lock_name AND token <= lock_token` + condition + `;
    IF row_count() = 1 THEN
      SET ` + lockVariable + ` = lock_name;
      RETURN lock_token;
    END IF;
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
