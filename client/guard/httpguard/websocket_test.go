package httpguard_test

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/client/guard/httpguard"
)

// socketServer is an upstream that echoes. After its input, it works until finish closes.
type socketServer struct {
	floods             bool // it also sends without end
	inputEnded, finish chan struct{}
}

func (s socketServer) ServeHTTP(writer http.ResponseWriter, request *http.Request) {
	if request.Method != http.MethodGet {
		return
	}
	conn, _, err := http.NewResponseController(writer).Hijack()
	if err != nil {
		panic(err)
	}
	defer func() { _ = conn.Close() }()
	_, _ = io.WriteString(conn,
		"HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n")
	output := io.Writer(conn)
	if s.floods {
		output = io.Discard
		go func() {
			for err := error(nil); err == nil; {
				_, err = conn.Write(make([]byte, 1<<16))
			}
		}()
	}
	_, _ = io.Copy(output, conn)
	close(s.inputEnded)
	<-s.finish
}

// openSocket returns a proxy, and a WebSocket through it with token 33 of the lock "job".
func openSocket(t *testing.T, s socketServer) (http.Handler, io.ReadWriter) {
	t.Helper()
	upstream := httptest.NewServer(s)
	t.Cleanup(upstream.Close)
	g := guarded(t, httpguard.Options{MaxWait: 100 * time.Millisecond})
	proxy, err := httpguard.NewProxy(
		&url.URL{Scheme: "http", Host: upstream.Listener.Addr().String()}, g, httpguard.ProxyOptions{})
	if err != nil {
		t.Fatal(err)
	}
	front := httptest.NewServer(proxy)
	t.Cleanup(front.Close)
	conn, err := net.Dial("tcp", front.Listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	_, _ = fmt.Fprint(conn, "GET / HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\n",
		"Upgrade: websocket\r\nFencing-Lock: job\r\nFencing-Token: 33\r\n\r\n")
	reader := bufio.NewReader(conn)
	response, err := http.ReadResponse(reader, nil)
	if err != nil || response.StatusCode != http.StatusSwitchingProtocols {
		t.Fatalf("the handshake got %v, %v", response, err)
	}
	_ = response.Body.Close()
	return proxy, struct {
		io.Reader
		io.Writer
	}{reader, conn}
}

func TestNewerTokenEndsTheWebSocketOfAStoppedHolder(t *testing.T) {
	for _, floods := range []bool{false, true} {
		s := socketServer{floods, make(chan struct{}), make(chan struct{})}
		proxy, _ := openSocket(t, s)
		for range 2 {
			if status, _ := put(t, proxy, "34"); status != http.StatusServiceUnavailable {
				t.Errorf("the successor got %d while the upstream worked, want 503", status)
			}
		}
		select {
		case <-s.inputEnded:
		case <-time.After(20 * time.Second):
			t.Fatal("the WebSocket still blocks the successor")
		}
		close(s.finish)
		for status, tries := 0, 0; status != http.StatusOK; tries++ {
			if status, _ = put(t, proxy, "34"); tries == 200 {
				t.Fatalf("the successor got %d after the upstream had closed", status)
			}
		}
	}
}

func TestWebSocketOutlastsItsOwnTokenAndOtherLocks(t *testing.T) {
	s := socketServer{false, make(chan struct{}), make(chan struct{})}
	close(s.finish)
	proxy, socket := openSocket(t, s)
	put(t, proxy, "32")
	put(t, proxy, "33")
	send(t, proxy, http.MethodPut, "", httpguard.LockHeader, "other", httpguard.TokenHeader, "34")
	_, _ = io.WriteString(socket, "ping")
	if _, err := io.ReadFull(socket, make([]byte, 4)); err != nil {
		t.Errorf("the WebSocket has ended: %v", err)
	}
}

// silentUpstream accepts WebSockets, and neither reads from them nor closes them.
type silentUpstream struct{ net.Conn }

func (silentUpstream) CloseWrite() error { return nil }

func (u silentUpstream) RoundTrip(request *http.Request) (*http.Response, error) {
	if request.Method != http.MethodGet {
		return &http.Response{StatusCode: http.StatusOK, Body: http.NoBody}, nil
	}
	header := http.Header{"Connection": {"Upgrade"}, "Upgrade": {"websocket"}}
	return &http.Response{StatusCode: http.StatusSwitchingProtocols, Header: header, Body: u}, nil
}

// hijackable is the response writer of a client that discards the handshake's response.
type hijackable struct {
	http.ResponseWriter
	conn net.Conn
}

func (h hijackable) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	return h.conn, bufio.NewReadWriter(bufio.NewReader(h.conn), bufio.NewWriter(io.Discard)), nil
}

func TestSuccessorWaitsForTheUpstreamOfAWebSocket(t *testing.T) {
	const opened, closed = time.Hour, 24 * time.Hour // before and after the successor arrives
	always := func(*http.Request) bool { return true }
	never := func(*http.Request) bool { return false }
	for name, test := range map[string]struct {
		options       httpguard.Options
		timeout, want time.Duration
	}{
		"default":            {want: 30 * time.Second},
		"no token needed":    {options: httpguard.Options{Unguarded: always}, want: 30 * time.Second},
		"not in Writes":      {options: httpguard.Options{Writes: never}, want: 30 * time.Second},
		"short timeout":      {timeout: opened + 3*time.Second, want: 3 * time.Second},
		"long timeout":       {timeout: opened + 10*time.Minute, want: 10 * time.Minute},
		"named by Writes":    {options: httpguard.Options{Writes: always}, want: closed},
		"named by Unguarded": {options: httpguard.Options{Unguarded: never}, want: closed},
		"named by Unguarded, but not by Writes": {
			options: httpguard.Options{Unguarded: never, Writes: never}, want: closed,
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				upstream, server := net.Pipe()
				time.AfterFunc(opened+closed, func() { _ = server.Close() })
				test.options.MaxWait = 100 * time.Millisecond
				proxy, err := httpguard.NewProxy(&url.URL{Scheme: "http", Host: "upstream"},
					guarded(t, test.options),
					httpguard.ProxyOptions{Transport: silentUpstream{upstream}, Timeout: test.timeout})
				if err != nil {
					t.Fatal(err)
				}
				go openAndAbandonWebSocket(t, proxy, "33")
				time.Sleep(opened)
				expectSuccessorAfter(t, proxy, test.want)
			})
		})
	}
}

// expectSuccessorAfter requires that token 34 is admitted the given time after its first request.
func expectSuccessorAfter(t *testing.T, proxy http.Handler, wait time.Duration) {
	t.Helper()
	start := time.Now()
	for _, step := range []struct {
		after time.Duration
		want  int
	}{
		{0, http.StatusServiceUnavailable},
		{wait - time.Second, http.StatusServiceUnavailable},
		{wait + time.Second, http.StatusOK},
	} {
		time.Sleep(time.Until(start.Add(step.after)))
		if status, _ := put(t, proxy, "34"); status != step.want {
			t.Errorf("after %v, the successor got %d, want %d", step.after, status, step.want)
		}
	}
}

// hangingUpstream never finishes its response to a handshake.
type hangingUpstream struct{ sendsHeader bool }

func (u hangingUpstream) RoundTrip(request *http.Request) (*http.Response, error) {
	ctx := request.Context()
	switch {
	case request.Method != http.MethodGet:
		return &http.Response{StatusCode: http.StatusOK, Body: http.NoBody}, nil
	case u.sendsHeader:
		body, sender := io.Pipe()
		context.AfterFunc(ctx, func() { _ = sender.Close() })
		return &http.Response{StatusCode: http.StatusOK, Body: body}, nil
	}
	<-ctx.Done()
	return nil, ctx.Err()
}

func TestUnfinishedHandshakeDelaysASuccessorFor30Seconds(t *testing.T) {
	for _, sendsHeader := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			proxy, err := httpguard.NewProxy(&url.URL{Scheme: "http", Host: "upstream"},
				guarded(t, httpguard.Options{MaxWait: 100 * time.Millisecond}),
				httpguard.ProxyOptions{Transport: hangingUpstream{sendsHeader}})
			if err != nil {
				t.Fatal(err)
			}
			go openAndAbandonWebSocket(t, proxy, "33")
			time.Sleep(time.Hour)
			expectSuccessorAfter(t, proxy, 30*time.Second)
		})
	}
}

func TestStoppedClientOfARefusedHandshakeDelaysASuccessorFor31Seconds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		proxy := proxyTo(t, guarded(t, httpguard.Options{MaxWait: day}),
			httpguard.ProxyOptions{Transport: slowUpstream{streams: true}})
		handshake := formerRequest(t, http.MethodGet, "/")
		handshake.Header.Set("Upgrade", "websocket")
		began := time.Now()
		go proxy.ServeHTTP(stoppedClient{httptest.NewRecorder(), make(chan struct{})}, handshake)
		synctest.Wait()
		status, _ := put(t, proxy, "34")
		if waited := time.Since(began); status != http.StatusOK || waited != 31*time.Second {
			t.Errorf("the successor got %d after %v, want 200 after 31s", status, waited)
		}
	})
}

func openAndAbandonWebSocket(t *testing.T, proxy http.Handler, token string) {
	client, holder := net.Pipe()
	_ = holder.Close()
	handshake := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/", nil)
	handshake.Header = http.Header{"Connection": {"Upgrade"}, "Upgrade": {"websocket"}}
	handshake.Header.Set(httpguard.LockHeader, "job")
	handshake.Header.Set(httpguard.TokenHeader, token)
	proxy.ServeHTTP(hijackable{httptest.NewRecorder(), client}, handshake)
}
