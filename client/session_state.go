package client

import (
	"context"
	"errors"
	"time"

	"github.com/coordd/coordd/client/internal/lifecycle"
)

// sessionState decides whether a session and its holds have ended. This file connects it to the
// session's mutex, context and timer.
type sessionState = lifecycle.Session[*hold]

// withState is the only way to the session's state. If use ends the state, the session's context
// ends before the mutex is released. use may end holds, but must not block or call withState.
func (s *Session) withState(use func(*sessionState)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if context.Cause(s.ctx) != nil {
		s.state.End(lifecycle.Closed) // only Client.Close ends the context before the state
	}
	use(s.state)
	if s.state.Status() == lifecycle.Live || s.ctx.Err() != nil {
		return
	}
	if s.state.Status() == lifecycle.TimedOut {
		s.cancelContext(s.lostInTime())
	} else {
		s.cancelContext(ErrClosed) // all other causes come through end
	}
}

// callState returns the result of a method of the session's state.
func callState[R any](s *Session, method func(*sessionState) R) (result R) {
	s.withState(func(state *sessionState) { result = method(state) })
	return result
}

// callStateNow is callState for a method that takes the current time.
func callStateNow[R any](s *Session, method func(*sessionState, time.Duration) R) (result R) {
	s.withState(func(state *sessionState) { result = method(state, s.client.clock.now()) })
	return result
}

// statusOf returns the status of a session that ends with cause.
func statusOf(cause error) lifecycle.Status {
	lost, ok := errors.AsType[*LostError](cause)
	switch {
	case !ok:
		return lifecycle.Closed
	case lost.Reason == LossUnrenewed:
		return lifecycle.TimedOut
	case lost.Reason == LossKilled:
		return lifecycle.Killed
	case lost.Reason == LossAdopted:
		return lifecycle.Adopted
	}
	return lifecycle.Gone
}

// end ends the session and its holds with a cause, unless it has ended before. It sends nothing.
func (s *Session) end(cause error) {
	s.withState(func(state *sessionState) {
		state.End(statusOf(cause))
		s.cancelContext(cause)
	})
	s.checkDeadlines()
}

// err returns why the session has ended, or nil. A passed deadline counts before its timer fires.
func (s *Session) err() error {
	callStateNow(s, (*sessionState).CheckDeadline)
	return context.Cause(s.ctx)
}

// checkDeadlines ends the holds and the session if their deadlines have passed, wakes the readers
// of States, and sets the timer for the next deadline.
func (s *Session) checkDeadlines() {
	s.withState(func(state *sessionState) {
		now := s.client.clock.now()
		for _, expired := range state.ExpireHolds(now) {
			expired.end(expired.lost(LossMaxHold))
		}
		if s.timer == nil {
			s.timer = time.AfterFunc(time.Hour, s.checkDeadlines)
		}
		if state.CheckDeadline(now) == lifecycle.Live {
			due := state.NextDeadline(now)
			s.timer.Reset(due - now)
			s.timerDue.Store(int64(due))
		} else {
			s.timer.Stop()
		}
		if current := publicState(state, now); current != s.announced {
			close(s.changed)
			s.announced, s.changed = current, make(chan struct{})
		}
	})
}

// watchState returns the current State, and a channel that is closed when it may have changed.
func (s *Session) watchState() (current State, changed <-chan struct{}) {
	s.withState(func(state *sessionState) {
		current, changed = publicState(state, s.client.clock.now()), s.changed
	})
	return current, changed
}

func publicState(state *sessionState, now time.Duration) State {
	switch {
	case state.Status() == lifecycle.Closed:
		return StateReleased
	case state.Remaining(now) == 0:
		return StateLost
	case now >= state.JeopardyTime():
		return StateJeopardy
	}
	return StateHeld
}
