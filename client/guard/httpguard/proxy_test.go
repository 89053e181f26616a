package httpguard_test

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/client/guard/httpguard"
)

// slowUpstream needs a day for a request with token 33. If it streams, it responds at once and ends
// the body after that day.
type slowUpstream struct{ streams bool }

const day = 24 * time.Hour

func (u slowUpstream) RoundTrip(r *http.Request) (*http.Response, error) {
	response := &http.Response{StatusCode: http.StatusOK, Header: http.Header{}, Body: http.NoBody}
	if r.Header.Get(httpguard.TokenHeader) != "33" {
		return response, nil
	}
	work := func() error {
		select {
		case <-time.After(day):
			return nil
		case <-r.Context().Done():
			return r.Context().Err()
		}
	}
	if !u.streams {
		return response, work()
	}
	body, progress := io.Pipe()
	go func() {
		_, _ = io.WriteString(progress, "working\n")
		_ = progress.CloseWithError(work())
	}()
	response.Body = body
	return response, nil
}

// goneClient is the writer of a client that has closed its connection.
type goneClient struct{ http.ResponseWriter }

func (goneClient) Write([]byte) (int, error) { return 0, errors.New("broken pipe") }

func TestProxyAdmitsSuccessorWhenWriteHasEnded(t *testing.T) {
	for name, c := range map[string]struct {
		method   string
		upstream slowUpstream
		timeout  time.Duration
		admitted time.Duration
	}{
		"a write":                  {http.MethodPut, slowUpstream{}, 0, day},
		"a write that streams":     {http.MethodPut, slowUpstream{streams: true}, 0, day},
		"a write with a timeout":   {http.MethodPut, slowUpstream{}, time.Hour, time.Hour},
		"a stream with a timeout":  {http.MethodPut, slowUpstream{streams: true}, time.Hour, time.Hour},
		"a read of a gone client":  {http.MethodGet, slowUpstream{}, 0, 0},
		"a read that streams, too": {http.MethodGet, slowUpstream{streams: true}, 0, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				options := httpguard.ProxyOptions{Timeout: c.timeout, Transport: c.upstream}
				address := &url.URL{Scheme: "http", Host: "upstream"}
				proxy, err := httpguard.NewProxy(address, guarded(t, httpguard.Options{}), options)
				if err != nil {
					t.Fatal(err)
				}
				ctx, leave := context.WithCancel(t.Context())
				former := httptest.NewRequestWithContext(ctx, c.method, "/", nil)
				httpguard.SetHeaders(former.Header, fence(t, "job", 33))
				began := time.Now()
				go proxy.ServeHTTP(goneClient{httptest.NewRecorder()}, former)
				synctest.Wait()
				leave()
				status, _ := put(t, proxy, "34")
				for status == http.StatusServiceUnavailable {
					status, _ = put(t, proxy, "34")
				}
				if waited := time.Since(began); status != http.StatusOK || waited != c.admitted {
					t.Errorf("the successor got %d after %v, want 200 after %v", status, waited, c.admitted)
				}
			})
		})
	}
}

func TestProxyAdmitsSuccessorAfterClosedConnection(t *testing.T) {
	upstream := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.Header.Get(httpguard.TokenHeader) == "33" {
			panic(http.ErrAbortHandler)
		}
	}))
	defer upstream.Close()
	address := &url.URL{Scheme: "http", Host: upstream.Listener.Addr().String()}
	g := guarded(t, httpguard.Options{})
	proxy, err := httpguard.NewProxy(address, g, httpguard.ProxyOptions{})
	if err != nil {
		t.Fatal(err)
	}
	failed, _ := put(t, proxy, "33")
	if next, _ := put(t, proxy, "34"); failed != http.StatusBadGateway || next != http.StatusOK {
		t.Errorf("got %d and %d, want 502 and 200", failed, next)
	}
}
