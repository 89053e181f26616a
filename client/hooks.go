package client

import (
	"context"
	"errors"
	"log/slog"
	"time"
)

// Hooks are told what happens to a client's locks, for logs, metrics and traces. Each may be nil,
// and costs nothing then. They are called by the goroutine that does the work, or by one of the
// client's, several at once; so they must return soon and must not call the client.
type Hooks struct {
	// Acquired is called when an acquire has ended, with a lock or without. The context is the
	// caller's, so a trace goes on with it.
	Acquired func(ctx context.Context, event AcquireEvent)

	// Waiting is called when a lock is not free and a place in its queue was taken. Acquired follows.
	Waiting func(ctx context.Context, event WaitEvent)

	// Lost is called for each lock that is lost, and once more, without Names, for a session that is.
	Lost func(event LossEvent)

	// Reconnected is called when the client has gone on to another connection, and when it could not.
	Reconnected func(event ReconnectEvent)

	// ClusterChanged is called with the two cluster IDs when the client moves to another cluster,
	// as it does after a restore. Sessions and locks of the former cluster do not exist there.
	ClusterChanged func(from, to string)
}

// AcquireEvent is an acquire that has ended.
type AcquireEvent struct {
	Names []string
	Began time.Time
	Took  time.Duration
	Token uint64 // 0 when it was refused or given up
	Err   error  // why; nil when the lock was had
}

// WaitEvent is a place in a queue.
type WaitEvent struct {
	Names []string
	Place int // from 1
}

// LossEvent is a lock, or a session, that was lost.
type LossEvent struct {
	Session string   // empty for a lease
	Names   []string // none: the session, with all that it held
	Token   uint64
	Err     *LostError
}

// ReconnectEvent is a change of connection.
type ReconnectEvent struct {
	From string // the endpoint that was left
	To   string // the one that serves now; empty: none could be reached, and the client tries again
	Err  error  // why From was left or, without To, why the others could not be reached
}

// observe combines a logger and hooks; nil when there is neither.
func observe(logger *slog.Logger, hooks *Hooks) *observer {
	if logger == nil && hooks == nil {
		return nil
	}
	o := &observer{logger: logger}
	if hooks != nil {
		o.hooks = *hooks
	}
	if logger == nil {
		o.logger = slog.New(slog.DiscardHandler)
	}
	return o
}

// observer tells a client's logger and hooks. A nil one tells nobody.
type observer struct {
	logger *slog.Logger
	hooks  Hooks
}

// acquired tells the end of an acquire.
func (o *observer) acquired(ctx context.Context, names []string, began time.Time, token uint64,
	err error) {
	event := AcquireEvent{Names: names, Began: began, Took: time.Since(began), Token: token, Err: err}
	if err == nil {
		o.logger.DebugContext(ctx, "lock acquired", "names", names, "token", token, "took", event.Took)
	} else {
		o.logger.DebugContext(ctx, "lock not acquired", "names", names, "took", event.Took, "error", err)
	}
	if o.hooks.Acquired != nil {
		o.hooks.Acquired(ctx, event)
	}
}

func (o *observer) waiting(ctx context.Context, names []string, place int) {
	if o == nil {
		return
	}
	o.logger.DebugContext(ctx, "waiting for a lock", "names", names, "place", place)
	if o.hooks.Waiting != nil {
		o.hooks.Waiting(ctx, WaitEvent{Names: names, Place: place})
	}
}

// watchLoss tells a loss when it ends the context of a lock, a lease or a session.
func (c *Client) watchLoss(ctx context.Context, event LossEvent) {
	o := c.observer
	if o == nil {
		return
	}
	context.AfterFunc(ctx, func() {
		if !errors.As(context.Cause(ctx), &event.Err) {
			return // released or closed
		}
		o.logger.Warn("lock lost", "names", event.Names, "token", event.Token, "session", event.Session,
			"error", event.Err)
		if o.hooks.Lost != nil {
			o.hooks.Lost(event)
		}
	})
}

func (o *observer) reconnected(event ReconnectEvent) {
	if o == nil {
		return
	}
	if event.To == "" {
		o.logger.Warn("no node could be reached", "left", event.From, "error", event.Err)
	} else {
		o.logger.Info("connected to another node", "left", event.From, "node", event.To, "because",
			event.Err)
	}
	if o.hooks.Reconnected != nil {
		o.hooks.Reconnected(event)
	}
}
