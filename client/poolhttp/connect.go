package poolhttp

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"sync/atomic"
	"time"

	"github.com/coordd/coordd/client"
)

// ownerPoll is how often a request without a connection checks that its key has not moved.
const ownerPoll = 100 * time.Millisecond

var errMoved = errors.New("the key's partition has moved")

// send is base.RoundTrip, but fails with a dial error if the partition moves before there is a
// connection. Unlike a short dial timeout, this never gives up on an owner that is merely slow.
func (t *Transport) send(
	base http.RoundTripper, r *http.Request, to client.Route,
) (*http.Response, error) {
	var connecting atomic.Bool // stays false if base does not support httptrace
	ctx, cancel := context.WithCancelCause(httptrace.WithClientTrace(r.Context(),
		&httptrace.ClientTrace{
			GetConn: func(string) { connecting.Store(true) },
			GotConn: func(httptrace.GotConnInfo) { connecting.Store(false) },
		}))
	returned := make(chan struct{})
	defer close(returned)
	defer time.AfterFunc(ownerPoll, func() {
		for t.Router.At(to.Partition).Owner == to.Owner || !connecting.Load() {
			select {
			case <-returned:
				return
			case <-time.After(ownerPoll):
			}
		}
		cancel(errMoved)
	}).Stop()

	answer, err := base.RoundTrip(r.WithContext(ctx))
	// A connection that came just before the cancellation may have carried the request.
	if connecting.Swap(false) && err != nil && errors.Is(context.Cause(ctx), errMoved) {
		err = &net.OpError{Op: "dial", Net: "tcp", Err: errMoved}
	}
	if err != nil {
		cancel(nil)
		return nil, err
	}
	answer.Request = r
	// After a protocol switch, the body is the connection, which no longer depends on the context.
	if answer.Body == nil || answer.Body == http.NoBody ||
		answer.StatusCode == http.StatusSwitchingProtocols {
		cancel(nil)
	} else {
		answer.Body = cancelOnClose{answer.Body, cancel}
	}
	return answer, nil
}

// cancelOnClose releases the context of a request together with the body of its response.
type cancelOnClose struct {
	io.ReadCloser
	cancel context.CancelCauseFunc
}

// Close implements io.Closer.
func (c cancelOnClose) Close() error {
	defer c.cancel(nil)
	return c.ReadCloser.Close()
}
