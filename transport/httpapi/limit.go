package httpapi

import (
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport"
	"github.com/coordd/coordd/transport/httpapi/internal/rest"
	"github.com/coordd/coordd/transport/internal/handshake"
)

const (
	// minIdleTime is how long a connection is safe after it was accepted or used. It covers a
	// handshake, the end of a response, and the next request of a busy client.
	minIdleTime = time.Second
	// roomInterval is how often a full port checks whether it has room for a new connection.
	roomInterval = 10 * time.Millisecond
	// limitLogInterval is the minimum time between two log lines about the limit.
	limitLogInterval = time.Minute
)

// limiter bounds the connections of a port, and keeps room for health checks.
//
// At the limit, a new connection replaces the connection that has been idle longest. If there is
// none, it uses a reserve, and is closed after one request. Requests to the lock API and for CPU
// profiles may take long, so they are refused before they occupy the reserve.
type limiter struct {
	limit, reserve int
	logger         *slog.Logger
	limited        *prometheus.CounterVec

	mu       sync.Mutex
	conns    map[*limitedConn]struct{}
	requests int // long ones that are running
	logged   time.Time
}

// The values of the label action.
const (
	actionClosed  = "closed"
	actionRefused = "refused"
)

// newLimiter returns a limiter that follows the requests of a server.
func newLimiter(server *http.Server, limit int, logger *slog.Logger) *limiter {
	l := &limiter{
		limit: limit, reserve: max(limit/8, 4), logger: logger, conns: map[*limitedConn]struct{}{},
		limited: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "coordd_http_limited_total",
			Help: "Idle connections that were closed, and requests that were refused, because the " +
				"HTTP port was at its connection limit.",
		}, []string{"action"}),
	}
	l.limited.WithLabelValues(actionClosed)
	l.limited.WithLabelValues(actionRefused)
	next, nextContext := server.Handler, server.ConnContext
	server.ConnContext = func(ctx context.Context, conn net.Conn) context.Context {
		ctx = nextContext(ctx, conn)
		if secured, ok := conn.(*tls.Conn); ok {
			conn = handshake.Raw(secured)
		}
		return context.WithValue(ctx, limitedConnKey{}, conn)
	}
	server.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		l.serve(w, r, next)
	})
	return l
}

type limitedConnKey struct{}

func (l *limiter) serve(w http.ResponseWriter, r *http.Request, next http.Handler) {
	conn, ok := r.Context().Value(limitedConnKey{}).(*limitedConn)
	if !ok { // the program serves the handler itself
		next.ServeHTTP(w, r)
		return
	}
	long := rest.Serves(r.URL.Path) || r.URL.Path == cpuProfilePath
	l.mu.Lock()
	_, open := l.conns[conn]
	overLimit, refused := len(l.conns) > l.limit, long && l.requests >= l.limit
	conn.used = time.Now()
	if open && long && !refused {
		l.requests++
		conn.requests++
		defer l.finish(conn)
	}
	l.mu.Unlock()
	if overLimit {
		w.Header().Set("Connection", "close")
	}
	switch {
	case !open: // the client cannot get a response, so the request must have no effect
		panic(http.ErrAbortHandler)
	case refused:
		l.count(actionRefused)
		rest.WriteProblem(w, transport.OutcomeOf(command.CodeBusy), fmt.Sprintf("all %d HTTP "+
			"connections of this node are in use; nothing was done; retry after a pause", l.limit))
	default:
		next.ServeHTTP(w, r)
	}
}

func (l *limiter) finish(conn *limitedConn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.requests--
	conn.requests--
	conn.used = time.Now()
}

// admit adds a connection if there is room. The caller must close idle, unless it is nil.
func (l *limiter) admit(conn *limitedConn) (admitted bool, idle *limitedConn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	if len(l.conns) >= l.limit {
		for c := range l.conns {
			if c.requests == 0 && now.Sub(c.used) >= minIdleTime &&
				(idle == nil || c.used.Before(idle.used)) {
				idle = c
			}
		}
		delete(l.conns, idle)
	}
	if admitted = len(l.conns) < l.limit+l.reserve; admitted {
		conn.used, l.conns[conn] = now, struct{}{}
	}
	return admitted, idle
}

// count records an effect of the limit in the metric and in the log.
func (l *limiter) count(action string) {
	l.limited.WithLabelValues(action).Inc()
	l.mu.Lock()
	due := time.Since(l.logged) >= limitLogInterval
	if due {
		l.logged = time.Now()
	}
	l.mu.Unlock()
	if due {
		l.logger.Warn("the HTTP port is at its connection limit; it closes idle connections, and "+
			"refuses requests if none is idle", "limit", l.limit, "action", action)
	}
}

// listen returns a listener whose connections count toward the limit.
func (l *limiter) listen(inner net.Listener) net.Listener {
	listener := &limitedListener{Listener: inner, limiter: l}
	listener.open, listener.cancel = context.WithCancel(context.Background())
	return listener
}

type limitedListener struct {
	net.Listener
	limiter *limiter
	open    context.Context
	cancel  context.CancelFunc
}

// Accept implements net.Listener. If the reserve is full too, it waits for up to minIdleTime.
func (l *limitedListener) Accept() (net.Conn, error) {
	raw, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	conn := &limitedConn{Conn: raw, limiter: l.limiter}
	for {
		admitted, idle := l.limiter.admit(conn)
		if idle != nil {
			_ = idle.Close()
			l.limiter.count(actionClosed)
		}
		if admitted {
			return conn, nil
		}
		select {
		case <-time.After(roomInterval):
		case <-l.open.Done():
			_ = raw.Close()
			return nil, net.ErrClosed
		}
	}
}

// Close implements net.Listener.
func (l *limitedListener) Close() error {
	l.cancel()
	return l.Listener.Close()
}

type limitedConn struct {
	net.Conn
	limiter *limiter

	// The limiter's mutex guards these fields.
	requests int       // long ones that are running
	used     time.Time // when it was accepted, or a request last began or ended
}

// Close implements net.Conn.
func (c *limitedConn) Close() error {
	err := c.Conn.Close()
	c.limiter.mu.Lock()
	defer c.limiter.mu.Unlock()
	delete(c.limiter.conns, c)
	return err
}
