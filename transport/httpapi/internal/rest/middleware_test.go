package rest

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"time"
)

// opaqueWriter hides the optional methods of a ResponseWriter, as logging middleware often does.
type opaqueWriter struct{ http.ResponseWriter }

type unwrappingWriter struct{ http.ResponseWriter }

func (w unwrappingWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

func TestRequestsBehindMiddleware(t *testing.T) {
	for name, c := range map[string]struct {
		wrap             func(http.Handler) http.Handler
		waitsLong, flush bool
	}{
		"opaque": {wrap: func(next http.Handler) http.Handler {
			return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				next.ServeHTTP(opaqueWriter{w}, r)
			})
		}},
		"timeout": {wrap: func(next http.Handler) http.Handler {
			return http.TimeoutHandler(next, time.Minute, "")
		}},
		"unwrapping": {waitsLong: true, flush: true, wrap: func(next http.Handler) http.Handler {
			return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				next.ServeHTTP(unwrappingWriter{w}, r)
			})
		}},
	} {
		t.Run(name, func(t *testing.T) {
			s := open(t, nil)
			s.server.Close()
			s.server = httptest.NewUnstartedServer(c.wrap(s.api))
			s.server.Config.WriteTimeout = time.Minute
			s.server.Start()

			const path = "/v1/locks/job/acquire"
			s.want(200, "POST", path, `{"ttl_ms":90000}`)
			waiting := s.later(t.Context(), path, `{"ttl_ms":90000,"wait_ms":600000}`)
			s.queued("job", 1)
			s.node.Advance(time.Minute)
			s.node.Advance(time.Minute)
			if got := (<-waiting).status; (got == 200) != c.waitsLong {
				t.Errorf("the wait ended with status %d", got)
			}

			stream, err := s.server.Client().Do(
				s.request(t.Context(), "GET", "/v1/events", "", "Accept", "text/event-stream"))
			if err != nil {
				t.Fatal(err)
			}
			if err := stream.Body.Close(); err != nil || (stream.StatusCode == 200) != c.flush {
				t.Errorf("the stream got %s, %v", stream.Status, err)
			}
		})
	}
}
