package resp

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport/transporttest"
)

// pipeSocket is one end of a connection that can be half-closed and works in a synctest bubble. As
// with TCP, a write fails once the peer has closed. It has no buffers.
type pipeSocket struct {
	net.Conn // for reading
	out      net.Conn
	closed   atomic.Bool
}

func pipeSockets() (client, server *pipeSocket) {
	clientIn, serverOut := net.Pipe()
	serverIn, clientOut := net.Pipe()
	return &pipeSocket{Conn: clientIn, out: clientOut}, &pipeSocket{Conn: serverIn, out: serverOut}
}

func (s *pipeSocket) Write(p []byte) (int, error)        { return s.out.Write(p) }
func (s *pipeSocket) SetWriteDeadline(t time.Time) error { return s.out.SetWriteDeadline(t) }
func (s *pipeSocket) CloseWrite() error                  { return s.out.Close() }

func (s *pipeSocket) Close() error {
	s.closed.Store(true)
	return errors.Join(s.Conn.Close(), s.out.Close())
}

// stoppingServer is a server whose commands take commitTime, with clients on pipeSockets.
type stoppingServer struct {
	*door
	secure bool
}

const commitTime = 100 * time.Millisecond

// withAndWithoutTLS runs the test in a bubble for each kind of server.
func withAndWithoutTLS(t *testing.T, test func(*testing.T, stoppingServer)) {
	t.Helper()
	certificate := selfSigned(t)
	for _, secure := range []bool{false, true} {
		t.Run(fmt.Sprint("TLS=", secure), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				node := transporttest.NewFrozenNode()
				node.Intercept = func(context.Context, []command.Op) error {
					time.Sleep(commitTime)
					return nil
				}
				test(t, stoppingServer{openInProcess(t, node, func(config *setup) {
					if secure {
						config.TLS = &tls.Config{Certificates: []tls.Certificate{certificate}}
					}
				}), secure})
			})
		})
	}
}

// connect returns a client, its socket, and the server's socket.
func (s stoppingServer) connect() (g *guest, client, server *pipeSocket) {
	client, server = pipeSockets()
	s.t.Cleanup(func() { _ = client.Close() })
	s.server.accept(server, "")
	g = newGuest(s.t, client)
	if s.secure {
		g = newGuest(s.t, tls.Client(client, &tls.Config{
			InsecureSkipVerify: true, CurvePreferences: []tls.CurveID{tls.X25519},
		}))
	}
	g.want("PING", "+PONG")
	return g, client, server
}

// shutDownAsync returns a channel that receives the duration of Shutdown.
func (s stoppingServer) shutDownAsync(ctx context.Context) <-chan time.Duration {
	took, began := make(chan time.Duration, 1), time.Now()
	go func() {
		if err := s.server.Shutdown(ctx); err != nil {
			s.t.Errorf("shutdown: %v", err)
		}
		took <- time.Since(began)
	}()
	return took
}

// A client whose write fails drops the replies that it has not read, and repeats their commands.
func TestStoppingServerAcceptsInputAfterLastReply(t *testing.T) {
	for _, size := range []int{10, 10 << 20} {
		withAndWithoutTLS(t, func(t *testing.T, s stoppingServer) {
			g, socket, _ := s.connect()
			g.send(request("SET job me NX PX 60000"))
			synctest.Wait()
			took := s.shutDownAsync(t.Context())
			if got := show(g.next()); got != "+OK" {
				t.Fatal(got)
			}
			g.wantClosed()
			if _, err := socket.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
				t.Errorf("the socket's stream has not ended: %v", err)
			}
			// A late wake-up or a failed push must not end the linger.
			for _, c := range s.server.clientsByID() {
				c.wake()
				c.Disconnect()
			}
			const pause = lingerTime - time.Millisecond
			time.Sleep(pause)
			g.send(request("SET next " + strings.Repeat("v", size)))
			_ = socket.Close()
			if got := <-took; got != commitTime+pause {
				t.Errorf("Shutdown took %v, but the client left after %v", got, commitTime+pause)
			}
			if got := s.server.Stats().Commands; got != 2 {
				t.Errorf("%d commands ran, but only 2 were answered", got)
			}
		})
	}
}

// These clients neither read nor disconnect, so they also block the closing alert of TLS.
func TestLingerDelaysShutdownOnceAndDrainNever(t *testing.T) {
	for _, clients := range []int{1, 200} {
		withAndWithoutTLS(t, func(t *testing.T, s stoppingServer) {
			var sockets []*pipeSocket
			for range clients {
				_, _, server := s.connect()
				sockets = append(sockets, server)
			}
			began := time.Now()
			if err := s.server.Drain(t.Context()); err != nil || time.Since(began) != 0 {
				t.Errorf("Drain returned %v after %v", err, time.Since(began))
			}
			if took := <-s.shutDownAsync(t.Context()); took != lingerTime {
				t.Errorf("Shutdown took %v, want %v", took, lingerTime)
			}
			for _, socket := range sockets {
				if !socket.closed.Load() {
					t.Fatal("a socket is open after Shutdown")
				}
			}
		})
	}
}

func TestDrainDoesNotWaitForSubscriberThatDoesNotRead(t *testing.T) {
	withAndWithoutTLS(t, func(t *testing.T, s stoppingServer) {
		subscriber, _, _ := s.connect()
		for _, line := range []string{"HELLO 3", "EVENTS.SUBSCRIBE $"} {
			subscriber.send(request(line))
			subscriber.next()
		}
		c := s.server.clientsByID()[0]
		g, _, _ := s.connect()
		g.want("SET job me NX PX 60000", "+OK")
		time.Sleep(time.Millisecond)
		if c.sink.blockedFor() == 0 {
			t.Fatal("no push is blocked")
		}
		began := time.Now()
		if err := s.server.Drain(t.Context()); err != nil || time.Since(began) != 0 {
			t.Errorf("Drain returned %v after %v", err, time.Since(began))
		}
		<-s.shutDownAsync(t.Context())
	})
}

func TestLingerEndsWithContextWithoutError(t *testing.T) {
	for _, timeout := range []time.Duration{0, lingerTime / 2} {
		withAndWithoutTLS(t, func(t *testing.T, s stoppingServer) {
			s.connect()
			if err := s.server.Drain(t.Context()); err != nil {
				t.Fatal(err)
			}
			synctest.Wait()
			ctx, cancel := context.WithCancel(t.Context())
			time.AfterFunc(timeout, cancel)
			if took := <-s.shutDownAsync(ctx); took != timeout {
				t.Errorf("Shutdown took %v, want %v", took, timeout)
			}
		})
	}
}

// A program that assembles a node stops it with the same context, to transfer leadership.
func TestLingerLeavesHalfOfTheDeadline(t *testing.T) {
	for timeout, want := range map[time.Duration]time.Duration{
		lingerTime / 10: lingerTime / 20,
		lingerTime:      lingerTime / 2,
		2 * lingerTime:  lingerTime,
		10 * lingerTime: lingerTime,
	} {
		withAndWithoutTLS(t, func(t *testing.T, s stoppingServer) {
			s.connect()
			ctx, cancel := context.WithTimeout(t.Context(), timeout)
			defer cancel()
			if took := <-s.shutDownAsync(ctx); took != want {
				t.Errorf("Shutdown took %v of %v, want %v", took, timeout, want)
			}
		})
	}
}

func TestShutdownClosesServerWhoseServiceWasKilled(t *testing.T) {
	withAndWithoutTLS(t, func(t *testing.T, s stoppingServer) {
		g, socket, _ := s.connect()
		synctest.Wait()
		s.server.native.Stop()
		s.server.native.Kill()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		took := s.shutDownAsync(ctx)
		g.wantClosed()
		_ = socket.Close()
		if got := <-took; got != 0 {
			t.Errorf("Shutdown took %v", got)
		}
	})
}

func TestEvictedConnectionLingersUntilTimeout(t *testing.T) {
	withAndWithoutTLS(t, func(t *testing.T, s stoppingServer) {
		g, _, server := s.connect()
		c := s.server.clientsByID()[0]
		c.evicted.Store(true)
		c.wake()
		g.wantClosed()
		time.Sleep(lingerTime - time.Millisecond)
		g.send(request("PING"))
		time.Sleep(time.Millisecond)
		synctest.Wait()
		if clients := s.server.Stats().Clients; clients != 0 || !server.closed.Load() {
			t.Errorf("the connection is still open; the server counts %d clients", clients)
		}
	})
}
