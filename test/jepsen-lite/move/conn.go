package move

import (
	"context"
	"errors"
	"net"
	"time"

	"github.com/coordd/coordd/internal/testkit/respclient"
	"github.com/coordd/coordd/transport/resp/wire"
)

// replyTimeout outlasts every fault, so that clients are still there for late replies.
const replyTimeout = time.Minute

// conn is a client's connection to one proxy. It connects again after a failure.
type conn struct {
	address string
	raw     *respclient.Conn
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

func (c *conn) exchange(ctx context.Context, commands [][]string) ([]wire.Value, error) {
	if c.raw == nil {
		raw, err := new(net.Dialer).DialContext(ctx, "tcp", c.address)
		if err != nil {
			return nil, err
		}
		c.raw = respclient.New(raw, replyTimeout)
		c.stop = context.AfterFunc(ctx, func() { raw.Close() })
	}
	replies, err := c.raw.Pipeline(commands...)
	for _, reply := range replies {
		err = errors.Join(err, reply.Err())
	}
	return replies, err
}

func words(command ...string) []string { return command }
