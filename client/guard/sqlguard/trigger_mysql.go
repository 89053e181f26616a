package sqlguard

// identifyTransactionsMySQL returns the statement after which the call stores its transaction's
// identity for triggers, which costs more than the rest of the call. The switch is the default of
// the column inside, because the call reads that for free, and dumps and migrations keep it.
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
// first. The procedure, which is not shared, therefore stores the value in @coordd_thread.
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

// requireMarkMySQL returns the body of a trigger that rejects a row unless the Go guard or the
// procedure has advanced a mark in this transaction. lock is an SQL expression for the mark's name.
// Nothing clears inside after the call, so its value must identify the transaction and not only
// the connection. That identity is computed once for each statement, during which now is constant.
//
// In MySQL, the procedure and the trigger can have different definers, of which only one may read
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
