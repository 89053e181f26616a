package httpguard_test

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"strings"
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

func TestProxyEndsAReadThatItsHolderDoesNotReceive(t *testing.T) {
	never := func(*http.Request) bool { return false }
	for name, c := range map[string]struct {
		unguarded func(*http.Request) bool
		timeout   time.Duration
		admitted  time.Duration
	}{
		"by default":            {nil, 0, 31 * time.Second},
		"with open reads":       {httpguard.Reads, 0, 31 * time.Second},
		"with a longer timeout": {nil, 300 * time.Second, 301 * time.Second},
		"a GET that may write":  {never, 3 * time.Second, 4 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				g := guarded(t, httpguard.Options{Unguarded: c.unguarded, MaxWait: time.Hour})
				options := httpguard.ProxyOptions{Transport: slowUpstream{true}, Timeout: c.timeout}
				proxy, err := httpguard.NewProxy(&url.URL{Scheme: "http", Host: "upstream"}, g, options)
				if err != nil {
					t.Fatal(err)
				}
				read := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/", nil)
				httpguard.SetHeaders(read.Header, fence(t, "job", 33))
				began := time.Now()
				go proxy.ServeHTTP(stoppedClient{httptest.NewRecorder(), make(chan struct{})}, read)
				synctest.Wait()
				status, _ := put(t, proxy, "34")
				if waited := time.Since(began); status != http.StatusOK || waited != c.admitted {
					t.Errorf("the successor got %d after %v, want 200 after %v", status, waited, c.admitted)
				}
			})
		})
	}
}

func TestProxyWaitsForAGetThatUnguardedExcludes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		never := func(*http.Request) bool { return false }
		g := guarded(t, httpguard.Options{Unguarded: never, MaxWait: 2 * day})
		options := httpguard.ProxyOptions{Transport: slowUpstream{}}
		proxy, err := httpguard.NewProxy(&url.URL{Scheme: "http", Host: "upstream"}, g, options)
		if err != nil {
			t.Fatal(err)
		}
		began := time.Now()
		go send(t, proxy, http.MethodGet, "", httpguard.LockHeader, "job", httpguard.TokenHeader, "33")
		synctest.Wait()
		if status, _ := put(t, proxy, "34"); status != http.StatusOK || time.Since(began) != day {
			t.Errorf("the successor got %d after %v, want 200 after %v", status, time.Since(began), day)
		}
	})
}
