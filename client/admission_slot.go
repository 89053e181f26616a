package client

import (
	"time"

	"github.com/coordd/coordd/client/internal/throttle"
)

// slot counts the first attempt at an acquire against the limit. It is in use until the reply
// arrives, even if the caller has left, or until the client stops using the connection. The methods
// of the zero value do nothing.
type slot struct {
	of      *admission
	woken   *acquireQueue // the queue whose waking flag this slot must clear
	freed   bool
	ahead   int
	timeout time.Duration
	sent    time.Time
}

// take moves the slot out of s.
func (s *slot) take() slot {
	taken := *s
	*s = slot{}
	return taken
}

// Submitted records that the request has its place in a connection's queue.
func (s *slot) Submitted() {
	if s.of != nil {
		s.sent = time.Now()
		s.wakeNext()
	}
}

// wakeNext lets the next caller of the same queue be admitted.
func (s *slot) wakeNext() {
	if s.woken == nil {
		return
	}
	s.of.mu.Lock()
	defer s.of.mu.Unlock()
	s.woken.waking = false
	s.of.resumeLocked(s.woken)
	s.woken = nil
}

// Free gives the slot back without a measurement. It may be called more than once.
func (s *slot) Free() {
	if s.of == nil {
		return
	}
	s.wakeNext()
	s.of.mu.Lock()
	defer s.of.mu.Unlock()
	s.freeLocked()
}

// Answered measures the delay of the reply, and frees the slot.
func (s *slot) Answered() {
	if s.of == nil {
		return
	}
	a, now := s.of, time.Now()
	a.mu.Lock()
	defer a.mu.Unlock()
	reply := throttle.Reply{Sent: s.sent, Answered: now, Timeout: s.timeout, Ahead: s.ahead}
	if pause := a.window.Observe(reply); pause > 0 {
		time.AfterFunc(pause, func() { a.resume(&a.leases) })
	}
	s.freeLocked()
}

func (s *slot) freeLocked() {
	if !s.freed {
		s.freed = true
		s.of.unanswered--
	}
	s.of.admitLocked()
}
