package sqlguard

// guardMySQL returns the template of the procedure, from its name on. The insert locks the mark
// without changing it. A failed procedure keeps its changes, so all checks precede the update.
//
// A call must refuse a snapshot that is older than the mark, and must not take one. serverChecks
// leaves that to MariaDB's innodb_snapshot_isolation. No handler can catch its error, so only SET
// STATEMENT restores the variable.
func (g *Guard) guardMySQL(server Server, serverChecks bool) string {
	check := snapshotSteps{update: "SET STATEMENT innodb_snapshot_isolation = ON FOR\n  "}
	if !serverChecks {
		check = g.snapshotStepsMySQL(server)
	}
	identify := transactionMariaDB
	if server == ServerMySQL {
		identify = storeThreadMySQL + ";\n    " + transactionMySQL +
			";\n    SET @coordd_transaction = transaction_id"
	}
	return `{table}(lock_name longblob, lock_token bigint) MODIFIES SQL DATA
COMMENT '` + g.commentMySQL(server) + `'
BEGIN
  DECLARE newest, version, identity bigint;
  DECLARE transaction_id varchar(40);
  DECLARE message varchar(128);` + check.declare + `
  IF coalesce(length(lock_name), 0) NOT BETWEEN 1 AND {max} THEN
    SIGNAL SQLSTATE '22023' SET MESSAGE_TEXT = '` + invalidName + `';
  END IF;
  IF coalesce(lock_token, 0) < 1 THEN
    SIGNAL SQLSTATE '{state}' SET MYSQL_ERRNO = {number},
      MESSAGE_TEXT = '{refusal}no token: the lock is not held';
  END IF;` + requireTransactionMySQL + check.begin + g.options.timeoutsMySQL(server) + `
  INSERT INTO {table} (name, token, advances) VALUES (lock_name, 0, 0)
    ON DUPLICATE KEY UPDATE advances = advances;
  SELECT token, advances, DEFAULT(inside) INTO newest, version, identity
    FROM {table} WHERE name = lock_name LOCK IN SHARE MODE;
  IF newest > lock_token THEN
    SET message = concat('{refusal}token ', lock_token, ' is stale: token ', newest,
      ' was seen{hint}');
    SIGNAL SQLSTATE '{state}' SET MYSQL_ERRNO = {number}, MESSAGE_TEXT = message;
  END IF;` + check.locked + `
  IF identity IS NOT NULL THEN
    ` + identify + `;
    SET @coordd_session = coalesce(@coordd_session, uuid());
    SET identity = ` + insideMySQL + `;
  END IF;
  ` + check.update + `UPDATE {table}
    SET token = lock_token, advances = advances + 1, inside = identity WHERE name = lock_name;
  SET ` + lockVariable + ` = lock_name;` + check.end + `
END`
}

// commentMySQL returns the procedure's comment, which accounts that cannot read its text can see.
func (g *Guard) commentMySQL(server Server) string {
	if !g.options.limitsIdleTime(server) {
		return "coordd guard without an idle timeout"
	}
	return "coordd guard with an idle timeout of " + g.options.idleSeconds() + " s"
}

// requireTransactionMySQL refuses autocommit mode, in which SAVEPOINT does nothing.
const requireTransactionMySQL = `
  BEGIN
    DECLARE EXIT HANDLER FOR 1305 SIGNAL SQLSTATE '` + LoneCallSQLState + `' SET MESSAGE_TEXT =
      '` + loneCallMessage + `';
    SAVEPOINT coordd_call;
    RELEASE SAVEPOINT coordd_call;
  END;`

// snapshotSteps are the parts of the procedure that deal with the transaction's snapshot.
type snapshotSteps struct {
	declare string
	begin   string // before the mark is locked
	locked  string // before it is changed
	update  string // the prefix of the UPDATE
	end     string
}

// snapshotStepsMySQL returns the steps for a server without innodb_snapshot_isolation. Only a plain
// read shows whether a snapshot is old, and at REPEATABLE READ that read takes one. So the
// procedure omits it if the session's status counters prove that there is no snapshot:
//
//   - SAVEPOINT increments Handler_savepoint only if the transaction has used an engine.
//   - If no table was used and no transaction ended since a call that found no snapshot, there
//     still is none. The activity has then grown only by a savepoint and a query of the counters,
//     and the second query measures how much that is. FLUSH STATUS resets the counters, so the time
//     of the last one must be the same too.
//
// Otherwise the procedure refuses REPEATABLE READ. At any other level it reads, because the
// transaction may have chosen REPEATABLE READ without the procedure being able to see that.
func (g *Guard) snapshotStepsMySQL(server Server) snapshotSteps {
	schema, tableUse := "performance_schema", "Handler_external_lock"
	if server == ServerMariaDB {
		schema, tableUse = "information_schema", "Rows_read"
	}
	activities := "'" + tableUse + "', 'Handler_commit', 'Handler_rollback'"
	counters := `SELECT sum(if(variable_name = 'Handler_savepoint', variable_value, 0)),
      sum(if(variable_name IN (` + activities + `), variable_value, 0)),
      sum(if(variable_name = 'Uptime', variable_value, NULL))
        - sum(if(variable_name = 'Uptime_since_flush_status', variable_value, NULL))
    INTO savepoints, activity, flushed_at FROM ` + schema + `.session_status
    WHERE variable_name IN ('Handler_savepoint', 'Uptime', 'Uptime_since_flush_status',
      ` + activities + `);`
	return snapshotSteps{
		declare: `
  DECLARE savepoints, activity, first_savepoints, first_activity bigint;
  DECLARE flushed_at double;
  DECLARE no_snapshot, refused bool;`,
		begin: `
  ` + counters + `
  SET no_snapshot = savepoints = 0;
  IF no_snapshot IS NOT TRUE THEN
    SET first_savepoints = savepoints, first_activity = activity;
    SAVEPOINT coordd_call;
    RELEASE SAVEPOINT coordd_call;
    ` + counters + `
    SET no_snapshot = savepoints = first_savepoints
      OR first_activity - @coordd_activity = activity - first_activity
        AND flushed_at <=> @coordd_flushed_at;` +
			g.refuseLevelMySQL(server) + `
    IF refused AND no_snapshot IS NOT TRUE THEN
      SIGNAL SQLSTATE '25000' SET MESSAGE_TEXT =
        '` + lateCallMessage + `';
    END IF;
  END IF;`,
		locked: `
  IF no_snapshot IS NOT TRUE THEN
    SELECT count(*) = 0 INTO refused FROM {table}
      WHERE name = lock_name AND token = newest AND advances = version;
    IF refused THEN
      SIGNAL SQLSTATE '40001' SET MYSQL_ERRNO = 1020, MESSAGE_TEXT =
        'the snapshot of this transaction is older than the last fenced write; roll back and retry';
    END IF;
  END IF;`,
		end: `
  IF no_snapshot THEN
    ` + counters + `
    SET @coordd_activity = activity, @coordd_flushed_at = flushed_at;
  END IF;`,
	}
}

// lateCallMessage names the session, because the procedure may see only the session's level.
const lateCallMessage = refusal + "at REPEATABLE READ, begin the transaction with all its calls, " +
	"or set it and its session to READ COMMITTED"

// refuseLevelMySQL returns the statements that set the variable refused if the level is REPEATABLE
// READ. Variables show only the session's level. The Performance Schema, if it is readable, shows
// the transaction's own.
//
// MariaDB parses MySQL's procedure too, and lacks its variable before version 11.1, so it reads
// that name as a string.
func (g *Guard) refuseLevelMySQL(server Server) string {
	if server == ServerMariaDB {
		return "\n    SET refused = @@tx_isolation = 'REPEATABLE-READ';"
	}
	level := "/*M! ' */ @@transaction_isolation /*M! ' */"
	if g.options.Server == ServerMariaDB {
		level = "@@transaction_isolation" // the whole procedure is in a comment
	}
	return `
    SET refused = ` + level + ` = 'REPEATABLE-READ';
    IF no_snapshot IS NOT TRUE THEN BEGIN
      DECLARE EXIT HANDLER FOR 1142, 1683, 3182 BEGIN END;
      SELECT coalesce(max(isolation_level = 'REPEATABLE READ'), refused) INTO refused
        FROM performance_schema.events_transactions_current
        WHERE thread_id = ps_current_thread_id() AND state = 'ACTIVE';
    END; END IF;`
}
