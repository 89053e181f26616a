package httpguard

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httputil"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/coordd/coordd/client/guard"
)

// webSocketCloseTimeout is how long an upstream may keep a WebSocket open after its client was
// disconnected. One that only sends does not notice that, and would never close.
const webSocketCloseTimeout = 30 * time.Second

func isWebSocket(request *http.Request) bool {
	return strings.EqualFold(request.Header.Get("Upgrade"), "websocket")
}

// webSockets has the proxied WebSockets that have a token. Only its client would end one, so a
// stopped holder would block its successors for ever.
type webSockets struct {
	mu     sync.Mutex
	byLock map[string][]*webSocket
}

type webSocket struct {
	token uint64
	end   context.CancelFunc
}

// add returns a context that ends when a newer token of the lock arrives, or with remove.
func (s *webSockets) add(fence guard.Fence) (current context.Context, remove func()) {
	current, end := context.WithCancel(context.Background())
	lock, added := fence.Lock(), &webSocket{fence.Token(), end}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.byLock == nil {
		s.byLock = map[string][]*webSocket{}
	}
	s.byLock[lock] = append(s.byLock[lock], added)
	return current, func() {
		end()
		s.mu.Lock()
		defer s.mu.Unlock()
		s.byLock[lock] = slices.DeleteFunc(s.byLock[lock], func(o *webSocket) bool { return o == added })
		if len(s.byLock[lock]) == 0 {
			delete(s.byLock, lock)
		}
	}
}

func (s *webSockets) endOlderThan(newer guard.Fence) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, one := range s.byLock[newer.Lock()] {
		if one.token < newer.Token() {
			one.end()
		}
	}
}

// proxyWebSocket serves an admitted handshake. When a newer token arrives, it disconnects the
// client, and returns once the upstream has closed too, because that may still work on a message.
// With limitClose, it waits at most webSocketCloseTimeout, also for an unfinished handshake.
func (g *Guard) proxyWebSocket(
	proxy httputil.ReverseProxy, writer http.ResponseWriter, request *http.Request, limitClose bool,
) {
	fence, err := g.fenceOf(request)
	if err != nil {
		problemOf(err).write(writer)
		return
	}
	current, remove := g.webSockets.add(fence)
	defer remove()
	if limitClose {
		ctx, cancel := context.WithCancelCause(request.Context())
		defer cancel(nil)
		context.AfterFunc(current, func() { cancelWhenOverdue(ctx, cancel) })
		request = request.WithContext(ctx)
	}
	defer limitWritesAfter(request.Context(), writer)()
	var upstream *upstreamSocket
	modify := proxy.ModifyResponse
	proxy.ModifyResponse = func(response *http.Response) error {
		conn, isConn := response.Body.(io.ReadWriteCloser)
		if isConn && response.StatusCode == http.StatusSwitchingProtocols {
			upstream = &upstreamSocket{conn: conn}
			response.Body = upstream
			context.AfterFunc(request.Context(), func() { _ = conn.Close() })
		}
		return modify(response)
	}
	proxy.ServeHTTP(disconnecting{writer, current}, request)
	if upstream == nil {
		return
	}
	if current.Err() != nil && upstream.CloseWrite() == nil {
		_, _ = io.Copy(io.Discard, upstream)
	}
	_ = upstream.conn.Close()
}

// cancelWhenOverdue ends a request after webSocketCloseTimeout, unless it ends earlier.
func cancelWhenOverdue(request context.Context, cancel context.CancelCauseFunc) {
	select {
	case <-request.Done():
	case <-time.After(webSocketCloseTimeout):
		cancel(context.DeadlineExceeded)
	}
}

// disconnecting closes a hijacked connection when its context ends.
type disconnecting struct {
	http.ResponseWriter
	ctx context.Context
}

// Hijack implements http.Hijacker.
func (d disconnecting) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	conn, buffered, err := http.NewResponseController(d.ResponseWriter).Hijack()
	if err == nil {
		context.AfterFunc(d.ctx, func() { _ = conn.Close() })
	}
	return conn, buffered, err
}

// Unwrap serves http.ResponseController.
func (d disconnecting) Unwrap() http.ResponseWriter { return d.ResponseWriter }

// upstreamSocket is a connection that ReverseProxy cannot close.
type upstreamSocket struct {
	conn    io.ReadWriteCloser
	reading sync.Mutex // ReverseProxy returns while one of its goroutines may still read
}

// Read implements io.Reader.
func (u *upstreamSocket) Read(p []byte) (int, error) {
	u.reading.Lock()
	defer u.reading.Unlock()
	return u.conn.Read(p)
}

// Write implements io.Writer.
func (u *upstreamSocket) Write(p []byte) (int, error) { return u.conn.Write(p) }

// CloseWrite tells the upstream that no message follows.
func (u *upstreamSocket) CloseWrite() error {
	if conn, ok := u.conn.(interface{ CloseWrite() error }); ok {
		return conn.CloseWrite()
	}
	return errors.ErrUnsupported
}

// Close does nothing.
func (*upstreamSocket) Close() error { return nil }
