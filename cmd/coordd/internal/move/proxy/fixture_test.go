package proxy

import (
	"bufio"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"log/slog"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/cmd/coordd/internal/move"
	"github.com/coordd/coordd/internal/pause"
	"github.com/coordd/coordd/internal/testkit"
	"github.com/coordd/coordd/transport/resp/wire"
)

// testTimeout ends a test that would otherwise hang.
const testTimeout = time.Minute

// exchange is a request that the test answers itself.
type exchange struct {
	line string
	conn net.Conn
}

// service plays Redis or coordd. It answers the setup of connections, and hands every other request
// to the test.
type service struct {
	net.Listener
	t        *testing.T
	requests chan exchange
	ended    chan net.Conn // on which the proxy has stopped sending
	stop     context.CancelFunc
	accepted atomic.Int64 // connections

	helloReply atomic.Value // a string that replaces the entry in setupReplies
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func listen(t *testing.T) net.Listener {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	t.Cleanup(func() { _ = listener.Close() })
	return listener
}

func newService(t *testing.T) *service {
	ctx, stop := context.WithCancel(t.Context())
	s := &service{
		Listener: listen(t), t: t, stop: stop,
		requests: make(chan exchange, 100), ended: make(chan net.Conn, 100),
	}
	go func() {
		for {
			conn, err := s.Accept()
			if err != nil {
				return
			}
			s.accepted.Add(1)
			context.AfterFunc(ctx, func() { _ = conn.Close() })
			go s.serve(conn)
		}
	}()
	return s
}

var setupReplies = map[string][]byte{
	"HELLO": replyOK, "AUTH": replyOK, "CLIENT SETNAME": replyOK, "MOVE.CONFINE": replyOK,
	"COMMAND": replyOK, "SET coordd-move:": replyOK, "GET coordd-move:": []byte("_\r\n"),
	"CLIENT ID": []byte(":7\r\n"), "INFO": wire.AppendBulk(nil, "role:master\r\nrun_id:a\r\n"),
	"ACL LIST": wire.AppendRequest(nil, "user default on nopass ~* &* +@all",
		fmt.Sprintf("user viewer on #%x ~* &* -@all +get +eval", sha256.Sum256([]byte("secret")))),
}

func (s *service) serve(conn net.Conn) {
	for requests := wire.NewReplies(conn, move.Unlimited); ; {
		request, err := requests.Read()
		if err != nil {
			s.ended <- conn
			return
		}
		line, answered := strings.Join(move.Texts(request), " "), false
		if reply, set := s.helloReply.Load().(string); set && strings.HasPrefix(line, "HELLO") {
			_, _ = io.WriteString(conn, reply+"\r\n") // the next read fails too
			continue
		}
		for start, reply := range setupReplies {
			if strings.HasPrefix(line, start) {
				_, _ = conn.Write(reply) // the next read fails too
				answered = true
			}
		}
		if !answered {
			s.requests <- exchange{line, conn}
		}
	}
}

// receive returns the connection of the next request.
func (s *service) receive(want string) *peer {
	s.t.Helper()
	return s.receiveAfter(nil, want)
}

// receiveAfter is like receive, but first answers any requests that have an entry in replies.
func (s *service) receiveAfter(replies map[string]string, want string) *peer {
	s.t.Helper()
	for timeout := time.After(testTimeout); ; {
		select {
		case got := <-s.requests:
			from := &peer{Conn: got.conn, t: s.t}
			if got.line == want {
				return from
			}
			reply, found := replies[got.line]
			if !found {
				s.t.Fatalf("the service got %q, want %q", got.line, want)
			}
			from.send(reply)
		case <-timeout:
			s.t.Fatalf("the service did not get %q", want)
		}
	}
}

// peer is the test's end of a connection.
type peer struct {
	net.Conn
	t     *testing.T
	lines *bufio.Reader
}

func (p *peer) send(lines ...string) {
	p.t.Helper()
	_, err := io.WriteString(p, strings.Join(lines, "\r\n")+"\r\n")
	check(p.t, err)
}

// expect reads lines that begin with the given texts.
func (p *peer) expect(starts ...string) {
	p.t.Helper()
	for _, want := range starts {
		if got, err := p.lines.ReadString('\n'); !strings.HasPrefix(got, want) {
			p.t.Fatalf("got %q (%v), want %q", got, err, want)
		}
	}
}

func (p *peer) expectEnd() {
	p.t.Helper()
	if got, err := io.ReadAll(p.lines); len(got) > 0 || err != nil {
		p.t.Fatalf("got %q (%v), want the end of the connection", got, err)
	}
	check(p.t, p.Close())
}

// fixture is a proxy for "lock:" whose permit says that coordd serves.
type fixture struct {
	*Proxy
	t                     *testing.T
	redis, node, nextNode *service
	address               string
	stop                  context.CancelFunc
	permitEnded           atomic.Bool
	clock                 atomic.Int64 // of pauses; only the test moves it
}

func newFixture(t *testing.T) *fixture { return newFixtureWith(t, time.Hour) }

func newFixtureWith(t *testing.T, permitWait time.Duration) *fixture {
	f := &fixture{t: t, redis: newService(t), node: newService(t), nextNode: newService(t)}
	redis := move.Server{Address: f.redis.Addr().String()}
	var err error
	f.Proxy, err = New(t.Context(), Config{
		Record: move.Record{Name: "shop", Prefixes: []string{"lock:"}, Side: move.Coordd},
		Redis:  redis, ClientRedis: redis, Logger: slog.New(slog.DiscardHandler),
		Cluster: client.Options{
			Endpoints: []string{f.node.Addr().String(), f.nextNode.Addr().String()},
		},
		PermitWait: permitWait, ShutdownTimeout: testTimeout,
	})
	check(t, err)
	f.pauses = pause.NewMonitor(func() time.Duration { return time.Duration(f.clock.Load()) })
	f.gate.open(&permit{table: f.table.Load(), remaining: func() time.Duration {
		if f.permitEnded.Load() {
			return 0
		}
		return time.Hour
	}}, 0)
	listener, done := listen(t), make(chan error)
	ctx, stop := context.WithCancel(t.Context())
	f.address, f.stop = listener.Addr().String(), stop
	go func() { done <- f.serve(ctx, listener, f.confirmRevisions) }()
	t.Cleanup(func() { check(t, <-done) })
	return f
}

func (f *fixture) client() *peer {
	conn, err := net.Dial("tcp", f.address)
	check(f.t, err)
	f.t.Cleanup(func() { _ = conn.Close() })
	check(f.t, conn.SetDeadline(time.Now().Add(testTimeout)))
	return &peer{conn, f.t, bufio.NewReader(conn)}
}

// roundTrip checks that a request reaches a service, and returns the connection that it used.
func (p *peer) roundTrip(line string, to *service) *peer {
	p.t.Helper()
	p.send(line)
	upstream := to.receive(line)
	upstream.send(":1")
	p.expect(":1")
	return upstream
}

func (f *fixture) loseCoordd() {
	f.gate.close("coordd is down")
	f.gate.mu.Lock()
	defer f.gate.mu.Unlock()
	f.gate.closed = time.Now().Add(-f.PermitWait)
}

func (f *fixture) loseRedis() {
	check(f.t, f.redis.Close())
	f.redis.stop()
	f.await(func() bool { return f.checkPrimary(f.t.Context()) != nil })
}

func (f *fixture) await(condition func() bool) {
	f.t.Helper()
	testkit.Eventually(f.t, testTimeout, "the condition", condition)
}

// count returns the number of client connections that have a property.
func (f *fixture) count(has func(*connection) bool) (n int) {
	f.eachConnection(func(c *connection) {
		if has(c) {
			n++
		}
	})
	return n
}
