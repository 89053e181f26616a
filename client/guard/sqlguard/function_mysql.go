package sqlguard

import "time"

// identifyTransactionsMySQL returns the statement after which the function stores its transaction's
// identity for triggers, which costs more than the rest of the call. The switch is the default of
// the column inside, because the function reads that for free, and dumps and migrations keep it.
func (g *Guard) identifyTransactionsMySQL() string {
	return "ALTER TABLE " + g.dialect.quoted(g.options.Table) + " ALTER inside SET DEFAULT 0"
}

// These statements set the variable transaction_id to a text that differs for each
// transaction of a connection. Neither server has a function for that. MariaDB counts the
// statements that can end a transaction, and gives NULL outside of one. MySQL numbers transactions
// in the Performance Schema; if that is off or not readable, only the connection is identified.
// Installed triggers of earlier releases compute the same text, so it must not change.
//
// MySQL shares a trigger between connections, and ps_current_thread_id in it keeps the value of the
// first. The function, which is not shared, therefore stores the value in @coordd_thread.
const (
	transactionMariaDB = `SET transaction_id = (SELECT concat('', sum(variable_value))
      FROM information_schema.session_status
      WHERE @@in_transaction AND variable_name RLIKE concat('^COM_(BEGIN|COMMIT|ROLLBACK$|XA_|',
        '(CREATE|DROP)_(?!TEMP)|TRUNCATE|ALTER_|RENAME_|LOCK_|ANALYZE|CHECK$|OPTIMIZE|REPAIR|',
        'FLUSH|GRANT|REVOKE)'))`
	transactionMySQL = `BEGIN
      DECLARE CONTINUE HANDLER FOR 1142, 1683, 3182 SET transaction_id = 'connection';
      SET transaction_id = coalesce(
        (SELECT event_id FROM performance_schema.events_transactions_current
          WHERE thread_id = coalesce(@coordd_thread, ps_current_thread_id())
            AND state = 'ACTIVE'), 'connection');
    END`
	storeThreadMySQL = `BEGIN
      DECLARE CONTINUE HANDLER FOR 1683, 3182 SET @coordd_thread = NULL;
      SET @coordd_thread = ps_current_thread_id();
    END`
)

// insideMySQL is the value of the column inside for the transaction whose text is in the variable
// transaction_id. It is negative, and so differs from the connection IDs that the Go guard stores.
// The random @coordd_session distinguishes connections, also after a reset of their counters.
const insideMySQL = `-1 - cast(conv(left(sha2(concat(@coordd_session, transaction_id), 256), 15),
      16, 10) AS signed)`

// The variables with which the function limits idle time.
const (
	timeoutMySQL   = "wait_timeout"
	timeoutMariaDB = "idle_write_transaction_timeout"
)

// timeoutsMySQL returns the statements that limit idle transactions, unless the session has a
// limit. Neither server has settings that end with a transaction. MySQL's only timeout also closes
// the idle connections of a pool, so it is changed only on request.
func (g *Guard) timeoutsMySQL(server Server) string {
	if g.options.CallIdleTimeout < 0 || g.options.CallIdleTimeout == 0 && server == ServerMySQL {
		return ""
	}
	variable, unlimited := timeoutMySQL, "@@wait_timeout >= 28800"
	if server == ServerMariaDB {
		variable = timeoutMariaDB
		unlimited = "@@idle_write_transaction_timeout = 0 AND @@idle_transaction_timeout = 0"
	}
	seconds := g.idleTimeout(time.Second)
	return `
  IF ` + unlimited + `
      AND @@wait_timeout > ` + seconds + ` THEN
    SET SESSION ` + variable + ` = ` + seconds + `;
  END IF;`
}

// Migrations recognize the snapshot check of an installed function by these texts, so they must not
// change.
const (
	snapshotIsCurrent = "token = seen_token AND advances = seen_advances"
	refusedLevel      = "REPEATABLE-READ"
	enableServerCheck = "innodb_snapshot_isolation = ON"
)

// refuseLevelMySQL returns the statement of SnapshotCheckIsolation. MariaDB parses MySQL's function
// too, and lacks its variable before version 11.1, so it reads that name as a string.
func (g *Guard) refuseLevelMySQL(server Server) string {
	level := "/*M! ' */ @@transaction_isolation /*M! ' */"
	if server == ServerMariaDB {
		level = "@@tx_isolation"
	} else if g.options.Server == ServerMariaDB {
		level = "@@transaction_isolation" // the whole function is in a comment
	}
	return `
  IF ` + level + ` = '` + refusedLevel + `' THEN
    SIGNAL SQLSTATE '25000' SET MESSAGE_TEXT =
      '{refusal}first run SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED';
  END IF;`
}

// The function's comment describes it to accounts that cannot read its text.
const (
	functionComment = "coordd: sets " + lockVariable
	checkComment    = "; snapshot check "
)

// functionMySQL returns the template of the function, from its name on. A server with a binary log
// accepts a function that writes only if it is declared DETERMINISTIC.
//
// The insert locks the mark without changing it. For SnapshotCheckIsolation, a plain SELECT shows
// the mark in the caller's snapshot, or takes that snapshot, whereas the UPDATE sees the newest
// mark. Otherwise the SELECT is a locking one, which takes no snapshot. Error 1020, "record has
// changed since last read", is what MariaDB's own check raises. No handler can catch that, so only
// SET STATEMENT restores the variable. With FOR UPDATE in the function, MySQL would refuse prepared
// calls of an account that has only EXECUTE.
func (g *Guard) functionMySQL(server Server, check SnapshotCheck) string {
	readLock, update, condition := g.dialect.shareLock, "UPDATE", ""
	refuseLevel := ""
	switch check {
	case SnapshotCheckIsolation:
		// The session's level is not that of a transaction that has chosen its own.
		refuseLevel = g.refuseLevelMySQL(server)
		readLock, condition = "", " AND "+snapshotIsCurrent
	case snapshotCheckServer:
		update = "SET STATEMENT " + enableServerCheck + " FOR\n    UPDATE"
	}
	identify := transactionMariaDB
	if server == ServerMySQL {
		identify = storeThreadMySQL + ";\n    " + transactionMySQL +
			";\n    SET @coordd_transaction = transaction_id"
	}
	return `{table}(lock_name longblob, lock_token bigint)
RETURNS bigint DETERMINISTIC MODIFIES SQL DATA
COMMENT '` + functionComment + checkComment + string(check) + `'
BEGIN
  DECLARE seen_token, seen_advances, newest, identity bigint;
  DECLARE transaction_id varchar(40);
  DECLARE message varchar(128);
  DECLARE lone bool;
  DECLARE CONTINUE HANDLER FOR NOT FOUND SET seen_advances = NULL;
  IF coalesce(length(lock_name), 0) NOT BETWEEN 1 AND {max} THEN
    SIGNAL SQLSTATE '22023' SET MESSAGE_TEXT = '` + invalidName + `';
  END IF;
  IF coalesce(lock_token, 0) < 1 THEN
    SIGNAL SQLSTATE '{state}' SET MYSQL_ERRNO = {number},
      MESSAGE_TEXT = '{refusal}no token: the lock is not held';
  END IF;` + refuseLevel + g.timeoutsMySQL(server) + `
  INSERT INTO {table} (name, token, advances) VALUES (lock_name, 0, 0)
    ON DUPLICATE KEY UPDATE advances = advances;
  SELECT token, advances, DEFAULT(inside) INTO seen_token, seen_advances, identity
    FROM {table} WHERE name = lock_name` + readLock + `;
  IF identity IS NOT NULL THEN
    ` + identify + `;
    SET @coordd_session = coalesce(@coordd_session, uuid());
    SET identity = ` + insideMySQL + `;
  END IF;
  IF seen_token <= lock_token THEN` + g.refuseLoneCallMySQL(server) + `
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
//
// In MySQL, the function and the trigger can have different definers, of which only one may read
// the Performance Schema. The second attempt then identifies just the connection.
func (g *Guard) requireMarkMySQL(lock, message string) string {
	d := g.dialect
	unmarked := `NOT EXISTS (SELECT 1 FROM ` + d.quoted(g.options.Table) + ` WHERE name = ` + lock + `
    AND (inside = CONNECTION_ID() OR inside = @coordd_identity AND @coordd_statement = now(6))
   ` + d.shareLock + `)`
	return `IF ` + unmarked + ` THEN BEGIN
  /* On MySQL without a readable Performance Schema, this trigger checks only that the last call
     for the lock came from the same connection. */
  DECLARE transaction_id varchar(40);
  ` + g.options.Server.either(transactionMySQL, transactionMariaDB) + `
  SET @coordd_statement = now(6), @coordd_identity = ` + insideMySQL + `;
  IF ` + unmarked + ` THEN
    SET transaction_id = if(transaction_id = 'connection', @coordd_transaction, 'connection');
    SET @coordd_identity = ` + insideMySQL + `;
    IF ` + unmarked + ` THEN
      SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = ` + d.text(message) + `;
    END IF;
  END IF;
END; END IF`
}
