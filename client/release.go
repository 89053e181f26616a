package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/coordd/coordd/client/internal/conn"
	"github.com/coordd/coordd/client/internal/lifecycle"
	"github.com/coordd/coordd/transport/resp/wire"
)

// release is the release of one Held. Its first attempt needs no goroutine, because the connection
// calls Finished. Anything that must wait, such as a retry, continues in the background.
type release struct {
	held    *Held
	lost    *LostError // how the lock was lost before the release began, or nil
	later   bool       // begun by ReleaseLater
	awaited bool       // Client.Close waits for it
	hasSlot bool       // it has an element in the releaseSlots of its session
	ended   bool       // it is no longer pending; guarded by the mutex of the session's owners
	request numbered
	first   conn.Call
	sentOn  atomic.Pointer[conn.Conn] // where first was submitted; nil until then

	abandoned sync.Once // a caller has stopped waiting for it

	done    chan struct{} // closed when the cluster has answered or the session has ended
	failure error         // the cluster's refusal; read it after done
}

// beginRelease ends the handle's context and creates its release.
func (h *Held) beginRelease(later bool) *release {
	lost := h.loss()
	h.life.end(ErrReleased)
	if s := h.hold.session; h.state.HasLockDelay() {
		s.withState(func(state *sessionState) { state.WaiveLockDelay(s.client.clock.now()) })
	}
	if h.locker != nil {
		h.locker.released(h)
	}
	h.release = &release{held: h, lost: lost, later: later, done: make(chan struct{})}
	return h.release
}

// withLoss adds a loss, which may be nil, to the result of a release. The error is not definite,
// because the release has taken place all the same.
func withLoss(err error, lost *LostError) error {
	if lost == nil {
		return err
	}
	return indefiniteError{errors.Join(lost, err)}
}

// start tells the cluster until it has answered or the session has ended, which frees the lock too.
// It does not block.
func (r *release) start() {
	one := r.held.hold
	s := one.session
	if one.transfer.Load() != nil { // the release would elect the next in line
		r.inBackground(func() { one.awaitTransfer(); r.start() })
		return
	}
	var action lifecycle.ReleaseAction
	s.withState(func(state *sessionState) { action = state.Release(&one.state) })
	switch action {
	case lifecycle.SendRelease:
		r.send()
	case lifecycle.SendAcknowledgement:
		r.inBackground(func() { s.sendAcknowledgements(); r.finish(true, nil) })
	case lifecycle.ConsiderLateRelease:
		s.releaseAfterLoss(one)
		r.finish(true, nil)
	case lifecycle.SendNothing:
		r.finish(true, nil)
	}
}

// startAfterMark is start for a hold that the cluster has released with its job's mark.
func (r *release) startAfterMark() {
	one := r.held.hold
	s := one.session
	var action lifecycle.ReleaseAction
	s.withState(func(state *sessionState) { action = state.Release(&one.state) })
	if action == lifecycle.SendAcknowledgement {
		r.inBackground(func() { s.sendAcknowledgements(); r.finish(true, nil) })
		return
	}
	r.finish(true, nil)
}

// inBackground runs a function that finishes the release. If the client is closed, the session ends
// by itself and nothing is left to do.
func (r *release) inBackground(finish func()) {
	if !r.held.hold.session.client.work(finish) {
		r.finish(true, nil)
	}
}

// send makes the first attempt.
func (r *release) send() {
	one := r.held.hold
	s := one.session
	r.request = s.numbers.begin()
	r.first = conn.Call{
		Request: one.encodeRelease(r.request), Timeout: s.client.options.AttemptTimeout,
		Delayed: r.later && !r.held.named, Repeatable: true, HarmlessLate: true, Finisher: r,
	}
	if established := s.client.conns.Current(); established != nil && established.Submit(&r.first) {
		r.sentOn.Store(established)
		return
	}
	r.inBackground(func() { r.finish(s.free(one, r.request)) })
}

// Finished is called when the first attempt has finished. It must not block, because the caller
// may be the connection's reader.
func (r *release) Finished() {
	one, first := r.held.hold, &r.first
	s := one.session
	refusal := serverError(first.Answer)
	if first.Err == nil && isAnswer(refusal) {
		r.request.done()
		r.finish(s.released(one, first.Answer, refusal))
		return
	}
	if (first.Err != nil && s.ctx.Err() == nil) || cannotServe(first.Answer) ||
		isLoggedOut(first.Answer) {
		s.client.conns.Leave(first.On)
	}
	r.inBackground(func() { r.finish(s.free(one, r.request)) })
}

// free releases one hold, or takes one off the count of a reentrant one; over tells that nothing is
// left of it. Every attempt has the request's number, so at most one has an effect.
func (s *Session) free(one *hold, request numbered) (over bool, err error) {
	defer request.done()
	var last conn.Reply
	err = s.client.cleanups.run(s.ctx, cleanup{rank: request.number}, func() (err error) {
		attempt := call{request: one.encodeRelease(request.refreshed())}
		last, _, err = s.client.send(s.ctx, oneAttempt.harmlessIfLate(), attempt)
		return err
	})
	return s.released(one, last.Answer, err)
}

func (h *hold) encodeRelease(request numbered) []byte {
	e := newEncoder("LOCK.RELEASE")
	e.words(h.grant.names[0], h.grant.waiter, "SESSION", h.session.id, h.session.secret)
	e.words("OWNER", h.owner)
	request.encode(&e)
	return e.request()
}

// released interprets the final result of a release as free does.
func (s *Session) released(one *hold, answer wire.Value, refusal error) (over bool, err error) {
	if refusal == nil {
		left, counted := answer.Int()
		return !counted || left <= 0, nil
	}
	s.endIfAdopted(refusal)
	if hasCode(refusal, "STALE") || hasCode(refusal, "NOTHELD") || hasCode(refusal, "NOSESSION") ||
		isUnreachable(refusal) {
		return true, nil // unreachable until the session's end
	}
	// An earlier attempt may have taken effect.
	err = indefiniteError{fmt.Errorf("releasing lock %q (token %d): %w", one.grant.names[0],
		one.grant.token, s.client.withoutCommand("LOCK.RELEASE", refusal))}
	event := ReleaseEvent{s.id, slices.Clone(one.grant.names), one.grant.token, err}
	s.client.work(func() { s.client.reportRefusal(event) })
	return !isDenied(refusal), err
}

// finish records the result. over tells that nothing is left of the hold.
func (r *release) finish(over bool, failure error) {
	one := r.held.hold
	s := one.session
	one.finishRelease(over)
	if r.held.named {
		s.unclaim(one.owner, one.grant.names)
	}
	r.failure = failure
	if s.ctx.Err() == nil || !s.client.work(func() { s.closeAfterRelease(); r.announce() }) {
		r.announce()
	}
}

// announce wakes those that wait for the release.
func (r *release) announce() {
	if r.later {
		r.endLater()
	}
	close(r.done)
}

// wait waits for the result.
func (r *release) wait(ctx context.Context) error {
	select {
	case <-r.done:
		return r.failure
	default:
	}
	r.flush()
	session := r.held.hold.session.ctx
	for sessionEnded := session.Done(); ; sessionEnded = nil {
		select {
		case <-r.done:
			return r.failure
		case <-sessionEnded: // the lock goes with its session, so a silent node is not waited for
			if on := r.sentOn.Load(); on != nil {
				on.Abandon(&r.first, context.Cause(session))
			}
		case <-ctx.Done():
			r.abandoned.Do(r.continueInBackground)
			return fmt.Errorf("releasing lock %q (token %d): the release continues in the "+
				"background: %w", r.held.Name(), r.held.Token(), context.Cause(ctx))
		}
	}
}

// continueInBackground makes Client.Close and the session's next acquires wait for the release.
func (r *release) continueInBackground() {
	s, owner := r.held.hold.session, ""
	if r.held.named {
		owner = r.held.hold.owner
	}
	if !r.later {
		r.addPending()
	}
	s.cleanUp(owner, func() {
		if !r.later {
			defer r.removePending()
		}
		select {
		case <-r.done:
		case <-s.ctx.Done():
		}
	})
}
