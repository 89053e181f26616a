package httpguard_test

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/client/guard"
	"github.com/coordd/coordd/client/guard/httpguard"
)

// serveStoppedClient returns how long the proxy serves a client that reads nothing, and that
// disconnects after a minute.
func serveStoppedClient(proxy http.Handler, request *http.Request) time.Duration {
	client := stoppedClient{httptest.NewRecorder(), make(chan struct{})}
	defer time.AfterFunc(time.Minute, func() { close(client.expired) }).Stop()
	began := time.Now()
	proxy.ServeHTTP(client, request)
	return time.Since(began)
}

func TestProxyEndsAReadOfAStoppedClientAfterAMiddlewaresTimeout(t *testing.T) {
	for _, timeout := range []time.Duration{0, time.Hour} {
		for _, cause := range []error{nil, errors.New("too slow")} {
			synctest.Test(t, func(t *testing.T) {
				proxy := proxyTo(t, guarded(t, httpguard.Options{}),
					httpguard.ProxyOptions{Transport: slowUpstream{streams: true}, Timeout: timeout})
				ctx, cancel := context.WithTimeoutCause(t.Context(), 3*time.Second, cause)
				defer cancel()
				took := serveStoppedClient(proxy, formerRequest(t, http.MethodGet, "/").WithContext(ctx))
				if took != 4*time.Second {
					t.Errorf("Timeout %v, cause %v: ended after %v, want 4s", timeout, cause, took)
				}
			})
		}
	}
}

// cachedUpstream has its response ready, whatever happens to the request's context.
type cachedUpstream struct{}

func (cachedUpstream) RoundTrip(*http.Request) (*http.Response, error) {
	body := io.NopCloser(strings.NewReader("data"))
	return &http.Response{StatusCode: http.StatusOK, ContentLength: 4, Body: body}, nil
}

func TestProxyLeavesTheWriteDeadlineOfOtherReadsAlone(t *testing.T) {
	for _, name := range []string{"canceled", "timed out without a token"} {
		synctest.Test(t, func(t *testing.T) {
			proxy := proxyTo(t, guarded(t, httpguard.Options{Unguarded: httpguard.Reads}),
				httpguard.ProxyOptions{Transport: cachedUpstream{}})
			ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
			defer cancel()
			request := httptest.NewRequestWithContext(ctx, http.MethodGet, "/", nil)
			if name == "canceled" {
				ctx, cancel := context.WithCancel(t.Context())
				time.AfterFunc(3*time.Second, cancel)
				request = formerRequest(t, http.MethodGet, "/").WithContext(ctx)
			}
			if took := serveStoppedClient(proxy, request); took != time.Minute {
				t.Errorf("%s: ended after %v, before the client disconnected", name, took)
			}
		})
	}
}

// failingMarks lose the protection of each request after three seconds.
type failingMarks struct{ httpguard.Marks }

func (m failingMarks) EnterUntil(
	ctx context.Context, fence guard.Fence,
) (context.Context, func() error, error) {
	leave, err := m.Enter(ctx, fence)
	inside, lose := context.WithCancel(context.Background())
	time.AfterFunc(3*time.Second, lose)
	return inside, func() error { leave(); return nil }, err
}

func TestProxyEndsAWriteOfAStoppedClientAfterItsProtectionIsLost(t *testing.T) {
	for _, upgrade := range []string{"", "websocket"} {
		synctest.Test(t, func(t *testing.T) {
			g, err := httpguard.New(failingMarks{httpguard.NewMemory(0)},
				httpguard.Options{Lock: httpguard.FromHeader})
			if err != nil {
				t.Fatal(err)
			}
			proxy := proxyTo(t, g, httpguard.ProxyOptions{Transport: slowUpstream{streams: true}})
			request := formerRequest(t, http.MethodPut, "/")
			request.Header.Set("Upgrade", upgrade)
			if took := serveStoppedClient(proxy, request); took != 4*time.Second {
				t.Errorf("Upgrade %q: ended after %v, want 4s", upgrade, took)
			}
		})
	}
}

// halfClosable stays open for reading after CloseWrite, as a TCP connection does.
type halfClosable struct{ net.Conn }

func (halfClosable) CloseWrite() error { return nil }

// closingUpstream switches to the requested protocol, and then closes the connection.
type closingUpstream struct{}

func (closingUpstream) RoundTrip(request *http.Request) (*http.Response, error) {
	conn, server := net.Pipe()
	response := &http.Response{
		StatusCode: http.StatusSwitchingProtocols, Header: request.Header, Body: conn,
	}
	return response, server.Close()
}

func TestProxyTimeoutDisconnectsAStoppedClientWhoseUpstreamHasClosed(t *testing.T) {
	methods := map[string]string{"websocket": http.MethodGet, "tcp": http.MethodPost}
	for protocol, method := range methods {
		t.Run(protocol, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				proxy := proxyTo(t, guarded(t, httpguard.Options{}),
					httpguard.ProxyOptions{Transport: closingUpstream{}, Timeout: 3 * time.Second})
				client, holder := net.Pipe()
				defer time.AfterFunc(time.Minute, func() { _ = holder.Close() }).Stop()
				handshake := formerRequest(t, method, "/")
				handshake.Header.Set("Connection", "Upgrade")
				handshake.Header.Set("Upgrade", protocol)
				began := time.Now()
				proxy.ServeHTTP(hijackable{httptest.NewRecorder(), halfClosable{client}}, handshake)
				if took := time.Since(began); took != 3*time.Second {
					t.Errorf("ended after %v, want 3s", took)
				}
			})
		})
	}
}
