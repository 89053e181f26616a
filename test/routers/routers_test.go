package routers

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	coder "github.com/coder/websocket"
	"github.com/gin-gonic/gin"
	"github.com/go-chi/chi/v5"
	chimiddleware "github.com/go-chi/chi/v5/middleware"
	gorilla "github.com/gorilla/websocket"
	"github.com/labstack/echo/v4"
	echomiddleware "github.com/labstack/echo/v4/middleware"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/client/clienttest"
	"github.com/coordd/coordd/client/poolhttp"
)

type middleware = func(http.Handler) http.Handler

func withGin(next http.Handler, use ...gin.HandlerFunc) http.Handler {
	gin.SetMode(gin.ReleaseMode)
	engine := gin.New()
	engine.Use(gin.RecoveryWithWriter(io.Discard)).Use(use...).Any("/", gin.WrapH(next))
	return engine
}

func withEcho(next http.Handler, use ...echo.MiddlewareFunc) http.Handler {
	engine := echo.New()
	engine.Use(echomiddleware.Recover())
	engine.Any("/", echo.WrapHandler(next), use...)
	return engine
}

func withChi(next http.Handler) http.Handler {
	router := chi.NewRouter()
	router.Use(chimiddleware.Recoverer, func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			next.ServeHTTP(chimiddleware.NewWrapResponseWriter(w, r.ProtoMajor), r) // as its logger does
		})
	})
	router.Handle("/", next)
	return router
}

// ginMiddleware is the setup in which the handler does not get the writer that Guard passes on.
const ginMiddleware = "Gin middleware"

var setups = map[string]func(guard middleware, h http.Handler) http.Handler{
	"no router":   func(guard middleware, h http.Handler) http.Handler { return guard(h) },
	"around Gin":  func(guard middleware, h http.Handler) http.Handler { return guard(withGin(h)) },
	"inside Gin":  func(guard middleware, h http.Handler) http.Handler { return withGin(guard(h)) },
	"around Echo": func(guard middleware, h http.Handler) http.Handler { return guard(withEcho(h)) },
	"inside Echo": func(guard middleware, h http.Handler) http.Handler { return withEcho(guard(h)) },
	"around chi":  func(guard middleware, h http.Handler) http.Handler { return guard(withChi(h)) },
	"inside chi":  func(guard middleware, h http.Handler) http.Handler { return withChi(guard(h)) },
	"Echo middleware": func(guard middleware, h http.Handler) http.Handler {
		return withEcho(h, echo.WrapMiddleware(guard))
	},
	ginMiddleware: func(guard middleware, h http.Handler) http.Handler {
		return withGin(h, func(c *gin.Context) {
			guard(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
				c.Request = r
				c.Next()
			})).ServeHTTP(c.Writer, c.Request)
			c.Abort()
		})
	},
}

// A handler calls cancel to end the worker's session. It returns when the request is cancelled.
type handler func(w http.ResponseWriter, r *http.Request, cancel func())

// serve runs h behind Guard in one of the setups, and returns the server's URL.
func serve(t *testing.T, cluster *client.Client, setup string, h handler) string {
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
	guard := func(next http.Handler) http.Handler {
		return poolhttp.Guard(worker, func(*http.Request) (string, bool) { return "key", true }, next)
	}
	server := httptest.NewServer(setups[setup](guard,
		http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			h(w, r, func() {
				_ = worker.Session().Close(t.Context())
				<-r.Context().Done()
			})
		})))
	t.Cleanup(server.Close)
	return server.URL
}

// post describes a response as its caller sees it.
func post(url string) string {
	answer, err := http.Post(url, "", nil)
	if err != nil {
		return "aborted"
	}
	defer answer.Body.Close()
	body, err := io.ReadAll(answer.Body)
	if err != nil {
		return "aborted"
	}
	if outcome := answer.Header.Get("Coordd-Pool-Outcome"); outcome != "" {
		body = []byte(outcome)
	}
	return strings.TrimSpace(fmt.Sprintf("%d %s", answer.StatusCode, body))
}

func runSteps(w http.ResponseWriter, steps string, cancel func()) {
	for step := range strings.FieldsSeq(steps) {
		switch step {
		case "cancel":
			cancel()
		case "write":
			fmt.Fprint(w, "ab")
		case "flush":
			_ = http.NewResponseController(w).Flush()
		case "length":
			w.Header().Set("Content-Length", "2")
		case "abort":
			abortStream(w)
		default:
			var status int
			_, _ = fmt.Sscan(step, &status)
			w.WriteHeader(status)
		}
	}
}

// abortStream ends a stream as docs/reference/workers.md shows.
func abortStream(w http.ResponseWriter) {
	controller := http.NewResponseController(w)
	_ = controller.Flush()
	_ = controller.SetWriteDeadline(time.Unix(1, 0))
	panic(http.ErrAbortHandler)
}

func TestResponses(t *testing.T) {
	cluster := clienttest.Start(t).Client()
	for setup := range setups {
		for steps, want := range map[string]string{
			"":                               "200",
			"201 write":                      "201 ab",
			"cancel":                         "503 unknown",
			"cancel 200":                     "503 unknown",
			"cancel 200 write":               "aborted",
			"cancel length 200 write":        "200 ab",
			"cancel 500 write":               "500 ab",
			"length 201 write cancel":        "201 ab",
			"write flush cancel":             "aborted",
			"write flush cancel write":       "aborted",
			"write flush cancel write abort": "aborted",
			"cancel write abort":             "aborted",
		} {
			t.Run(setup+"/"+steps, func(t *testing.T) {
				url := serve(t, cluster, setup, func(w http.ResponseWriter, _ *http.Request, cancel func()) {
					runSteps(w, steps, cancel)
				})
				if got := post(url); got != want {
					t.Errorf("got %q, want %q", got, want)
				}
			})
		}
	}
}

// Each handler sends one message, is cancelled, and sends another.
var webSocketHandlers = map[string]handler{
	"coder": func(w http.ResponseWriter, r *http.Request, cancel func()) {
		conn, err := coder.Accept(w, r, nil)
		if err != nil {
			return
		}
		defer func() { _ = conn.Close(coder.StatusGoingAway, "") }()
		_ = conn.Write(r.Context(), coder.MessageText, []byte("hello"))
		cancel()
		_ = conn.Write(context.WithoutCancel(r.Context()), coder.MessageText, []byte("bye"))
	},
	"gorilla": func(w http.ResponseWriter, r *http.Request, cancel func()) {
		conn, err := new(gorilla.Upgrader).Upgrade(w, r, nil)
		if err != nil {
			return
		}
		defer func() { _ = conn.Close() }()
		_ = conn.WriteMessage(gorilla.TextMessage, []byte("hello"))
		cancel()
		_ = conn.WriteMessage(gorilla.TextMessage, []byte("bye"))
	},
}

func TestWebSockets(t *testing.T) {
	cluster := clienttest.Start(t).Client()
	for setup := range setups {
		for library, h := range webSocketHandlers {
			t.Run(setup+"/"+library, func(t *testing.T) {
				url := "ws" + strings.TrimPrefix(serve(t, cluster, setup, h), "http")
				conn, answer, err := gorilla.DefaultDialer.DialContext(t.Context(), url, nil)
				if err != nil {
					t.Fatal(err)
				}
				defer answer.Body.Close()
				defer func() { _ = conn.Close() }()
				for _, want := range []string{"hello", "bye"} {
					if _, got, err := conn.ReadMessage(); err != nil || string(got) != want {
						t.Fatalf("got %q and error %v, want %q", got, err, want)
					}
				}
			})
		}
	}
}
