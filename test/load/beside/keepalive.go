package beside

import (
	"context"
	"time"

	"github.com/coordd/coordd/transport/resp/wire"
)

const (
	keepaliveInterval = 50 * time.Millisecond
	sessionTTL        = "5000" // milliseconds
)

// KeepAlive is an alternative to [Client.Run]. It opens a session and renews it every 50 ms until
// the context ends. If the session expires, it records a wrong reply and opens another.
func (c *Client) KeepAlive(ctx context.Context) {
	defer c.disconnect()
	var id, secret string
	opened := func(reply wire.Value) bool {
		id, secret = field(reply, "session"), field(reply, "secret")
		return id != "" && secret != ""
	}
	renewed := func(reply wire.Value) bool {
		if field(reply, "session") != id {
			id = ""
		}
		return id != ""
	}
	for ctx.Err() == nil {
		begun := time.Now()
		if id == "" {
			c.do(opened, "SESSION.OPEN", "PX", sessionTTL)
		} else {
			c.do(renewed, "SESSION.RENEW", id, secret)
		}
		select {
		case <-time.After(keepaliveInterval - time.Since(begun)):
		case <-ctx.Done():
		}
	}
}

func field(reply wire.Value, name string) string {
	value, _ := reply.Lookup(name)
	return text(value)
}
