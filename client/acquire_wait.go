package client

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/coordd/coordd/client/internal/conn"
	"github.com/coordd/coordd/transport/resp/wire"
)

// maxWait is the longest wait that the cluster accepts.
const maxWait = 24 * time.Hour

func (s *Session) waitFor(ctx context.Context, a *acquisition) (wire.Value, error) {
	slot, request, err := s.client.admit(ctx, s, a.names, &a.heldBack)
	if err != nil {
		return wire.Value{}, err
	}
	a.sent = s.client.clock.now()
	timeout, margin := maxWait, time.Duration(0)
	deadline, limited := ctx.Deadline()
	if limited {
		left := time.Until(deadline)
		margin = s.client.latency.margin(a.sent, left)
		timeout = min(maxWait, left-margin)
	}
	a.waitEnds = time.Now().Add(timeout)
	reply, err := s.sendWait(ctx, s.client.repeated(), a, request, slot)
	var news *holderLookup
	if reply.Pending == nil {
		return reply.Answer, news.annotate(a.names[0], err)
	}
	s.client.latency.observe(a.sent, s.client.clock.now())
	s.client.observer.waiting(ctx, a.names, wire.FieldsOf(reply.Answer).Count("queued"))
	news = s.client.followHolder(ctx, a.names, reply.Pending.Key)
	defer news.stop()
	answer, err := s.keepPlace(ctx, a, reply.Pending)
	if margin > 0 && hasCode(err, "TIMEOUT") {
		// Callers expect their context to have ended. WAIT is rounded down to milliseconds.
		_ = wait(ctx, margin+time.Millisecond)
	}
	return answer, news.annotate(a.names[0], err)
}

// sendWait sends an acquire that may wait, until it has a grant, a place or a refusal.
func (s *Session) sendWait(
	ctx context.Context, how patience, a *acquisition, request numbered, slot slot,
) (conn.Reply, error) {
	for {
		reply, unsure, err := s.sendNumbered(ctx, how.in(s), request, func(n numbered) call {
			e := a.encode(s, n)
			e.words("WAIT")
			e.number(max(1, time.Until(a.waitEnds).Milliseconds()))
			e.words("ASYNC")
			return call{request: e.request(), queues: true, job: a.job, slot: slot.take()}
		})
		if !hasCode(err, "NOTHELD") {
			s.settle(a, request, unsure, err)
			return reply, err
		}
		// An earlier attempt was queued, and then withdrawn with its connection.
		request.done()
		request = s.numbers.begin()
	}
}

// keepPlace waits for the outcome of a place in the queue. The place belongs to the session, so the
// wait continues on the next connection. A node that takes the end of a connection for the death of
// this process cancels the wait, which then queues again. A job also asks again for a grant that
// the cluster has not checked.
func (s *Session) keepPlace(
	ctx context.Context, a *acquisition, taken *conn.Pending,
) (wire.Value, error) {
	name, how, resumed := a.names[0], persistent.in(s), false
	for {
		var outcome wire.Value
		ended := false
		select {
		case outcome, ended = <-taken.Result:
		case <-taken.On.Broken():
		case <-taken.On.Leaving():
		case <-ctx.Done():
		case <-s.ctx.Done():
		}
		taken.Forget()
		if !ended && how.ended(ctx) == nil && len(taken.Result) > 0 { // it came at the same moment
			outcome, ended = <-taken.Result
		}
		if err := serverError(outcome); ended && !hasCode(err, "CANCELLED") {
			return outcome, err
		}
		resumed = resumed || how.ended(ctx) == nil
		reply, err := s.resumeWait(ctx, a, taken.Key)
		switch {
		case reply.Pending != nil:
			taken = reply.Pending
		case err == nil || endsWait(err) && how.ended(ctx) == nil:
			return reply.Answer, err
		default:
			s.withdraw(name, a.options.owner, taken.Key, resumed)
			return wire.Value{}, &waitError{name: name, cause: cmp.Or(how.ended(ctx), err)}
		}
	}
}

// maxResuming is how many waits of a client may ask for their place at a time. All waits lose their
// connection together, and a keepalive must not have thousands of replies ahead of its own.
const maxResuming = 64

// resumeWait continues a wait on the current connection, unless its caller or its session has
// ended. It repeats the acquire, because a node withdraws only the waits that it has seen acquired.
// The cluster answers an owner with its place or its grant, and queues it if it has neither.
func (s *Session) resumeWait(
	ctx context.Context, a *acquisition, waiter string,
) (conn.Reply, error) {
	how := persistent.in(s).harmlessIfLate()
	if cause := how.ended(ctx); cause != nil {
		return conn.Reply{}, cause
	}
	select {
	case s.client.resuming <- struct{}{}:
		defer func() { <-s.client.resuming }()
	case <-ctx.Done():
		return conn.Reply{}, context.Cause(ctx)
	case <-s.ctx.Done():
		return conn.Reply{}, context.Cause(s.ctx)
	}
	again := *a
	again.options.reentrant = false // a grant that has come meanwhile must not count twice
	// The first number may be below the low-water mark by now.
	reply, err := s.sendWait(ctx, how, &again, s.numbers.begin(), slot{})
	if !hasCode(err, "LIMIT") {
		return reply, err
	}
	// A session at its limit of locks is refused even what it has.
	await := wire.AppendRequest(nil, "LOCK.AWAIT", a.names[0], waiter, "ASYNC")
	if reply, _, failed := s.client.send(ctx, how, call{request: await, queues: true}); failed == nil {
		return reply, nil
	}
	return conn.Reply{}, err
}

// endsWait reports whether the refusal of a repeated acquire proves that the waiter is gone.
func endsWait(err error) bool {
	return slices.Contains([]string{"NOSESSION", "DEADLOCK", "CONFLICT"}, codeOf(err))
}
