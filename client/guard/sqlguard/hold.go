package sqlguard

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/coordd/coordd/client/guard"
)

// pingInterval is how often the transaction of a [Holding] runs a query. It is shorter than the
// usual idle timeouts of firewalls, proxies and databases.
const pingInterval = 2 * time.Second

// statementTimeout limits the statements of a [Holding]. The drivers close the connection then.
const statementTimeout = 2 * pingInterval

// ErrNoLongerHeld is the cause with which [Holding.Context] is canceled if the transaction that
// held the mark ended unexpectedly. A newer token may have entered since.
var ErrNoLongerHeld = errors.New("the transaction that held the lock's mark has ended")

// Holding is an open transaction that keeps a mark from advancing; see [Guard.Keep].
type Holding struct {
	ctx     context.Context
	end     context.CancelCauseFunc
	tx      *sql.Tx
	endTx   context.CancelFunc // of the transaction's context
	lost    error              // why the transaction ended early; set by ping
	restore string             // statement that restores the session's timeouts
	done    chan struct{}      // closed when keepAlive has returned
	stop    chan struct{}
	release func() error
}

// Keep prevents a newer token from entering until [Holding.Release] is called. Use it for work
// outside the database that must finish before the next holder starts. The holder must have
// entered. Keep occupies one database connection, and in SQLite it blocks all other writers. It
// returns the same errors as [Guard.RunCurrent].
//
// ctx limits the wait for the mark. The mark stays held after ctx has ended, because the work may
// still be running, so Release must always be called.
//
// The database's idle transaction timeouts do not apply: they are disabled for this transaction,
// which is also pinged regularly. A suspended process therefore blocks its successor until it
// resumes or exits. If the transaction ends anyway, because the connection broke or an operator
// killed it, the Holding's context is canceled.
func (g *Guard) Keep(ctx context.Context, db DB, fence guard.Fence) (*Holding, error) {
	if _, err := fence.Split(); err != nil {
		return nil, err
	}
	g = g.withoutTimeout()
	var held *Holding
	err := g.retry(ctx, func() (err error) {
		held, err = g.keep(ctx, db, fence)
		return err
	})
	if err != nil {
		return nil, err
	}
	held.ctx, held.end = context.WithCancelCause(ctx)
	held.release = sync.OnceValue(held.rollback)
	go held.keepAlive()
	return held, nil
}

// keep begins the transaction of a Holding. database/sql rolls a transaction back when its context
// ends, so that context follows ctx only until the mark is held.
func (g *Guard) keep(ctx context.Context, db DB, fence guard.Fence) (*Holding, error) {
	if ctx.Err() != nil {
		return nil, fmt.Errorf("waiting for the mark of %v: %w", fence, ctx.Err())
	}
	detached, endTx := context.WithCancel(context.WithoutCancel(ctx))
	detach := context.AfterFunc(ctx, endTx)
	tx, err := g.begin(detached, db, fence, g.confirming())
	if !detach() {
		err = fmt.Errorf("waiting for the mark of %v: %w", fence, ctx.Err())
	}
	if err != nil {
		endTx()
		return nil, err
	}
	held := &Holding{tx: tx, endTx: endTx, done: make(chan struct{}), stop: make(chan struct{})}
	limited, cancel := context.WithTimeout(detached, statementTimeout)
	defer cancel()
	if held.restore, err = g.dialect.disableTimeouts(limited, tx); err != nil {
		held.closeTx()
		return nil, fmt.Errorf("disabling timeouts to hold the mark of %v: %w", fence, err)
	}
	return held, nil
}

// Context returns a context derived from the one passed to Keep. It is also canceled when the
// protection is lost, and context.Cause then wraps [ErrNoLongerHeld]. A lost connection is detected
// within seconds.
func (h *Holding) Context() context.Context { return h.ctx }

// Release allows a newer token to enter. It returns nil if the mark was held without interruption.
// Otherwise it returns an error that wraps [ErrNoLongerHeld], and the work may have overlapped
// with that of the next holder. Further calls return the same result.
func (h *Holding) Release() error { return h.release() }

func (h *Holding) rollback() error {
	close(h.stop)
	<-h.done
	h.ping()
	h.closeTx()
	h.end(nil)
	return h.lost
}

// closeTx restores the session's timeouts and ends the transaction.
func (h *Holding) closeTx() {
	defer h.endTx()
	if h.restore != "" {
		ctx, cancel := context.WithTimeout(context.Background(), statementTimeout)
		defer cancel()
		// If this fails, the connection is broken and is not reused.
		_, _ = h.tx.ExecContext(ctx, h.restore)
	}
	// Nothing was written. On error the connection is discarded, which releases the row lock.
	_ = h.tx.Rollback()
}

func (h *Holding) keepAlive() {
	defer close(h.done)
	ticker := time.NewTicker(pingInterval)
	defer ticker.Stop()
	for h.lost == nil {
		select {
		case <-h.stop:
			return
		case <-ticker.C:
			h.ping()
		}
	}
}

// ping cancels the context if the transaction has ended.
func (h *Holding) ping() {
	if h.lost != nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), statementTimeout)
	defer cancel()
	var one int
	if err := h.tx.QueryRowContext(ctx, "SELECT 1").Scan(&one); err != nil {
		h.lost = fmt.Errorf("%w: %w", ErrNoLongerHeld, err)
		h.end(h.lost)
	}
}

// disableTimeouts disables the idle and duration timeouts for one transaction. It returns the
// statement that restores them for the session, or "" if they are restored automatically.
func (d *dialect) disableTimeouts(ctx context.Context, tx *sql.Tx) (restore string, err error) {
	switch d {
	case PostgreSQL.dialect:
		_, err := tx.ExecContext(ctx, "SELECT set_config(name, '0', true) FROM pg_settings"+
			" WHERE name IN ('idle_in_transaction_session_timeout', 'transaction_timeout')")
		return "", err
	case MySQL.dialect:
		return disableTimeoutsMySQL(ctx, tx)
	}
	return "", nil
}

// longestTimeouts has the values that disable the idle timeouts of MySQL and MariaDB. wait_timeout
// cannot be switched off, and gets the most that every platform accepts, in seconds.
var longestTimeouts = map[string]int64{
	"wait_timeout": 2147483, "idle_transaction_timeout": 0,
	"idle_write_transaction_timeout": 0, "idle_readonly_transaction_timeout": 0,
}

// disableTimeoutsMySQL returns the statement that restores the timeouts even if it fails.
func disableTimeoutsMySQL(ctx context.Context, tx *sql.Tx) (restore string, err error) {
	names := slices.Sorted(maps.Keys(longestTimeouts))
	before, err := sessionValues(ctx, tx, names)
	if strings.Contains(text(err), "Error 1193 ") { // MySQL lacks those of MariaDB
		names = []string{"wait_timeout"}
		before, err = sessionValues(ctx, tx, names)
	}
	if err != nil {
		return "", err
	}
	var off, on []string
	for i, name := range names {
		off = append(off, fmt.Sprintf("%s = %d", name, longestTimeouts[name]))
		on = append(on, fmt.Sprintf("%s = %d", name, before[i]))
	}
	_, err = tx.ExecContext(ctx, "SET SESSION "+strings.Join(off, ", "))
	return "SET SESSION " + strings.Join(on, ", "), err
}

func sessionValues(ctx context.Context, tx *sql.Tx, names []string) ([]int64, error) {
	values, targets := make([]int64, len(names)), make([]any, len(names))
	for i := range values {
		targets[i] = &values[i]
	}
	query := "SELECT @@SESSION." + strings.Join(names, ", @@SESSION.")
	return values, tx.QueryRowContext(ctx, query).Scan(targets...)
}
