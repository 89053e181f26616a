package move

import (
	"context"
	"errors"
	"net"
	"time"

	"github.com/coordd/coordd/transport/resp/wire"
)

// replyTimeout outlasts every fault, so that clients are still there for late replies.
const replyTimeout = time.Minute

// conn is a client's connection to one proxy. It connects again after a failure.
type conn struct {
	address string
	raw     net.Conn
	replies *wire.Replies
	stop    func() bool
}

func (c *conn) close() {
	if c.raw != nil {
		c.stop()
		c.raw.Close()
		c.raw = nil
	}
}

// do sends commands as one pipeline. ok is false if a reply is missing or an error; the commands
// may then have taken effect, or may yet.
func (c *conn) do(ctx context.Context, commands ...[]string) (replies []wire.Value, ok bool) {
	replies, err := c.exchange(ctx, commands)
	if err != nil {
		if _, answered := errors.AsType[wire.ReplyError](err); !answered {
			c.close()
		}
		sleep(ctx, 50*time.Millisecond)
	}
	return replies, err == nil
}

func (c *conn) exchange(ctx context.Context, commands [][]string) (_ []wire.Value, refusal error) {
	if c.raw == nil {
		raw, err := new(net.Dialer).DialContext(ctx, "tcp", c.address)
		if err != nil {
			return nil, err
		}
		c.raw, c.replies = raw, wire.NewReplies(raw, wire.ReplyLimits{})
		c.stop = context.AfterFunc(ctx, func() { raw.Close() })
	}
	var request []byte
	for _, command := range commands {
		request = wire.AppendRequest(request, command...)
	}
	_ = c.raw.SetDeadline(time.Now().Add(replyTimeout))
	if _, err := c.raw.Write(request); err != nil {
		return nil, err
	}
	replies := make([]wire.Value, len(commands))
	for i := range replies {
		var err error
		if replies[i], err = c.replies.Read(); err != nil {
			return nil, err
		}
		refusal = errors.Join(refusal, replies[i].Err())
	}
	return replies, refusal
}

func words(command ...string) []string { return command }
