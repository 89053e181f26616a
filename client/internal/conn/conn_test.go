package conn

import (
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/transport/resp/wire"
)

var ping = wire.AppendRequest(nil, "PING")

// connectionToPipe returns a connection and the node's end of it.
func connectionToPipe(t *testing.T) (*Conn, net.Conn) {
	ours, theirs := net.Pipe()
	c := openConnection("a", ours, nil, nil)
	t.Cleanup(c.Close)
	return c, theirs
}

// The node reads nothing, so only the first call is written.
func TestEachCallHasItsOwnTimeout(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, _ := connectionToPipe(t)
		var calling sync.WaitGroup
		for i, timeout := range []time.Duration{5 * time.Second, 5 * time.Second, time.Second} {
			calling.Go(func() {
				one, began := &Call{Request: ping, Timeout: timeout}, time.Now()
				c.Carry(t.Context(), one)
				if took := time.Since(began); took != timeout || one.Sent != (i == 0) ||
					!errors.Is(one.Err, context.DeadlineExceeded) {
					t.Errorf("call %d ended after %v, sent %v: %v", i, took, one.Sent, one.Err)
				}
			})
			time.Sleep(time.Second)
		}
		calling.Wait()
	})
}

func TestAbandonedCallIsNotWrittenAndKeepsRepliesInOrder(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, node := connectionToPipe(t)
		for i, request := range []string{"written\r\n", "withdrawn\r\n"} {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			if _, sent, err := c.Do(ctx, []byte(request)); err == nil || sent != (i == 0) {
				t.Errorf("%q: sent %v, %v", request, sent, err)
			}
			cancel()
		}
		go func() {
			const want = "written\r\nlast\r\n"
			got := make([]byte, len(want))
			if _, err := io.ReadFull(node, got); err != nil || string(got) != want {
				t.Errorf("the node read %q: %v", got, err)
			}
			_, _ = io.WriteString(node, ":1\r\n:2\r\n")
		}()
		if answer, _, err := c.Do(t.Context(), []byte("last\r\n")); err != nil || answer.Integer != 2 {
			t.Errorf("got reply %d, want 2: %v", answer.Integer, err)
		}
	})
}

func TestCallsBeyondMaxInFlightWaitForReplies(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const calls = MaxInFlight + 10
		c, node := connectionToPipe(t)
		var calling sync.WaitGroup
		for range calls {
			calling.Go(func() {
				if _, _, err := c.Do(t.Context(), ping); err != nil {
					t.Error(err)
				}
			})
		}
		_ = node.SetReadDeadline(time.Now().Add(time.Second))
		if read, _ := io.Copy(io.Discard, node); read != int64(MaxInFlight*len(ping)) {
			t.Errorf("%d requests were written without a reply", read/int64(len(ping)))
		}
		_ = node.SetReadDeadline(time.Time{})
		for i := range calls {
			_, _ = io.WriteString(node, "+PONG\r\n")
			if i < calls-MaxInFlight {
				_, _ = io.ReadFull(node, make([]byte, len(ping)))
			}
		}
		calling.Wait()
	})
}

func TestLeavingAConnectionWithWaitsSendsQuit(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		mayWait   bool
		end       func(*Conn)
		readAfter time.Duration
		want      string
	}{
		"retired":            {true, (*Conn).retire, quitTimeout / 2, string(quitRequest)},
		"the node is silent": {true, (*Conn).retire, 2 * quitTimeout, ""},
		"without waits":      {false, (*Conn).retire, 0, ""},
		"closed":             {true, (*Conn).Close, 0, ""},
		"closed meanwhile":   {true, func(c *Conn) { c.retire(); c.Close() }, 0, ""},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, node := connectionToPipe(t)
				c.mayWait.Store(test.mayWait)
				began := time.Now()
				test.end(c)
				if took := time.Since(began); took != 0 || !c.isBroken() {
					t.Errorf("after %v, the connection has ended: %v", took, c.isBroken())
				}
				time.Sleep(test.readAfter)
				if got, err := io.ReadAll(node); err != nil || string(got) != test.want {
					t.Errorf("the node read %q, want %q: %v", got, test.want, err)
				}
			})
		})
	}
}
