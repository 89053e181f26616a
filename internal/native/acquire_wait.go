package native

import (
	"context"
	"time"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
)

// Option implements Wait.
func (a *Acquisition) Option() string { return "WAIT" }

// queuePlace is the waiter that a request has created or joined.
type queuePlace struct {
	waiter command.WaiterID
	joined bool // an earlier attempt without a session created it
	// spareMs is by how much the request's wait outlasts the waiter. It is negative if the waiter
	// lasts longer.
	spareMs int64
}

// parsePlace returns the place in the reply to the acquire, if it was queued.
func (a *Acquisition) parsePlace(reply command.Reply) (place queuePlace, queued bool) {
	place.waiter, queued = WaiterOf(reply)
	_, place.joined = reply.Lookup("joined")
	now, _ := reply.Lookup("now_ms")
	deadline, _ := reply.Lookup("deadline_ms")
	place.spareMs = now.Integer + a.Op.WaitMilliseconds - deadline.Integer
	return place, queued
}

// wait acquires a lock or queues for it. Attempts with the same owner can share a waiter. If that
// ends because of another attempt, this one queues again for the rest of its own time.
func (a *Acquisition) wait(
	ctx context.Context, s *Service, lane uint64, client Client,
) command.Reply {
	name, deadline := a.Op.Names[0], time.Now().Add(milliseconds(a.Op.WaitMilliseconds))
	for sent := time.Now(); ; {
		if a.isRetriedByOwner() && client.Gone() {
			a.ticket.End()
			return errGone() // a retry may already have taken and released the lock
		}
		// A disconnect must not interrupt this, because cancelling needs the waiter's ID.
		reply := s.execute(s.killed, lane, a.Wrapped())
		a.ticket.settle(reply)
		s.observeAcquire(a.caller, &a.Op, &reply)
		place, queued := a.parsePlace(reply)
		if !queued {
			return reply
		}
		reply = a.awaitGrant(ctx, s, lane, client, place)
		leftMs := time.Until(deadline).Milliseconds()
		switch {
		case !a.isRetriedByOwner():
			return explainOutcome(name, reply)
		case reply.Code == command.CodeWaitTimeout && place.spareMs > 0:
			leftMs = min(leftMs, place.spareMs)
		case reply.Code == command.CodeNoSession && place.joined: // the other attempt's node is gone
		case !fsm.IsAbandoned(reply):
			return explainOutcome(name, reply)
		}
		if leftMs <= 0 {
			return errWaitEnded(name)
		}
		a.Op.WaitMilliseconds = leftMs
		if a.job != nil && a.job.run.Tick == "" {
			a.job.ageMs, sent = a.job.ageMs+time.Since(sent).Milliseconds(), time.Now()
		}
		a.ticket = a.caller.Account.reserveWaiter()
	}
}

// isRetriedByOwner reports whether only the owner connects the attempts at this acquire.
func (a *Acquisition) isRetriedByOwner() bool {
	return a.caller.RetriesByOwner && a.Op.Owner != "" && a.Number.Number == 0
}

// isAttemptOutdated reports whether call is a HoldAcquireOwned whose client has disconnected. Its
// retry may already have taken and released the lock, which would then stay held for its TTL. A
// node that resumes from a pause reads the request before the disconnect behind it, so it first
// makes a read's round trip to the leader.
func (s *Service) isAttemptOutdated(ctx context.Context, lane uint64, call Call) bool {
	if a, waits := call.Wait.(*Acquisition); waits {
		call.Op = a.Wrapped()
	}
	op, owned := call.Op.(command.HoldAcquireOwned)
	if job := call.job; job != nil && job.owned {
		op, owned = command.HoldAcquireOwned(job.Op), true
	}
	if !owned {
		return false
	}
	reading, cancel := s.standing(ctx)
	defer cancel()
	s.execute(reading, lane, command.LockInfoBrief{Name: op.Names[0]})
	return ctx.Err() != nil
}

// awaitGrant returns the outcome of a waiter. If the node cannot wait for it, it cancels the
// waiter. One with a request number is cancelled only when the node stops: after a disconnect, the
// client retries with the same number and keeps its position.
func (a *Acquisition) awaitGrant(
	ctx context.Context, s *Service, lane uint64, client Client, place queuePlace,
) command.Reply {
	name, waiter := a.Op.Names[0], place.waiter
	if client.Listen() != nil {
		s.abandon(lane, a, waiter)
		return errGone()
	}
	waitCtx := ctx
	if place.joined && place.spareMs < 0 {
		var cancel context.CancelFunc
		waitCtx, cancel = context.WithTimeout(ctx, milliseconds(a.Op.WaitMilliseconds))
		defer cancel()
	}
	reply, err := s.awaitWaiter(waitCtx, name, waiter)
	// The wait may end just as the client disconnects, before the listener has noticed.
	switch gone := client.Gone(); {
	case gone:
		s.abandon(lane, a, waiter)
		return errGone()
	case err == nil:
		return reply
	case s.stopping.Err() != nil || ctx.Err() != nil:
		return replyAfterCancel(name, s.cancelWait(s.killed, lane, a, waiter),
			command.Errorf(command.CodeShuttingDown,
				"the wait for %q ended because this node is stopping; use another node", name))
	case waitCtx.Err() != nil:
		connected, cancel := s.standing(s.killed)
		defer cancel()
		if result := s.cancelWait(connected, lane, a, waiter); !result.IsError() {
			if result.IsNil() { // the waiter's own deadline may be only a moment later
				return errWaitEnded(name)
			}
			return replyAfterCancel(name, result, errWaitEnded(name))
		}
	}
	if a.Number.Number == 0 { // the node is cut off
		s.inBackground(func(ctx context.Context, lane uint64) { s.cancelWait(ctx, lane, a, waiter) })
	}
	return errNotCancelled(name)
}

// replyAfterCancel turns a result of cancelWait into the reply to the acquire. The definite error
// ifCancelled is used only if the acquire is known to have had no effect.
func replyAfterCancel(name string, result, ifCancelled command.Reply) command.Reply {
	switch result.Type {
	case command.ReplyStatus:
		return ifCancelled
	case command.ReplyMap:
		return result
	}
	return errNotCancelled(name)
}

func errNotCancelled(name string) command.Reply {
	return command.Errorf(command.CodeUnknownOutcome,
		"the wait for %q could not be cancelled, so the lock may still be granted", name)
}

// abandon cancels the waiter of a disconnected client, unless the client can retry the request.
func (s *Service) abandon(lane uint64, a *Acquisition, waiter command.WaiterID) {
	if a.Number.Number == 0 {
		s.cancelWait(s.killed, lane, a, waiter)
	}
}

// cancelWait cancels a waiter, and retries until that is committed. The result is that of
// [command.HoldAbandon]. It is an error if ctx ends, or once the wait and its grant would have
// expired anyway.
func (s *Service) cancelWait(
	ctx context.Context, lane uint64, a *Acquisition, waiter command.WaiterID,
) command.Reply {
	timeout := milliseconds(a.Op.WaitMilliseconds+a.Op.TTLMilliseconds) + time.Minute
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var op command.Op = command.HoldAbandon{Name: a.Op.Names[0], Waiter: waiter}
	if a.Op.Owner == "" && a.Number.Number == 0 { // no retry can have received the grant
		op = command.HoldCancel{Name: a.Op.Names[0], Waiter: waiter, By: a.Op.By}
	}
	if result, committed := s.commit(ctx, lane, op); committed {
		return result
	}
	return errNotCancelled(a.Op.Names[0])
}
