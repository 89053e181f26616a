package sqlguard

import (
	"cmp"
	"strconv"
	"time"
)

// idleTimeout returns the idle timeout as a number of units, rounded up.
func (o Options) idleTimeout(unit time.Duration) string {
	timeout := cmp.Or(o.CallIdleTimeout, DefaultCallIdleTimeout)
	return strconv.FormatInt(int64((timeout+unit-1)/unit), 10)
}

func (o Options) idleSeconds() string { return o.idleTimeout(time.Second) }

// timeoutsPostgreSQL returns an expression that limits the transaction's idle time, unless the
// session has a limit. A holder that stops while it receives rows is not idle, so it also limits
// how long sent data may stay unacknowledged.
func (o Options) timeoutsPostgreSQL() string {
	const idle = "'idle_in_transaction_session_timeout'"
	limit := "coalesce(\n      nullif(current_setting(" + idle + "), '0'), '" +
		o.idleTimeout(time.Millisecond) + "ms')"
	return "concat(CASE WHEN current_setting('tcp_user_timeout') = '0' THEN\n" +
		"    set_config('tcp_user_timeout', " + limit + ", true) END,\n" +
		"    set_config(" + idle + ", " + limit + ", true))"
}

// limitsIdleTime reports whether a server of the dialect MySQL gets a timeout. Neither server has
// settings that end with a transaction. MySQL's only timeout also closes the idle connections of a
// pool, so it is changed only on request.
func (o Options) limitsIdleTime(server Server) bool {
	return o.CallIdleTimeout > 0 || o.CallIdleTimeout == 0 && server == ServerMariaDB
}

// timeoutsMySQL returns the statements for a stored program that limit idle write transactions,
// unless the session has a limit.
func (o Options) timeoutsMySQL(server Server) string {
	switch {
	case !o.limitsIdleTime(server):
		return ""
	case server == ServerMariaDB:
		return o.timeoutMariaDB("idle_write_transaction_timeout")
	}
	return "\n  IF " + o.unlimitedMySQL() + " THEN\n    SET SESSION wait_timeout = " +
		o.idleSeconds() + ";\n  END IF;"
}

// unlimitedMySQL returns the condition that the session's wait_timeout is at least the server's
// default of eight hours, and longer than the guard's timeout.
func (o Options) unlimitedMySQL() string {
	return "@@wait_timeout >= 28800 AND @@wait_timeout > " + o.idleSeconds()
}

func (o Options) timeoutMariaDB(variable string) string {
	return `
  IF @@` + variable + ` = 0 AND @@idle_transaction_timeout = 0
      AND @@wait_timeout > ` + o.idleSeconds() + ` THEN
    SET SESSION ` + variable + ` = ` + o.idleSeconds() + `;
  END IF;`
}

// openingMySQL returns the statements with which the Go guard begins a transaction. They set the
// timeout before the mark is locked. MariaDB does that in the statement that sets the transaction's
// label, which saves a round trip. It counts a transaction that only shares the mark as read-only.
func (o Options) openingMySQL(shared bool) []string {
	const label = "SAVEPOINT " + savepoint
	if !o.limitsIdleTime(ServerMariaDB) {
		return []string{label}
	}
	timeouts := o.timeoutsMySQL(ServerMariaDB)
	if shared {
		timeouts += o.timeoutMariaDB("idle_readonly_transaction_timeout")
	}
	statements := []string{"/*M! BEGIN NOT ATOMIC" + timeouts + " */ " + label + " /*M! ; END */"}
	if o.limitsIdleTime(ServerMySQL) {
		statements = append(statements, "SET SESSION wait_timeout = cast(if("+ServerMySQL.isMySQL()+
			" AND "+o.unlimitedMySQL()+", "+o.idleSeconds()+", @@wait_timeout) AS unsigned)")
	}
	return statements
}

// withoutTimeout returns the guard for a transaction that may be idle for any time.
func (g *Guard) withoutTimeout() *Guard {
	unlimited := *g
	unlimited.options.CallIdleTimeout = -1
	unlimited.mark = markStatements(g.dialect, unlimited.options)
	return &unlimited
}
