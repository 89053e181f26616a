package client

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"time"
)

// Hooks are callbacks for logging, metrics and tracing. Any of them may be nil, and then has no
// cost. They are called concurrently, from the caller's goroutine or from one of the client's, so
// they must return quickly and must not call the client.
type Hooks struct {
	// Acquired is called when an acquire completes, successfully or not. It receives the caller's
	// context, so it can continue a trace.
	Acquired func(ctx context.Context, event AcquireEvent)

	// Waiting is called when an acquire is queued because the lock is held. Acquired follows.
	Waiting func(ctx context.Context, event WaitEvent)

	// Lost is called for each lost lock. For a lost session it is called once more, without Names.
	Lost func(event LossEvent)

	// Reconnected is called when the client switches to another connection, or fails to.
	Reconnected func(event ReconnectEvent)

	// ClusterChanged is called with the two cluster IDs when the client moves to another cluster,
	// as it does after a restore. Sessions and locks of the former cluster do not exist there.
	ClusterChanged func(from, to string)

	// ReleaseFailed is called when the cluster refuses a release or the cancel of an abandoned
	// acquire. The lock may stay held until its session or lease ends. If neither this hook nor
	// Options.Logger is set, the refusal goes to the default logger of package slog.
	ReleaseFailed func(event ReleaseEvent)
}

// AcquireEvent describes a completed acquire.
type AcquireEvent struct {
	Names []string
	Began time.Time
	Took  time.Duration
	// HeldBack is the part of Took in which the client did not send the acquire, because a node
	// had signaled overload or too many others were unanswered.
	HeldBack time.Duration
	Token    uint64 // 0 if the acquire failed or was canceled
	Err      error  // nil if the lock was acquired
}

// WaitEvent describes an acquire that was queued.
type WaitEvent struct {
	Names []string
	Place int // position in the queue, starting at 1
}

// LossEvent describes a lost lock or session.
type LossEvent struct {
	Session string   // empty for a lease
	Names   []string // empty if the event is for the whole session
	Token   uint64
	Err     *LostError
}

// ReleaseEvent describes a release that the cluster refused.
type ReleaseEvent struct {
	Session string // empty for a lease
	Names   []string
	Token   uint64 // 0 for a lease or an abandoned acquire
	Err     error
}

// ReconnectEvent describes a change of connection.
type ReconnectEvent struct {
	From string // the previous endpoint
	To   string // the new endpoint; empty if none was reachable, in which case the client retries
	Err  error  // why From was dropped or, if To is empty, why no endpoint was reachable
}

// observe combines a logger and hooks. It returns nil if both are nil.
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

// observer reports events to a client's logger and hooks. A nil observer discards them.
type observer struct {
	logger *slog.Logger
	hooks  Hooks
}

// acquired reports an acquire that has just completed, and sets the event's Took.
func (o *observer) acquired(ctx context.Context, event AcquireEvent) {
	event.Took = time.Since(event.Began)
	if event.Err == nil {
		o.logger.DebugContext(ctx, "lock acquired", "names", event.Names, "token", event.Token,
			"took", event.Took)
	} else {
		o.logger.DebugContext(ctx, "lock not acquired", "names", event.Names, "took", event.Took,
			"error", event.Err)
	}
	if o.hooks.Acquired != nil {
		o.hooks.Acquired(ctx, event)
	}
}

func (o *observer) waiting(ctx context.Context, names []string, position int) {
	if o == nil {
		return
	}
	o.logger.DebugContext(ctx, "waiting for a lock", "names", names, "place", position)
	if o.hooks.Waiting != nil {
		o.hooks.Waiting(ctx, WaitEvent{Names: names, Place: position})
	}
}

// watchLoss reports event if ctx, the context of a lease or session, is canceled by a loss.
func (c *Client) watchLoss(ctx context.Context, event LossEvent) {
	o := c.observer
	if o == nil {
		return
	}
	context.AfterFunc(ctx, func() {
		if errors.As(context.Cause(ctx), &event.Err) { // otherwise released or closed
			o.lost(event)
		}
	})
}

func (o *observer) lost(event LossEvent) {
	o.logger.Warn("lock lost", "names", event.Names, "token", event.Token, "session", event.Session,
		"error", event.Err)
	if o.hooks.Lost != nil {
		o.hooks.Lost(event)
	}
}

// reportRefusal reports a release or cancel that the cluster has refused for good. Its caller may
// have left, so the default logger gets it if the client has neither a logger nor the hook.
func (c *Client) reportRefusal(event ReleaseEvent) {
	if event.Err == nil || isUnreachable(event.Err) || hasCode(event.Err, "NOTHELD") {
		return
	}
	logger := c.options.Logger
	if hooks := c.options.Hooks; hooks != nil && hooks.ReleaseFailed != nil {
		hooks.ReleaseFailed(event)
		logger = c.observer.logger
	}
	cmp.Or(logger, slog.Default()).Error(
		"release refused; the lock may stay held until its session or lease ends",
		"names", event.Names, "token", event.Token, "session", event.Session, "error", event.Err)
}

func (o *observer) reconnected(from, to string, err error) {
	if o == nil {
		return
	}
	event := ReconnectEvent{From: from, To: to, Err: err}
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

func (o *observer) clusterChanged(from, to string) {
	if o == nil {
		return
	}
	o.logger.Warn("the endpoints belong to a new cluster", "from", from, "to", to)
	if o.hooks.ClusterChanged != nil {
		o.hooks.ClusterChanged(from, to)
	}
}
