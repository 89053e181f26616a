package forward

import (
	"bytes"
	"slices"
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/syncutil"
	"github.com/coordd/coordd/raftnode/internal/request"
	"github.com/coordd/coordd/transport"
)

// receive handles the result of an attempt: the call ends, or is retried under the same numbers.
func (f *Forwarder) receive(c *call, r request.Result) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if c.state != sent {
		return
	}
	if !r.Valid(len(c.Ops) - len(c.replies)) {
		r = request.Result{Outcome: request.Unknown} // a client must never get misread replies
	}
	f.inFlight--
	if c.large {
		f.largeWeight -= c.weight
	}
	if f.waitingOps > 0 {
		syncutil.Signal(f.wake)
	}
	if !c.ID.IsZero() && f.sessionRejected(c, r.Replies) {
		return
	}
	c.replies = append(c.replies, r.Replies...)
	f.retire(c, len(c.replies)) // the cluster may forget these while the rest is in flight
	switch {
	case len(c.replies) == len(c.Ops):
		f.end(c, nil)
	case r.Outcome == request.ReplyLost && !c.Ops[len(c.replies)].ReadOnly():
		f.Metrics.HeldUp.Add(1)
		f.end(c, errHeldUp())
	case r.Outcome == request.ReplyLost:
		f.replyLost(c)
	case r.Outcome == request.TooLarge && f.class == request.Reads:
		f.end(c, ErrReplyTooLarge)
	case r.Outcome == request.TooLarge:
		f.end(c, errRequestTooLarge())
	case r.Outcome == request.Busy && !c.maybeProposed && !c.abandoned:
		f.Metrics.Busy.Add(1)
		f.end(c, transport.Errorf(command.CodeBusy,
			"the leader's queue is full; nothing was proposed; retry after a pause"))
	case len(r.Replies) > 0 && r.Outcome == request.Deferred && !c.maybeProposed:
		f.end(c, nil) // the rest becomes a new request
	case len(r.Replies) > 0 && f.class == request.Reads:
		f.end(c, nil) // the rest is read when the client has received these
	case len(r.Replies) > 0:
		f.retry(c, r.Outcome, 0) // the replies did not all fit into one frame
	default:
		f.retry(c, r.Outcome, RetryInterval)
	}
}

// retry queues a call again if that is safe and its caller still waits. Nothing is sent during the
// pause. f.mu is held.
func (f *Forwarder) retry(c *call, outcome request.Outcome, pause time.Duration) {
	c.maybeProposed = c.maybeProposed || outcome == request.Unknown && f.class != request.Reads
	dead := !c.ID.IsZero() && f.numbers.dead[c.ID.Session]
	switch {
	case c.abandoned:
		f.end(c, nil)
	case c.maybeProposed && (dead || !c.readsStored && c.readsBeforeWrite()):
		f.endUnknown(c)
	case f.closed:
		f.endClosed(c)
	default:
		if dead {
			c.ID = command.Request{} // it never ran under the old numbers, and now cannot
		}
		if pause > 0 {
			f.pausedUntil = time.Now().Add(pause)
		}
		f.Metrics.Resent.Add(1)
		f.push(c)
	}
}

// replyLost handles a call whose next op is a read that has run, and whose reply is gone. If only
// reads remain, they run again under new numbers. f.mu is held.
func (f *Forwarder) replyLost(c *call) {
	if c.readsBeforeWrite() && !c.abandoned {
		f.endUnknown(c)
		return
	}
	f.retire(c, len(c.Ops))
	c.ID, c.maybeProposed = command.Request{}, false
	f.retry(c, request.NotProposed, 0)
}

// end finishes a call. f.mu is held.
func (f *Forwarder) end(c *call, err *transport.Error) {
	c.state, c.err = ended, err
	if err == nil && !c.abandoned {
		f.movedAt = time.Now()
	}
	f.retire(c, len(c.Ops))
	close(c.done)
}

func (f *Forwarder) endUnknown(c *call) {
	f.Metrics.UnknownOutcomes.Add(1)
	f.end(c, errUnknown())
}

func (f *Forwarder) endClosed(c *call) {
	if c.maybeProposed {
		f.endUnknown(c)
		return
	}
	f.end(c, ErrStopping())
}

// retire finishes the numbers of a call's first ops, which will never be sent again. f.mu is held.
func (f *Forwarder) retire(c *call, upTo int) {
	if c.ID.IsZero() || upTo <= c.retired {
		return
	}
	stored := 0
	for i := c.retired; i < min(upTo, len(c.replies)); i++ {
		stored += f.replySizes.learn(c.Ops[i], c.Profiles[i].Reply, c.replies[i])
	}
	released := c.reserved * (upTo - c.retired) / (len(c.Ops) - c.retired)
	f.numbers.release(c.ID.Session, released)
	f.numbers.retire(c.ID.Session, c.ID.Number+uint64(c.retired), upTo-c.retired, stored)
	c.reserved, c.retired = c.reserved-released, upTo
}

// sessionRejected handles a reply which says that the node session does not exist. Earlier replies
// are valid. The rest is held back until the cluster confirms it, because the reply could also be
// about a session that the command names. f.mu is held.
func (f *Forwarder) sessionRejected(c *call, replies []command.Reply) bool {
	at := slices.IndexFunc(replies, func(reply command.Reply) bool {
		return reply.Code == command.CodeNoSession &&
			bytes.Contains(reply.Text, []byte("session "+c.ID.Session.String()+" "))
	})
	if at < 0 {
		return false
	}
	c.replies = append(c.replies, replies[:at]...)
	if f.numbers.dead[c.ID.Session] {
		f.retry(c, request.NotProposed, RetryInterval)
		return true
	}
	c.state, c.unverified = checking, replies[at:]
	f.checking = append(f.checking, c)
	f.checkSession(c.ID.Session)
	return true
}

// sessionOpened starts numbering in a new session.
func (f *Forwarder) sessionOpened(session command.SessionID) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.numbers.open(session)
	syncutil.Signal(f.wake)
}

// sessionChecked learns whether a node session is alive. If it is not, its calls that may have been
// proposed end as unknown: new numbers could run them twice.
func (f *Forwarder) sessionChecked(session command.SessionID, alive bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if !alive {
		f.numbers.lose(session)
		var orphans []*call
		f.dequeue(func(c *call) bool {
			if c.ID.Session == session {
				orphans = append(orphans, c)
			}
			return c.ID.Session == session
		})
		for _, c := range orphans {
			f.retry(c, request.NotProposed, 0)
		}
	}
	f.checking = slices.DeleteFunc(f.checking, func(c *call) bool {
		switch {
		case c.ID.Session != session:
			return false
		case alive:
			c.replies = append(c.replies, c.unverified...)
			f.end(c, nil)
		default:
			f.retry(c, request.NotProposed, RetryInterval)
		}
		return true
	})
	syncutil.Signal(f.wake)
}
