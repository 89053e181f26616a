package client

import (
	"context"
	"errors"
	"time"

	"github.com/coordd/coordd/client/internal/conn"
)

// resentKeepalive is a keepalive that was sent first on a new connection.
type resentKeepalive struct {
	on     *conn.Conn
	result chan error // has room for the result
}

// resendKeepalives repeats the unanswered keepalives on a connection that callers cannot use yet.
// The cluster runs keepalives before other commands, but replies come in the order of the requests.
// Behind a single acquire or cancel, a keepalive would wait for the whole queue of an overloaded
// cluster, at every node that the client tries.
func (c *Client) resendKeepalives(to *conn.Conn) {
	for _, one := range c.living.all() {
		s, ok := one.(*Session)
		if !ok || !s.needsResend() {
			continue
		}
		resent := &resentKeepalive{on: to, result: make(chan error, 1)}
		await := s.sendKeepalive(to)
		if !c.work(func() {
			ctx, cancel := context.WithTimeout(s.ctx, s.timing.TTL)
			defer cancel()
			resent.result <- await(ctx)
		}) {
			return
		}
		s.resent.Store(resent)
	}
}

// needsResend allows one resend per attempt, however often the client reconnects.
func (s *Session) needsResend() bool {
	began := s.attemptBegan.Load()
	if began == nil || s.resent.Load() != nil || s.Remaining() == 0 {
		return false
	}
	return callState(s, (*sessionState).LastRenewal) < *began
}

// regularKeepalive is keepAlive for the session's own goroutine, whose keepalives may be resent.
func (s *Session) regularKeepalive() error {
	s.attemptBegan.Store(new(s.client.clock.now()))
	err := s.attemptKeepalive(s.ctx, s.keepaliveUnlessResent)
	if !errors.Is(err, errLate) {
		s.attemptBegan.Store(nil)
	}
	return err
}

// keepaliveUnlessResent is the keepaliveSender of regular keepalives. A resent keepalive takes the
// place of the next attempt, which would be late again and make the client change nodes.
func (s *Session) keepaliveUnlessResent(to *conn.Conn) func(context.Context) error {
	resent := s.resent.Swap(nil)
	if resent == nil {
		return s.sendKeepalive(to)
	}
	if resent.on == to {
		// It was sent on this connection, so wait for its reply instead of sending another.
		return func(context.Context) error { return <-resent.result }
	}
	// The client has left that connection. A success that has already arrived still counts.
	select {
	case err := <-resent.result:
		if err == nil {
			return func(context.Context) error { return nil }
		}
	default:
	}
	return s.sendKeepalive(to)
}

// extraDialWindow is the remaining time of a session at which parallel handshakes start.
const extraDialWindow = 1200 * time.Millisecond

// scheduleExtraDials allows parallel handshakes once the session is about to be lost. It is called
// for the first failed keepalive in a row. The returned function cancels the schedule.
func (s *Session) scheduleExtraDials() (cancel func()) {
	delay := s.Remaining() - extraDialWindow
	if s.timing.RenewInterval != 0 {
		delay = 0 // a program that sets RenewInterval stops its work at an unknown, earlier time
	}
	timer := time.AfterFunc(delay, func() {
		if s.ctx.Err() == nil {
			s.client.conns.AllowExtraDials()
		}
	})
	return func() {
		timer.Stop()
		s.client.conns.CancelExtraDials()
	}
}
