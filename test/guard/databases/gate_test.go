package databases

import (
	"context"
	"database/sql"
	"errors"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/coordd/coordd/client/guard/httpguard"
	"github.com/coordd/coordd/client/guard/sqlguard"
)

// shortLimit returns the connection parameter for a short idle transaction timeout.
func (e engine) shortLimit() string {
	switch {
	case e.dialect == sqlguard.PostgreSQL:
		return "&idle_in_transaction_session_timeout=300ms"
	case e.mariaDB():
		return "&idle_transaction_timeout=1"
	}
	return "&wait_timeout=1"
}

// gated returns an HTTP server behind httpguard, whose database has a short idle timeout.
func (b *bench) gated(handler http.HandlerFunc) *httptest.Server {
	b.Helper()
	db := b.reopen(b.engine.shortLimit())
	guarded, err := httpguard.New(
		httpguard.SQL(db, b.marks),
		httpguard.Options{Lock: httpguard.Fixed("report")},
	)
	if err != nil {
		b.Fatal(err)
	}
	server := httptest.NewServer(guarded.Wrap(handler))
	b.Cleanup(server.Close)
	return server
}

func (b *bench) put(server *httptest.Server, token string) (status int, err error) {
	request, err := http.NewRequestWithContext(b.Context(), http.MethodPut, server.URL, http.NoBody)
	if err != nil {
		return 0, err
	}
	request.Header.Set(httpguard.TokenHeader, token)
	answer, err := server.Client().Do(request)
	if err != nil {
		return 0, err
	}
	return answer.StatusCode, answer.Body.Close()
}

// The gate is a transaction that is idle while the handler runs. The recommended idle timeout must
// not abort it, or the next holder would run concurrently with the current one.
func TestGateSurvivesIdleTransactionTimeout(t *testing.T) {
	eachEngineOf(t, overANetwork, sqlguard.Options{}, func(b *bench) {
		if b.engine.isolation != sql.LevelReadCommitted {
			return // independent of the isolation level
		}
		var mu sync.Mutex
		var wrote []string
		begun := make(chan struct{}, 2)
		server := b.gated(func(_ http.ResponseWriter, request *http.Request) {
			begun <- struct{}{}
			token := request.Header.Get(httpguard.TokenHeader)
			if token == "33" {
				time.Sleep(2500 * time.Millisecond) // longer than the timeout and the check that follows it
			}
			mu.Lock()
			defer mu.Unlock()
			wrote = append(wrote, token)
		})
		var clients sync.WaitGroup
		for _, token := range []string{"33", "34"} {
			clients.Go(func() {
				if status, err := b.put(server, token); status != http.StatusOK {
					b.Errorf("token %s got status %d, %v", token, status, err)
				}
			})
			if token == "33" {
				<-begun
			}
		}
		clients.Wait()
		if !slices.Equal(wrote, []string{"33", "34"}) {
			b.Errorf("writes in the order %v", wrote)
		}
	})
}

// If the transaction is aborted anyway, the request is cancelled and gets no successful response.
func TestRequestIsCancelledWhenGateIsLost(t *testing.T) {
	eachEngineOf(t, overANetwork, sqlguard.Options{}, func(b *bench) {
		if b.engine.isolation != sql.LevelReadCommitted {
			return
		}
		begun, ended := make(chan struct{}), make(chan error, 1)
		server := b.gated(func(writer http.ResponseWriter, request *http.Request) {
			close(begun)
			select {
			case <-request.Context().Done():
				ended <- context.Cause(request.Context())
			case <-time.After(20 * time.Second):
				ended <- errors.New("the request continued without its gate")
			}
			writer.WriteHeader(http.StatusOK)
		})
		answered := make(chan struct{})
		go func() {
			defer close(answered)
			status, err := b.put(server, "33")
			if err == nil {
				b.Errorf("got status %d, want an error", status)
			}
		}()
		<-begun
		b.endIdleTransactions()
		if err := <-ended; !errors.Is(err, sqlguard.ErrNoLongerHeld) {
			b.Errorf("the handler's context ended with: %v", err)
		}
		<-answered
		if status, err := b.put(server, "32"); status != http.StatusPreconditionFailed {
			b.Errorf("an older token got status %d, %v", status, err)
		}
	})
}

func (b *bench) endIdleTransactions() {
	b.Helper()
	if b.engine.dialect == sqlguard.PostgreSQL {
		execute(b.T, b.db, "SELECT pg_terminate_backend(pid) FROM pg_stat_activity"+
			" WHERE datname = current_database() AND state = 'idle in transaction'")
		return
	}
	rows, err := b.db.QueryContext(
		b.Context(),
		"SELECT CONCAT('KILL ', id) FROM information_schema.processlist"+
			" WHERE db = DATABASE() AND id != CONNECTION_ID()",
	)
	if err != nil {
		b.Fatal(err)
	}
	defer func() { _ = rows.Close() }()
	var kills []string
	for rows.Next() {
		var kill string
		if err := rows.Scan(&kill); err != nil {
			b.Fatal(err)
		}
		kills = append(kills, kill)
	}
	if err := rows.Err(); err != nil {
		b.Fatal(err)
	}
	for _, kill := range kills {
		_, _ = b.db.ExecContext(b.Context(), kill) // the connection may already be gone
	}
}
