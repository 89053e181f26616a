package httpguard_test

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/client/guard/httpguard"
)

func TestReadsNeedAToken(t *testing.T) {
	strict := guarded(t, httpguard.Options{}).Wrap(echo)
	open := guarded(t, httpguard.Options{Unguarded: httpguard.Reads}).Wrap(echo)
	const passed, refused = http.StatusOK, http.StatusPreconditionRequired
	for method, want := range map[string]struct{ strict, open int }{
		http.MethodGet: {refused, passed}, http.MethodHead: {refused, passed},
		http.MethodOptions: {passed, passed}, http.MethodPut: {refused, refused},
	} {
		status, problem := send(t, strict, method, "")
		if status != want.strict {
			t.Errorf("%s by default: got %d, want %d", method, status, want.strict)
		}
		if advises := strings.Contains(problem.Detail, "Unguarded"); advises != (status != want.open) {
			t.Errorf("%s: the refusal is %q", method, problem.Detail)
		}
		if status, _ := send(t, open, method, ""); status != want.open {
			t.Errorf("%s with Reads: got %d, want %d", method, status, want.open)
		}
	}
}

func TestReadRefusesLaterWritesOfFormerHolder(t *testing.T) {
	lock := httpguard.Fixed("job")
	for _, unguarded := range []func(*http.Request) bool{nil, httpguard.Reads} {
		handler := guarded(t, httpguard.Options{Lock: lock, Unguarded: unguarded}).Wrap(echo)
		read, _ := send(t, handler, http.MethodGet, "", httpguard.TokenHeader, "34")
		write, _ := put(t, handler, "33")
		if read != http.StatusOK || write != http.StatusPreconditionFailed {
			t.Errorf("got %d and %d, want 200 and 412", read, write)
		}
	}
}

// stoppedClient is the writer of a client whose socket buffers are full.
type stoppedClient struct {
	http.ResponseWriter
	expired chan struct{}
}

func (c stoppedClient) Write([]byte) (int, error) {
	<-c.expired
	return 0, os.ErrDeadlineExceeded
}

func (c stoppedClient) SetWriteDeadline(deadline time.Time) error {
	time.AfterFunc(time.Until(deadline), func() { close(c.expired) })
	return nil
}

func TestProxyTimeoutEndsAWriteThatItsHolderDoesNotReceive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := guarded(t, httpguard.Options{MaxWait: time.Hour})
		proxy := proxyTo(t, g, httpguard.ProxyOptions{
			Transport: slowUpstream{streams: true}, Timeout: 3 * time.Second,
		})
		client := stoppedClient{httptest.NewRecorder(), make(chan struct{})}
		began := time.Now()
		go proxy.ServeHTTP(client, formerRequest(t, http.MethodPut, "/"))
		synctest.Wait()
		status, _ := put(t, proxy, "34")
		if waited := time.Since(began); status != http.StatusOK || waited != 4*time.Second {
			t.Errorf("the successor got %d after %v, want 200 after 4s", status, waited)
		}
	})
}

func proxyTo(t *testing.T, g *httpguard.Guard, options httpguard.ProxyOptions) http.Handler {
	t.Helper()
	proxy, err := httpguard.NewProxy(&url.URL{Scheme: "http", Host: "upstream"}, g, options)
	if err != nil {
		t.Fatal(err)
	}
	return proxy
}

// formerRequest returns a request with token 33.
func formerRequest(t *testing.T, method, path string) *http.Request {
	request := httptest.NewRequestWithContext(t.Context(), method, path, nil)
	httpguard.SetHeaders(request.Header, fence(t, "job", 33))
	return request
}

// slowHandler returns a guarded handler that needs a day for token 33.
func slowHandler(g *httpguard.Guard) http.Handler {
	return g.Wrap(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.Header.Get(httpguard.TokenHeader) == "33" {
			time.Sleep(day)
		}
	}))
}

// eachSlowServer runs a test with Wrap and with the proxy. Both need a day for token 33.
func eachSlowServer(t *testing.T, options httpguard.Options, test func(*testing.T, http.Handler)) {
	options.MaxWait = 2 * day
	t.Run("Wrap", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			test(t, slowHandler(guarded(t, options)))
		})
	})
	t.Run("proxy", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			test(t, proxyTo(t, guarded(t, options), httpguard.ProxyOptions{Transport: slowUpstream{}}))
		})
	})
}

func TestSuccessorWaitsOnlyForWrites(t *testing.T) {
	never := func(*http.Request) bool { return false }
	run := func(r *http.Request) bool { return r.URL.Path == "/run" }
	type options = httpguard.Options
	for name, c := range map[string]struct {
		options               options
		method, path, upgrade string
		waits                 time.Duration
	}{
		"GET":                     {options{}, "GET", "/", "", 0},
		"HEAD":                    {options{}, "HEAD", "/", "", 0},
		"OPTIONS":                 {options{}, "OPTIONS", "/", "", 0},
		"POST":                    {options{}, "POST", "/", "", day},
		"GET that offers HTTP/2":  {options{}, "GET", "/", "h2c", 0},
		"WebSocket in Writes":     {options{Writes: run}, "GET", "/run", "websocket", day},
		"GET in Unguarded":        {options{Unguarded: httpguard.Reads}, "GET", "/", "", 0},
		"GET not in Unguarded":    {options{Unguarded: never}, "GET", "/", "", day},
		"GET in Writes":           {options{Writes: run}, "GET", "/run", "", day},
		"GET not in Writes":       {options{Writes: run}, "GET", "/", "", 0},
		"PUT not in Writes":       {options{Writes: run}, "PUT", "/", "", day},
		"Writes before Unguarded": {options{Writes: run, Unguarded: never}, "GET", "/", "", 0},
	} {
		t.Run(name, func(t *testing.T) {
			eachSlowServer(t, c.options, func(t *testing.T, server http.Handler) {
				request, response := formerRequest(t, c.method, c.path), httptest.NewRecorder()
				request.Header.Set("Upgrade", c.upgrade)
				var former sync.WaitGroup
				began := time.Now()
				former.Go(func() { server.ServeHTTP(response, request) })
				synctest.Wait()
				status, _ := put(t, server, "34")
				if waited := time.Since(began); status != http.StatusOK || waited != c.waits {
					t.Errorf("the successor got %d after %v, want 200 after %v", status, waited, c.waits)
				}
				if status, _ := put(t, server, "33"); status != http.StatusPreconditionFailed {
					t.Errorf("a late write got %d, want 412", status)
				}
				former.Wait()
				if took := time.Since(began); response.Code != http.StatusOK || took != day {
					t.Errorf("the slow request got %d after %v, want 200 after a day", response.Code, took)
				}
			})
		})
	}
}

// Only a proxy limits this wait; see TestSuccessorWaitsForTheUpstreamOfAWebSocket.
func TestSuccessorWaitsForTheHandlerOfAWebSocket(t *testing.T) {
	for _, writes := range []func(*http.Request) bool{nil, func(*http.Request) bool { return false }} {
		synctest.Test(t, func(t *testing.T) {
			server := slowHandler(guarded(t, httpguard.Options{Writes: writes, MaxWait: 2 * day}))
			request := formerRequest(t, http.MethodGet, "/")
			request.Header.Set("Upgrade", "WebSocket")
			began := time.Now()
			go server.ServeHTTP(httptest.NewRecorder(), request)
			synctest.Wait()
			status, _ := put(t, server, "34")
			if waited := time.Since(began); status != http.StatusOK || waited != day {
				t.Errorf("the successor got %d after %v, want 200 after a day", status, waited)
			}
		})
	}
}

func TestReadWaitsForOlderWrites(t *testing.T) {
	options := httpguard.Options{Lock: httpguard.Fixed("job")}
	eachSlowServer(t, options, func(t *testing.T, server http.Handler) {
		began := time.Now()
		go server.ServeHTTP(httptest.NewRecorder(), formerRequest(t, http.MethodPut, "/"))
		synctest.Wait()
		status, _ := send(t, server, http.MethodGet, "", httpguard.TokenHeader, "34")
		if waited := time.Since(began); status != http.StatusOK || waited != day {
			t.Errorf("the read got %d after %v, want 200 after a day", status, waited)
		}
		status, _ = send(t, server, http.MethodGet, "", httpguard.TokenHeader, "33")
		if status != http.StatusPreconditionFailed {
			t.Errorf("a late read got %d, want 412", status)
		}
	})
}
