package native

import (
	"context"
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/syncutil"
)

// closeDelay is how long the close of a connection may take to be noticed after its last command.
const closeDelay = 50 * time.Millisecond

// Pop blocks until one of several keys has an element, like BLPOP. The log holds the queue, so all
// clients are served in the order of their arrival.
type Pop struct {
	Op      command.Op // removes an element, or replies nil if there is none
	Names   []command.Name
	Timeout time.Duration // 0 for none
	// Unblocked ends the wait like the timeout when it is closed. It may be nil.
	Unblocked <-chan struct{}
	// WithArrival adds to the context of each attempt the time since which the client has been
	// waiting for it, so that the node can tell whether the attempt was held up. It may be nil.
	WithArrival func(context.Context) context.Context
}

// Option implements Wait.
func (*Pop) Option() string { return "TIMEOUT" }

func (p *Pop) wait(ctx context.Context, s *Service, lane uint64, client Client) command.Reply {
	ctx, cancel := s.standing(ctx)
	defer cancel()
	waiting, expire := context.WithCancel(ctx)
	defer expire()
	if p.Timeout > 0 {
		defer time.AfterFunc(p.Timeout, expire).Stop()
	}
	if p.Unblocked != nil {
		go func() {
			select {
			case <-p.Unblocked:
				expire()
			case <-waiting.Done():
			}
		}()
	}
	w := popWait{Pop: p, service: s, lane: lane, client: client, standing: ctx, waiting: waiting}
	return w.inLog()
}

// popWait is one call of a Pop.
type popWait struct {
	*Pop
	service  *Service
	lane     uint64
	client   Client
	standing context.Context // ends when the client has gone, or the node cannot serve it
	waiting  context.Context // also ends at the timeout
}

func (w *popWait) execute(op command.Op) command.Reply {
	// A disconnect must not interrupt this, because the reply may have a waiter to remove.
	return w.service.execute(w.service.killed, w.lane, op)
}

// queue runs command.PopWait. An attempt that was held up does nothing, and is repeated only if the
// client is still connected. It is repeated once even after the timeout, because an element may
// have been there all along.
func (w *popWait) queue() command.Reply {
	for repeated := false; ; repeated = true {
		ctx := w.service.killed // as in execute
		if w.WithArrival != nil {
			ctx = w.WithArrival(ctx)
		}
		if reply := w.service.execute(ctx, w.lane, command.PopWait{Op: w.Op}); !reply.IsNil() {
			return reply
		}
		if !w.block(func() { syncutil.Sleep(w.standing, closeDelay) }) {
			return errGone()
		}
		if repeated && w.waiting.Err() != nil {
			if w.standing.Err() != nil {
				return w.interrupted()
			}
			return command.NilArray()
		}
	}
}

// block runs await while the client counts as blocked. It returns false if the client has gone.
func (w *popWait) block(await func()) bool {
	if w.client.Listen() != nil {
		return false
	}
	w.service.waiting.Add(1)
	defer w.service.waiting.Add(-1)
	await()
	return !w.client.Gone()
}

// interrupted returns the error for a wait that the node has ended.
func (w *popWait) interrupted() command.Reply {
	if w.service.stopping.Err() != nil {
		return Refusal(errStopping())
	}
	return errCutOff()
}

// inLog queues the pop in the log. If the waiter is lost with the node's session, or its elements
// were not fetched in time, it queues again.
func (w *popWait) inLog() command.Reply {
	for {
		reply := w.queue()
		waiter, waits := WaiterOf(reply)
		if !waits {
			return reply
		}
		var err error
		if !w.block(func() { _, err = w.service.node.Await(w.waiting, "", waiter) }) {
			w.discard(waiter)
			return errGone()
		}
		if w.standing.Err() != nil && w.service.stopping.Err() == nil {
			w.discard(waiter)
			return w.interrupted()
		}
		reply = w.execute(command.PopFinish{Waiter: waiter})
		switch {
		case reply.IsError():
			w.discard(waiter) // in case PopFinish has not run
			return reply
		case !reply.IsNil():
			return reply
		case w.standing.Err() != nil || err != nil && w.waiting.Err() == nil:
			return w.interrupted()
		case w.waiting.Err() != nil:
			return reply
		}
	}
}

// discard removes a waiter whose client will get no element.
func (w *popWait) discard(waiter command.WaiterID) {
	w.service.inBackground(func(ctx context.Context, lane uint64) {
		w.service.commit(ctx, lane, command.PopFinish{Waiter: waiter, Discard: true})
	})
}
