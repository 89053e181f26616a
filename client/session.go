package client

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/coordd/coordd/client/internal/lifecycle"
	"github.com/coordd/coordd/transport/resp/wire"
)

// Session holds locks, and is kept alive in the background until it is closed or lost. One is enough for a process, however many locks it takes. All methods
// may be called from any goroutine.
//
// A lost session stays lost, and all its later calls fail. A long-running program should use a
// [Locker], which replaces its session.
type Session struct {
	client        *Client
	id            string
	secret        string
	timing        lifecycle.Timing
	ctx           context.Context
	cancelContext context.CancelCauseFunc // only for session_state.go
	numbers       numbers
	owners        owners
	hurry         chan struct{} // room for one: a keepalive is wanted now
	releaseSlots  chan struct{} // has an element for each call of ReleaseLater that is being sent

	attemptBegan atomic.Pointer[time.Duration]   // of a regular keepalive that is in progress or late
	resent       atomic.Pointer[resentKeepalive] // see resendKeepalives
	timerDue     atomic.Int64                    // when timer should fire, on the client's clock

	mu        sync.Mutex // guards the fields below; only withState takes it
	state     *sessionState
	timer     *time.Timer   // fires at the next deadline
	announced State         // what the readers of States were last woken for
	changed   chan struct{} // closed and replaced when announced changes
}

// OpenSession opens a session. It lives until [Session.Close], or until it could not be renewed in time; the context bounds only the opening.
func (c *Client) OpenSession(ctx context.Context, options SessionOptions) (*Session, error) {
	return c.openSession(ctx, options, nil)
}

// openSession opens a session that asks whether the gossip hears this process; heard may be nil.
func (c *Client) openSession(ctx context.Context, options SessionOptions, heard func(context.Context) bool) (*Session, error) {
	s, err := c.requestSession(ctx, c.repeated(), options)
	if err == nil && s.timing.EarlyEnd != 0 && heard != nil {
		c.work(func() { s.listen(heard) })
	}
	return s, err
}

// requestSession opens a session and starts its keepalives.
func (c *Client) requestSession(
	ctx context.Context, how patience, options SessionOptions,
) (*Session, error) {
	options, err := options.withDefaults(c.options)
	if err != nil {
		return nil, err
	}
	arguments := []string{"SESSION.OPEN", "PX", strconv.FormatInt(options.TTL.Milliseconds(), 10)}
	if options.EarlyEnd != 0 {
		arguments = append(arguments, "EARLY", milliseconds(options.EarlyEnd))
	}
	if options.Name != "" {
		arguments = append(arguments, "NAME", options.Name)
	}
	if options.Metadata != "" {
		arguments = append(arguments, "META", options.Metadata)
	}
	// The moment before the first attempt is the send time: an attempt whose answer was lost may have opened another session, which ends by itself.
	sent := c.clock.now()
	answer, _, err := c.request(ctx, how.harmlessIfLate(), arguments...)
	if err != nil {
		return nil, fmt.Errorf("opening a session: %w", err)
	}
	s := c.newSession(options.RenewInterval)
	if err := s.opened(answer, sent); err != nil {
		s.end(err)
		return nil, fmt.Errorf("opening a session: %w", err)
	}
	s.live()
	return s, nil
}

func (c *Client) newSession(renewInterval time.Duration) *Session {
	s := &Session{
		client: c, timing: lifecycle.Timing{RenewInterval: renewInterval}, owners: newOwners(),
		hurry: make(chan struct{}, 1), releaseSlots: make(chan struct{}, maxLaterReleases),
		state: lifecycle.NewSession[*hold](c.clock.Drift), changed: make(chan struct{}),
	}
	s.ctx, s.cancelContext = context.WithCancelCause(c.ctx)
	return s
}

// live begins to renew the session and to watch its deadlines.
func (s *Session) live() {
	s.client.watchLoss(s.ctx, LossEvent{Session: s.id})
	if s.client.observer != nil {
		context.AfterFunc(s.ctx, s.reportLosses)
	}
	s.client.enter(s.ctx, s)
	s.client.work(s.renew)
}

func (s *Session) opened(answer wire.Value, sent time.Duration) error {
	fields := wire.FieldsOf(answer)
	s.id, s.secret = fields.Text("session"), fields.Text("secret")
	s.setTiming(answer)
	if s.id == "" || s.secret == "" || s.timing.TTL <= 0 {
		return errors.New("the reply has no session, secret or ttl_ms; is this a coordd cluster?")
	}
	return s.extend(answer, sent)
}

// setTiming reads the times that the cluster has granted, before other goroutines use the session.
func (s *Session) setTiming(answer wire.Value) {
	fields := wire.FieldsOf(answer)
	s.timing.TTL, s.timing.EarlyEnd = fields.Duration("ttl_ms"), fields.Duration("early_ms")
	s.withState(func(state *sessionState) { state.SetTiming(s.timing) })
}

// extend moves the deadline by an answer of the cluster to a request that was sent then.
func (s *Session) extend(answer wire.Value, sent time.Duration) (err error) {
	fields := wire.FieldsOf(answer)
	if !fields.Has("now_ms") || !fields.Has("deadline_ms") {
		return errors.New("the reply has no now_ms or deadline_ms")
	}
	committed, end := fields.Number("now_ms"), fields.Number("deadline_ms")
	known := lifecycle.Reading{Sent: sent, CommittedMs: committed}
	s.withState(func(state *sessionState) {
		if !state.Renew(known, end, s.client.clock.now()) {
			err = s.lostInTime()
		}
	})
	s.checkDeadlines()
	return err
}

// ID names the session as operators see it, for example "812-3".
func (s *Session) ID() string { return s.id }

// TTL is what the cluster granted.
func (s *Session) TTL() time.Duration { return s.timing.TTL }

// Remaining is how long the session certainly lives if no further keepalive reaches the cluster; 0 when it is lost or closed.
func (s *Session) Remaining() time.Duration { return callStateNow(s, (*sessionState).Remaining) }

// untilTTL returns how long the TTL has certainly not passed in the cluster, also after the end.
func (s *Session) untilTTL() time.Duration { return callStateNow(s, (*sessionState).RemainingTTL) }

// Context ends when the session is closed or lost; its cause says which ([ErrClosed], [ErrLost]).
func (s *Session) Context() context.Context { return s.checked(s.ctx) }

// State is the session's state now. A session that was closed is StateReleased.
func (s *Session) State() State {
	state, _ := s.watchState()
	return state
}

// States yields the present state and then each change, until the session has ended or the context does. Changes that pass while the body of the loop runs are left out.
func (s *Session) States(ctx context.Context) iter.Seq[State] {
	return follow(ctx, s.ctx, s.watchState)
}

// lostInTime is the cause of the end of a session that was not renewed.
func (s *Session) lostInTime() error { return &LostError{Session: s.id, Reason: LossUnrenewed} }

// lostByAnswer is the cause of the end of a session that the cluster does not know any more.
func (s *Session) lostByAnswer(err error) error {
	lost := &LostError{Session: s.id, Reason: LossSessionEnded, cause: err}
	lost.Why = detailsOf(err).Killed
	if lost.Why != "" {
		// The cluster gives this detail only while the session waits for its deadline.
		lost.Reason, lost.Reserved = LossKilled, true
	}
	return lost
}

// Close ends the session and frees everything it holds. The contexts of its locks end before the cluster is asked. After an error the cluster ends it
// when its TTL has passed.
//
// Close also works with a cancelled context, and then waits for at most [Options.AttemptTimeout].
// At the context's deadline it returns, and the request continues in the background for that long.
func (s *Session) Close(ctx context.Context) error {
	if !s.decideClose(lifecycle.CloseCalled) {
		return nil // it ends on the cluster by itself
	}
	err := s.client.sendAtShutdown(ctx, s.requestClose)
	if err == nil || hasCode(err, "NOSESSION") || hasCode(err, "STALE") {
		return nil
	}
	return fmt.Errorf("closing session %s: %w", s.id, err)
}
