package guardsql

import "strings"

// warningsMySQL returns a query with a row for each setting of the server that weakens the guard.
// MariaDB skips the comments that begin with !80016.
func warningsMySQL(triggers, idleTimeout bool) string {
	queries := []string{`SELECT 'The binary log is not in the format ROW, so the call cannot detect '
  'a transaction that has read before it. Use ROW or READ COMMITTED, or updates can be lost.'
  AS warning FROM dual WHERE @@log_bin AND @@global.binlog_format <> 'ROW'`}
	if !idleTimeout {
		queries = append(queries, `SELECT 'A stopped holder blocks its successor until wait_timeout, '
  'which is 8 hours or more. Lower it for the connections of holders, or use --idle-timeout.'
  FROM dual WHERE false /*!80016 OR @@global.wait_timeout >= 28800 */`)
	}
	if triggers {
		queries = append(queries, `SELECT 'This account cannot read transactions in the Performance '
  'Schema, so triggers check only that the last call for a lock came from the same connection.'
  FROM dual WHERE false /*!80016 OR NOT @@performance_schema OR NOT EXISTS (
    SELECT 1 FROM information_schema.tables
    WHERE table_schema = 'performance_schema' AND table_name = 'events_transactions_current') */`)
	}
	return strings.Join(queries, "\nUNION ALL ")
}
