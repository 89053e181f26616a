package poolhttp_test

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/client/clienttest"
	"github.com/coordd/coordd/client/poolhttp"
)

// outcome describes a response as its caller sees it.
func outcome(answer *http.Response, err error) string {
	if err != nil {
		return "aborted"
	}
	defer answer.Body.Close()
	body, err := io.ReadAll(answer.Body)
	if err != nil {
		return "aborted"
	}
	if value := answer.Header.Get(poolhttp.HeaderOutcome); value != "" {
		body = []byte(value)
	}
	return strings.TrimSpace(fmt.Sprintf("%d %s", answer.StatusCode, body))
}

// runSteps acts as a handler. cancel returns when the request has been cancelled.
func runSteps(w http.ResponseWriter, steps string, cancel func()) {
	for step := range strings.FieldsSeq(steps) {
		switch step {
		case "cancel":
			cancel()
		case "write":
			fmt.Fprint(w, "ab")
		case "string":
			_, _ = io.WriteString(w, "ab")
		case "empty":
			_, _ = w.Write(nil)
			_, _ = io.WriteString(w, "")
		case "zero":
			w.Header().Set("Content-Length", "0")
		case "copy":
			_, _ = w.(io.ReaderFrom).ReadFrom(strings.NewReader("ab"))
		case "flush":
			w.(http.Flusher).Flush()
		case "length":
			w.Header().Set("Content-Length", "4")
		case "gzip":
			w.Header().Set("Content-Encoding", "gzip")
		case "trailer":
			w.Header().Set(http.TrailerPrefix+"Status", "cancelled")
		default:
			var status int
			_, _ = fmt.Sscan(step, &status)
			w.WriteHeader(status)
		}
	}
}

// guarded serves handler behind Guard, and behind a middleware that recovers from every panic. The
// handler's second argument ends the worker's session, and waits for the cancellation.
func guarded(
	t *testing.T, cluster *client.Client, handler func(http.ResponseWriter, func()),
) *httptest.Server {
	t.Helper()
	return guardedRequest(t, cluster, func(w http.ResponseWriter, _ *http.Request, cancel func()) {
		handler(w, cancel)
	})
}

// guardedRequest is guarded for a handler that needs its request.
func guardedRequest(
	t *testing.T, cluster *client.Client, handler func(http.ResponseWriter, *http.Request, func()),
) *httptest.Server {
	t.Helper()
	pool := cluster.Pool("users")
	settings := client.PoolSettings{Partitions: 1, Debounce: -1}
	if _, err := pool.Create(t.Context(), settings); err != nil {
		t.Fatal(err)
	}
	worker, err := pool.Join(t.Context(), client.WorkerConfig{ID: "first"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = worker.Close(context.Background()) })
	guard := poolhttp.Guard(worker, byUser,
		http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			handler(w, r, func() {
				_ = worker.Session().Close(t.Context())
				<-r.Context().Done()
			})
		}))
	server := httptest.NewUnstartedServer(
		http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			defer func() { _ = recover() }()
			guard.ServeHTTP(w, r)
		}))
	t.Cleanup(server.Close)
	return server
}

func TestCancelledRequestDoesNotLookComplete(t *testing.T) {
	t.Parallel()
	cluster := clienttest.Start(t).Client()
	for steps, want := range map[string]string{
		"":                           "200",
		"cancel":                     "503 unknown",
		"length gzip cancel":         "503 unknown",
		"103 cancel":                 "503 unknown",
		"200 cancel":                 "aborted",
		"write cancel":               "aborted",
		"string flush cancel flush":  "aborted",
		"copy cancel":                "aborted",
		"length write cancel":        "aborted",
		"length write string cancel": "200 abab",
		"length copy copy cancel":    "200 abab",
		"204 cancel":                 "204",
		"cancel 200":                 "503 unknown",
		"cancel 200 200 empty":       "503 unknown",
		"cancel empty":               "503 unknown",
		"cancel 200 flush":           "aborted",
		"cancel zero 200":            "200",
		"cancel zero empty":          "200",
		"cancel 200 trailer":         "200",
		"cancel 200 write":           "aborted",
		"cancel 200 copy":            "aborted",
		"cancel empty string":        "aborted",
		"cancel 200 gzip 500 write":  "aborted",
		"cancel 200 500":             "aborted",
		"cancel 201":                 "aborted",
		"cancel zero 201":            "201",
		"cancel 201 write":           "aborted",
		"cancel 299 write":           "aborted",
		"cancel 300 write":           "300 ab",
		"500 write cancel":           "500 ab",
		"cancel length write write":  "200 abab",
		"cancel write trailer":       "200 ab",
		"cancel 204":                 "204",
		"cancel 500 write":           "500 ab",
		"write flush cancel string":  "aborted",
		"write cancel copy":          "aborted",
		"200 cancel write":           "aborted",
		"length write cancel write":  "200 abab",
		"cancel length write":        "aborted",
		"write flush cancel trailer": "200 ab",
	} {
		for _, protocol := range []int{1, 2} {
			t.Run(fmt.Sprint(steps, " HTTP", protocol), func(t *testing.T) {
				server := guarded(t, cluster, func(w http.ResponseWriter, cancel func()) {
					_, hijacks := w.(http.Hijacker)
					_, pushes := w.(http.Pusher)
					err := http.NewResponseController(w).SetReadDeadline(time.Time{})
					if hijacks != (protocol == 1) || pushes != (protocol == 2) || err != nil {
						t.Errorf("Hijack: %v, Push: %v, SetReadDeadline: %v", hijacks, pushes, err)
					}
					runSteps(w, steps, cancel)
				})
				server.EnableHTTP2 = protocol == 2
				server.StartTLS()
				if got := outcome(server.Client().Get(server.URL + "?user=x")); got != want {
					t.Errorf("got %q, want %q", got, want)
				}
			})
		}
	}
}

// The buffer holds about 40 rows, so a short stream has sent nothing when it is cancelled.
func TestBufferedStreamIsCompleteOrAborted(t *testing.T) {
	t.Parallel()
	cluster := clienttest.Start(t).Client()
	const rows, never = 500, -1
	line := strings.Repeat("x", 99) + "\n"
	for last, want := range map[int]string{
		never: strings.TrimSpace("200 " + strings.Repeat(line, rows)),
		4:     "aborted", 39: "aborted", 40: "aborted", 400: "aborted",
	} {
		t.Run(fmt.Sprint("cancelled after row ", last), func(t *testing.T) {
			export := func(w http.ResponseWriter, r *http.Request, cancel func()) {
				out := bufio.NewWriter(w)
				defer func() { _ = out.Flush() }()
				for row := 0; row < rows && r.Context().Err() == nil; row++ {
					fmt.Fprint(out, line)
					if row == last {
						cancel()
					}
				}
			}
			server := guardedRequest(t, cluster, export)
			server.Start()
			if got := outcome(server.Client().Get(server.URL + "?user=x")); got != want {
				t.Errorf("got %d bytes, %.20q, want %.20q", len(got), got, want)
			}
		})
	}
}

func TestBufferedStreamThatStopsOnDerivedContextIsAborted(t *testing.T) {
	t.Parallel()
	export := func(w http.ResponseWriter, r *http.Request, cancel func()) {
		ctx, stop := context.WithTimeout(r.Context(), time.Hour)
		defer stop()
		out := bufio.NewWriter(w)
		fmt.Fprintln(out, "the first of many rows")
		cancel()
		<-ctx.Done()
		_ = out.Flush()
	}
	server := guardedRequest(t, clienttest.Start(t).Client(), export)
	server.Start()
	if got := outcome(server.Client().Get(server.URL + "?user=x")); got != "aborted" {
		t.Errorf("got %q", got)
	}
}

func TestLateStatusPrecedesHijack(t *testing.T) {
	server := guarded(t, clienttest.Start(t).Client(), func(w http.ResponseWriter, cancel func()) {
		runSteps(w, "cancel 200", cancel)
		conn, _, _ := w.(http.Hijacker).Hijack()
		fmt.Fprint(conn, "2\r\nab\r\n0\r\n\r\n")
		conn.Close()
	})
	server.Start()
	if got := outcome(server.Client().Get(server.URL + "?user=x")); got != "200 ab" {
		t.Errorf("got %q", got)
	}
}

func TestLateStatusStandsIfMiddlewareCancelled(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	server := guarded(t, clienttest.Start(t).Client(), func(w http.ResponseWriter, _ func()) {
		runSteps(w, "cancel 200", cancel)
	})
	recorder := httptest.NewRecorder()
	server.Config.Handler.ServeHTTP(recorder,
		httptest.NewRequestWithContext(ctx, http.MethodGet, "/?user=x", nil))
	recorder.WriteHeader(http.StatusGatewayTimeout)
	if got := outcome(recorder.Result(), nil); got != "200" {
		t.Errorf("got %q", got)
	}
}

// ginWriter has the methods of Gin's writer that Guard uses. test/routers runs the real one.
type ginWriter struct {
	*httptest.ResponseRecorder
	status  int
	written bool
}

func (w *ginWriter) WriteHeader(status int) { w.status = status }
func (w *ginWriter) Written() bool          { return w.written }
func (w *ginWriter) Status() int            { return w.status }
func (w *ginWriter) Size() int              { return w.Body.Len() }

func (w *ginWriter) WriteHeaderNow() {
	w.written = true
	w.ResponseRecorder.WriteHeader(w.status)
}

func TestStatusIsSentThroughGinWriter(t *testing.T) {
	cluster := clienttest.Start(t).Client()
	for _, bypass := range []bool{false, true} {
		t.Run(fmt.Sprint("bypass=", bypass), func(t *testing.T) {
			gin := &ginWriter{ResponseRecorder: httptest.NewRecorder()}
			server := guarded(t, cluster, func(w http.ResponseWriter, cancel func()) {
				if bypass {
					w = gin
				}
				runSteps(w, "cancel zero 201", cancel)
				w.(interface{ WriteHeaderNow() }).WriteHeaderNow()
			})
			server.Config.Handler.ServeHTTP(gin, httptest.NewRequest(http.MethodGet, "/?user=x", nil))
			if got := outcome(gin.Result(), nil); got != "201" {
				t.Errorf("got %q", got)
			}
		})
	}
}

// Gin lets a handler change its status until the body begins.
func TestErrorReplacesLateStatusInGinWriter(t *testing.T) {
	gin := &ginWriter{ResponseRecorder: httptest.NewRecorder()}
	server := guarded(t, clienttest.Start(t).Client(), func(w http.ResponseWriter, cancel func()) {
		runSteps(w, "cancel 200 500 write", cancel)
	})
	server.Config.Handler.ServeHTTP(gin, httptest.NewRequest(http.MethodGet, "/?user=x", nil))
	if gin.status != http.StatusInternalServerError {
		t.Errorf("the status is %d, want 500", gin.status)
	}
}

func TestSuccessThatReplacesAnErrorInGinWriterIsAborted(t *testing.T) {
	gin := &ginWriter{ResponseRecorder: httptest.NewRecorder()}
	server := guarded(t, clienttest.Start(t).Client(), func(w http.ResponseWriter, cancel func()) {
		runSteps(w, "cancel 500 200 write", cancel)
	})
	server.Config.Handler.ServeHTTP(gin, httptest.NewRequest(http.MethodGet, "/?user=x", nil))
	if !gin.Flushed { // an abort begins with a flush
		t.Error("the response was not aborted")
	}
}

func TestCancelledStreamFailsInHTTP10(t *testing.T) {
	server := guarded(t, clienttest.Start(t).Client(), func(w http.ResponseWriter, cancel func()) {
		runSteps(w, "write flush cancel", cancel)
	})
	server.Start()
	conn, err := net.Dial("tcp", server.Listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	fmt.Fprint(conn, "GET /?user=x HTTP/1.0\r\n\r\n")
	if got := outcome(http.ReadResponse(bufio.NewReader(conn), nil)); got != "aborted" {
		t.Errorf("got %q", got)
	}
}

func TestHijackedConnectionOutlivesCancellation(t *testing.T) {
	var conn net.Conn
	server := guarded(t, clienttest.Start(t).Client(), func(w http.ResponseWriter, cancel func()) {
		runSteps(w, "length 200", nil)
		conn, _, _ = w.(http.Hijacker).Hijack()
		cancel()
	})
	guard := server.Config.Handler
	server.Config.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		guard.ServeHTTP(w, r)
		fmt.Fprint(conn, "late")
		conn.Close()
	})
	server.Start()
	if got := outcome(server.Client().Get(server.URL + "?user=x")); got != "200 late" {
		t.Errorf("got %q", got)
	}
}

func TestMiddlewareAnswersItsOwnCancellation(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	server := guarded(t, clienttest.Start(t).Client(), func(http.ResponseWriter, func()) { cancel() })
	recorder := httptest.NewRecorder()
	server.Config.Handler.ServeHTTP(recorder,
		httptest.NewRequestWithContext(ctx, http.MethodGet, "/?user=x", nil))
	recorder.WriteHeader(http.StatusGatewayTimeout)
	if got := outcome(recorder.Result(), nil); got != "504" {
		t.Errorf("got %q", got)
	}
}

// net/http repeats a GET that gets no response on a connection that was used before.
func TestRequestCancelledByHandOverIsNotResent(t *testing.T) {
	t.Parallel()
	for steps, want := range map[string]string{"cancel": "503 unknown", "write cancel": "aborted"} {
		var leaver atomic.Pointer[client.Worker]
		_, worker, transport := soleWorker(t, func(w http.ResponseWriter, r *http.Request) {
			if worker := leaver.Load(); worker != nil {
				runSteps(w, steps, func() { _ = worker.Leave(r.Context()) })
			}
		})
		var dials atomic.Int32
		transport.Base = &http.Transport{
			DialContext: func(_ context.Context, network, address string) (net.Conn, error) {
				dials.Add(1)
				return net.Dial(network, address)
			},
		}
		web := http.Client{Transport: transport, Timeout: time.Minute}
		if got := outcome(web.Get("http://users/?user=x")); got != "200" {
			t.Fatalf("the first request got %q", got)
		}
		leaver.Store(worker)
		dials.Store(0)
		if got := outcome(web.Get("http://users/?user=x")); got != want || dials.Load() != 0 {
			t.Errorf("%s: got %q after %d new connections, want %q", steps, got, dials.Load(), want)
		}
	}
}
