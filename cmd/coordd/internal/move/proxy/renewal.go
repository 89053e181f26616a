package proxy

import (
	"bytes"
	"errors"
	"slices"

	"github.com/coordd/coordd/cmd/coordd/internal/move"
	"github.com/coordd/coordd/cmd/coordd/internal/move/routing"
	"github.com/coordd/coordd/transport/resp/wire"
)

// watchdogBatch is the default number of locks that Redisson renews in one request.
const watchdogBatch = 100

// renew runs the parts of a batch renewal one after the other and merges their replies. A part
// that fails does not keep the others from running.
func (c *connection) renew(layout routing.Renewal, parts []routing.Part) error {
	// Redisson sends its next batch, which may have moved locks, only after this reply.
	c.needsCoordd = true
	locks := 0
	for _, part := range parts {
		locks += len(part.Locks)
	}
	// Redisson reads 1 as "keep renewing this lock".
	results := slices.Repeat([]wire.Value{{Type: wire.Integer, Integer: 1}}, locks)
	var failure []byte
	for _, part := range parts {
		reply, err := c.renewPart(part.Argv)
		if text, refused := errors.AsType[refusal](err); refused {
			reply = wire.AppendError(nil, string(text))
		} else if err != nil {
			return err
		}
		value, err := wire.NewReplies(bytes.NewReader(reply), move.Unlimited).Read()
		switch {
		case err != nil:
			return err
		case layout.Waiters && value.Type == wire.Nil:
		case len(value.Elements) == len(part.Locks):
			for i, lock := range part.Locks {
				results[lock] = value.Elements[i]
			}
		case locks >= watchdogBatch &&
			(bytes.HasPrefix(reply, []byte("-LOADING")) || bytes.Equal(reply, replyUnknown)):
			// After an error, Redisson would skip its further batches, and with them the locks of
			// the service that is up. It would not stop the holders of this part either way.
		case failure == nil || bytes.HasPrefix(reply, []byte("-NOSCRIPT")):
			failure = reply
		}
	}
	if failure != nil {
		return c.answer(failure)
	}
	if layout.Waiters {
		return c.answer(wire.AppendNil(nil, c.protocol()))
	}
	merged := wire.Value{Type: wire.Array, Elements: results}
	return c.answer(wire.AppendValue(nil, c.protocol(), merged))
}

func (c *connection) renewPart(argv [][]byte) ([]byte, error) {
	r, err := c.classify(argv)
	if err != nil {
		return nil, err
	}
	e := expectation{stateless: true}
	if r.Route == nil {
		if err := c.connectRedis(); err != nil {
			return nil, err
		}
		c.proxy.metrics.other.Inc()
		return c.ask(c.redis, e, c.argvFor(c.redis, &r))
	}
	if err := c.observe(&r); err != nil {
		return nil, err
	}
	var to *upstream
	if e.permit, to, err = c.admit(&r); err != nil {
		return nil, err
	}
	e.ifAccepted = r.ifAccepted
	return c.ask(to, e, c.argvFor(to, &r))
}
