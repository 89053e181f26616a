package client

import (
	"context"
	"fmt"

	"github.com/coordd/coordd/client/internal/conn"
	"github.com/coordd/coordd/internal/dial"
)

// connectFirst opens the connection of Dial. explicit is the options without their defaults.
func (c *Client) connectFirst(ctx context.Context, explicit Options) error {
	_, hasDeadline := ctx.Deadline()
	refusals := 0
	for attempt := 1; ; attempt++ {
		_, err := c.conns.Connect(ctx)
		switch {
		case isTemporaryRefusal(err):
			refusals++
		case isSlow(err):
			err = fmt.Errorf("%w: %w", dial.ErrSlow, err)
			if !hasDeadline || explicit.DialTimeout != 0 || ctx.Err() != nil {
				return err
			}
			c.conns.AllowSlowerStart()
		default:
			return err
		}
		if attempt == explicit.MaxAttempts || refusals == c.options.MaxAttempts ||
			pause(ctx, attempt) != nil {
			return &UnreachableError{Attempts: attempt, Cause: err}
		}
	}
}

// isSlow reports whether a node answered too late, and no other rejected the client's settings.
func isSlow(err error) bool {
	return conn.IsHandshakeTimeout(err) && !isFinalRefusal(err) && !dial.IsTLSFailure(err)
}
