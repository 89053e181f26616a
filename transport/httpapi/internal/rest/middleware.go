package rest

import (
	"encoding/json"
	"errors"
	"net/http"
	"strconv"
	"time"

	"github.com/coordd/coordd/fsm/command"
)

// A program may mount the API behind middleware that hides the methods of the server's
// ResponseWriter, or that limits the time of a request.

// responseMargin is the time that a shortened wait leaves for its response.
const responseMargin = 2 * time.Second

// fitWait shortens the wait of a request so that its response can still be sent. Otherwise a lock
// could be granted to a client that never learns of it.
func fitWait(w http.ResponseWriter, r *http.Request, g *given) {
	if !g.waits() {
		return
	}
	if deadline, ok := r.Context().Deadline(); ok {
		g.limitWait(time.Until(deadline))
	}
	err := http.NewResponseController(w).SetWriteDeadline(time.Now().Add(writeTimeout))
	server, _ := r.Context().Value(http.ServerContextKey).(*http.Server)
	if errors.Is(err, http.ErrNotSupported) && server != nil && server.WriteTimeout > 0 {
		g.limitWait(server.WriteTimeout)
	}
}

// limitWait shortens the wait of a request that must be answered within the timeout.
func (g *given) limitWait(timeout time.Duration) {
	limitMs := max(1, (timeout - min(timeout/2, responseMargin)).Milliseconds())
	shorten := func(values map[string]any, name string) {
		number, _ := values[name].(json.Number)
		if ms, err := number.Float64(); err == nil && ms > float64(limitMs) {
			values[name] = json.Number(strconv.FormatInt(limitMs, 10))
		}
	}
	if g.body["async"] != true {
		shorten(g.body, "wait_ms")
	}
	shorten(g.body, "timeout_ms")
	shorten(g.query, "block_ms")
}

// checkFlush refuses a stream whose events would never leave the server.
func checkFlush(w http.ResponseWriter) *problem {
	for {
		switch wrapper := w.(type) {
		case http.Flusher, interface{ FlushError() error }:
			return nil
		case interface{ Unwrap() http.ResponseWriter }:
			w = wrapper.Unwrap()
		default:
			return ofCode(command.CodeGeneric, "this server cannot stream events, because its "+
				"middleware wraps the http.ResponseWriter without an Unwrap or Flush method; read pages "+
				"with block_ms instead")
		}
	}
}
