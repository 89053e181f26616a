package client_test

import (
	"bytes"
	"context"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/client"
)

// withholdingConn passes the writes that contain a command to a channel instead of the node.
type withholdingConn struct {
	net.Conn
	command  string
	withheld chan<- []byte
}

func (c withholdingConn) Write(data []byte) (int, error) {
	if !bytes.Contains(data, []byte(c.command)) {
		return c.Conn.Write(data)
	}
	select {
	case c.withheld <- bytes.Clone(data):
	default:
	}
	return len(data), nil
}

// extractWords returns the arguments of a command in a sequence of encoded requests.
func extractWords(requests []byte, command string) (words []string) {
	request, _, _ := strings.Cut(string(requests[bytes.Index(requests, []byte(command)):]), "*")
	for i, line := range strings.Fields(request) {
		if i%2 == 0 {
			words = append(words, line)
		}
	}
	return words
}

func TestS31_LateCommandDoesNotAffectAnAdoptedSession(t *testing.T) {
	t.Parallel()
	for _, command := range []string{"LOCK.CANCEL", "SESSION.CLOSE"} {
		t.Run(command, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := startServed(t)
				defer s.stop()
				withheld := make(chan []byte, 1)
				previous := s.clientWith(func(options *client.Options) {
					options.Dialer = func(ctx context.Context, endpoint string) (net.Conn, error) {
						conn, err := s.dial(ctx, endpoint)
						return withholdingConn{conn, command, withheld}, err
					}
				})
				next := s.clientWith(as(operator))
				defer closeClient(t, next)
				rival := mustAcquire(t, s.session(next, time.Minute), "job")
				session := s.session(previous, time.Minute)
				credentials := session.Credentials()
				waiting, giveUp := context.WithCancel(t.Context())
				defer giveUp()
				go func() { _, _ = session.Lock(waiting, "job") }()
				time.Sleep(time.Second)
				if command == "LOCK.CANCEL" {
					giveUp()
				} else {
					_ = session.Close(timeout(t, time.Second)) // it gets no reply
				}
				late := extractWords(<-withheld, command)
				must(rival.Release(t.Context()))
				_ = previous.Close() // it reports the missing reply

				_, held, err := next.AdoptSession(t.Context(), credentials)
				if err != nil || len(held) != 1 {
					t.Fatalf("adopted %d holds: %v", len(held), err)
				}
				if _, err := next.Do(t.Context(), late...); err == nil {
					t.Errorf("%s was accepted", command)
				}
				if err := held[0].Check(t.Context()); err != nil {
					t.Errorf("the adopted lock: %v", err)
				}
			})
		})
	}
}
