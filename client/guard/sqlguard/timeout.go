package sqlguard

import (
	"cmp"
	"context"
	"database/sql"
	"strconv"
	"strings"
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
		return o.timeoutMariaDB(idleWrite, "")
	}
	return "\n  IF " + o.unlimitedMySQL() + " THEN\n    SET SESSION wait_timeout = " +
		o.idleSeconds() + ";\n  END IF;"
}

// unlimitedMySQL returns the condition that the session's wait_timeout is at least the server's
// default of eight hours, and longer than the guard's timeout.
func (o Options) unlimitedMySQL() string {
	return "@@wait_timeout >= 28800 AND @@wait_timeout > " + o.idleSeconds()
}

// MariaDB's timeouts. It counts a transaction that only shares the mark as read-only.
const (
	idleWrite    = "idle_write_transaction_timeout"
	idleReadOnly = "idle_readonly_transaction_timeout"
)

// timeoutMariaDB returns the statement that sets a timeout, after the assignments in also.
func (o Options) timeoutMariaDB(variable, also string) string {
	return `
  IF @@` + variable + ` = 0 AND @@idle_transaction_timeout = 0
      AND @@wait_timeout > ` + o.idleSeconds() + ` THEN
    SET ` + also + `SESSION ` + variable + ` = ` + o.idleSeconds() + `;
  END IF;`
}

// openingMySQL returns the statements with which the Go guard begins a transaction. They run first,
// set the timeouts, and save the former values for closingMySQL. MariaDB does all that in one
// statement, which saves a round trip.
func (o Options) openingMySQL(first string, timeouts ...string) []string {
	if !o.limitsIdleTime(ServerMariaDB) {
		return []string{first}
	}
	var block strings.Builder
	for _, variable := range timeouts {
		block.WriteString(o.timeoutMariaDB(variable, "@coordd_"+variable+" = 0, "))
	}
	statements := []string{inBlockMariaDB(block.String(), first)}
	if o.limitsIdleTime(ServerMySQL) {
		unlimited := ServerMySQL.isMySQL() + " AND " + o.unlimitedMySQL()
		statements = append(statements, "SET @coordd_wait_timeout = if("+unlimited+
			", @@wait_timeout, @coordd_wait_timeout), SESSION wait_timeout = cast(if("+unlimited+", "+
			o.idleSeconds()+", @@wait_timeout) AS unsigned)")
	}
	return statements
}

// closingMySQL returns the statement that restores the timeouts of openingMySQL, if there are any.
func (o Options) closingMySQL() string {
	if !o.limitsIdleTime(ServerMariaDB) {
		return ""
	}
	restore := func(variable string) string {
		return "SESSION " + variable + " = cast(coalesce(@coordd_" + variable + ", @@" + variable +
			") AS unsigned), @coordd_" + variable + " = NULL"
	}
	last := doNothingMySQL
	if o.limitsIdleTime(ServerMySQL) {
		last = "SET " + restore("wait_timeout")
	}
	return inBlockMariaDB(" SET "+restore(idleWrite)+", "+restore(idleReadOnly)+";", last)
}

const doNothingMySQL = "DO 0"

// inBlockMariaDB returns a statement that runs last, and in MariaDB other statements before it.
func inBlockMariaDB(statements, last string) string {
	return "/*M! BEGIN NOT ATOMIC" + statements + " */ " + last + " /*M! ; END */"
}

// restoreTimeouts keeps the timeouts of a transaction that has ended from applying to later uses of
// its connection. Before the commit that would let a stopped holder keep the mark.
func (g *Guard) restoreTimeouts(ctx context.Context, db DB) {
	conn, ok := db.(*sql.Conn)
	if !ok || g.mark.closing == "" {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), statementTimeout)
	defer cancel()
	// If this fails, the connection is broken and is not reused.
	_, _ = conn.ExecContext(ctx, g.mark.closing)
}

// withoutTimeout returns the guard for a transaction that may be idle for any time.
func (g *Guard) withoutTimeout() *Guard {
	unlimited := *g
	unlimited.options.CallIdleTimeout = -1
	unlimited.mark = markStatements(g.dialect, unlimited.options)
	return &unlimited
}
