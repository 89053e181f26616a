package sqlguard

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/coordd/coordd/client/guard"
)

// pingInterval is how often the transaction of a [Holding] runs a query. It is shorter than the
// usual idle timeouts of firewalls, proxies and databases.
const pingInterval = 2 * time.Second

// ErrNoLongerHeld is the cause with which [Holding.Context] is canceled if the transaction that
// held the mark ended unexpectedly. A newer token may have entered since.
var ErrNoLongerHeld = errors.New("the transaction that held the lock's mark has ended")

// Holding is an open transaction that keeps a mark from advancing; see [Guard.Keep].
type Holding struct {
	ctx     context.Context
	end     context.CancelCauseFunc
	tx      *sql.Tx
	restore string        // statement that restores the session's timeouts
	done    chan struct{} // closed when keepAlive has returned
	stop    chan struct{}
	release func() error
}

// Keep prevents a newer token from entering until [Holding.Release] is called. Use it for work
// outside the database that must finish before the next holder starts. The holder must have
// entered. Keep occupies one database connection, and in SQLite it blocks all other writers. It
// returns the same errors as [Guard.RunCurrent].
//
// The database's idle transaction timeouts do not apply: they are disabled for this transaction,
// which is also pinged regularly. A suspended process therefore blocks its successor until it
// resumes or exits. If the transaction ends anyway, because the connection broke or an operator
// killed it, the Holding's context is canceled.
func (g *Guard) Keep(ctx context.Context, db DB, fence guard.Fence) (*Holding, error) {
	if err := fence.Validate(); err != nil {
		return nil, err
	}
	var held *Holding
	err := g.retry(ctx, func() error {
		tx, err := g.begin(ctx, db, fence, g.confirm)
		if err != nil {
			return err
		}
		restore, err := g.dialect.disableTimeouts(ctx, tx)
		if err != nil {
			return errors.Join(
				fmt.Errorf("disabling timeouts to hold the mark of %v: %w", fence, err),
				ignoreEnded(tx.Rollback()),
			)
		}
		held = &Holding{tx: tx, restore: restore, done: make(chan struct{}), stop: make(chan struct{})}
		return nil
	})
	if err != nil {
		return nil, err
	}
	held.ctx, held.end = context.WithCancelCause(ctx)
	held.release = sync.OnceValue(held.rollback)
	go held.keepAlive()
	return held, nil
}

// Context returns a context derived from the one passed to Keep. It is also canceled when the
// protection is lost, and context.Cause then wraps [ErrNoLongerHeld]. A lost connection is detected
// within seconds.
func (h *Holding) Context() context.Context { return h.ctx }

// Release allows a newer token to enter. It returns nil if the mark was held without interruption.
// Otherwise it returns an error that wraps [ErrNoLongerHeld], or the cause of the context's
// cancellation, and the work may have overlapped with that of the next holder. Further calls return
// the same result.
func (h *Holding) Release() error { return h.release() }

func (h *Holding) rollback() error {
	close(h.stop)
	<-h.done
	h.ping()
	err := context.Cause(h.ctx)
	if err == nil && h.restore != "" {
		// If this fails, the connection is broken and is not reused.
		_, _ = h.tx.ExecContext(h.ctx, h.restore)
	}
	// Nothing was written. On error the connection is discarded, which releases the row lock.
	_ = h.tx.Rollback()
	h.end(nil)
	return err
}

func (h *Holding) keepAlive() {
	defer close(h.done)
	ticker := time.NewTicker(pingInterval)
	defer ticker.Stop()
	for h.ctx.Err() == nil {
		select {
		case <-h.stop:
			return
		case <-h.ctx.Done():
		case <-ticker.C:
			h.ping()
		}
	}
}

// ping cancels the context if the transaction has ended.
func (h *Holding) ping() {
	ctx, cancel := context.WithTimeout(h.ctx, 2*pingInterval)
	defer cancel()
	var one int
	if err := h.tx.QueryRowContext(ctx, "SELECT 1").Scan(&one); err != nil {
		h.end(fmt.Errorf("%w: %w", ErrNoLongerHeld, err)) // no effect if the context is already done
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
		return disableTimeoutsMariaDB(ctx, tx)
	}
	return "", nil
}

func disableTimeoutsMariaDB(ctx context.Context, tx *sql.Tx) (restore string, err error) {
	limits := []string{
		"idle_transaction_timeout", "idle_write_transaction_timeout", "idle_readonly_transaction_timeout",
	}
	var before [3]int64
	err = tx.QueryRowContext(ctx, "SELECT @@SESSION."+strings.Join(limits, ", @@SESSION.")).
		Scan(&before[0], &before[1], &before[2])
	if err != nil && strings.Contains(text(err), "Error 1193 ") {
		return "", nil // MySQL has no such timeouts
	}
	if err != nil || before == [3]int64{} {
		return "", err
	}
	var off, on []string
	for i, limit := range limits {
		off = append(off, limit+" = 0")
		on = append(on, fmt.Sprintf("%s = %d", limit, before[i]))
	}
	_, err = tx.ExecContext(ctx, "SET SESSION "+strings.Join(off, ", "))
	return "SET SESSION " + strings.Join(on, ", "), err
}
