package client

import (
	"cmp"
	"errors"
	"sync/atomic"

	"github.com/coordd/coordd/client/internal/lifecycle"
)

// hold is one hold of a session as the cluster sees it. A reentrant one may stand behind several [Held].
type hold struct {
	session *Session
	grant   grant
	owner   string
	life    lazyContext
	state   lifecycle.Hold[*hold] // use it only in Session.withState

	reported atomic.Bool                   // the observer was told of its loss
	transfer atomic.Pointer[chan struct{}] // set while a transfer is being sent, then closed
}

// lost is the cause of this hold's end for a reason that was found here.
func (h *hold) lost(reason LossReason) *LostError {
	return &LostError{
		Session: h.session.id, Name: h.grant.names[0], Token: h.grant.token, Reason: reason,
	}
}

// end ends the hold's context, unless it has ended before.
func (h *hold) end(cause error) {
	h.life.end(cause)
	h.reportLoss()
}

// reportLoss tells the observer, once, if the hold was lost by itself or with its session.
func (h *hold) reportLoss() {
	o := h.session.client.observer
	if o == nil {
		return
	}
	if loss, lost := errors.AsType[*LostError](h.life.cause()); lost && !h.reported.Swap(true) {
		go o.lost(LossEvent{Session: h.session.id, Names: h.grant.names, Token: h.grant.token, Err: loss})
	}
}

// reportLosses tells the observer of the holds that ended with the session.
func (s *Session) reportLosses() {
	s.withState(func(state *sessionState) {
		for one := range state.Holds() {
			one.Value.reportLoss()
		}
	})
}

// newHeld returns a handle for a grant. It fails if the session or the hold has already ended.
func (s *Session) newHeld(a *acquisition, granted grant) (_ *Held, err error) {
	if ended := s.err(); ended != nil {
		return nil, ended
	}
	held := &Held{named: a.named}
	s.withState(func(state *sessionState) {
		if known := state.FindHold(granted.waiter); known != nil {
			held.hold = known.Value
		} else {
			held.hold = s.newHold(granted, a.owner)
		}
		held.state, err = state.Grant(&held.hold.state, a.options.lockDelay > 0)
	})
	if err != nil {
		return nil, err
	}
	held.life.parent = &held.hold.life
	held.hold.reportLoss() // the session may have ended since the check above
	if granted.untilMs != 0 {
		s.checkDeadlines() // its MaxHold may be the next deadline
	}
	return held, nil
}

func (s *Session) newHold(granted grant, owner string) *hold {
	one := &hold{session: s, grant: granted, owner: owner}
	one.life.root = s.ctx
	one.state = lifecycle.Hold[*hold]{Value: one, ID: granted.waiter, MaxHoldMs: granted.untilMs}
	return one
}

// finishRelease ends a hold that has no handle left. over reports that the cluster has ended the
// hold, so that any remaining handles have lost it.
func (h *hold) finishRelease(over bool) {
	h.session.withState(func(state *sessionState) {
		state.FinishRelease(&h.state)
		if !h.state.InUse() {
			h.end(ErrReleased)
		} else if over {
			h.end(cmp.Or[error](h.state.Loss(), h.lost("not_held")))
		}
	})
}
