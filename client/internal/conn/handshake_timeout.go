package conn

import (
	"context"
	"errors"
	"time"
)

// The handshake timeout of the first connection grows quickly, because each abandoned handshake is
// wasted work for a node that is already slow. Its limit is the time for which a hung node can
// delay the next one.
const (
	slowDialGrowth = 4
	maxSlowDial    = 8 * time.Second
)

// AllowSlowerStart extends the timeout of the first connection. Reconnects keep the short one.
func (m *Manager) AllowSlowerStart() {
	e := &m.endpoints
	e.slowTimeout.Store(int64(min(e.dialTimeout()*slowDialGrowth, maxSlowDial)))
}

func (e *endpoints) dialTimeout() time.Duration {
	if e.connected.Load() {
		return e.config.DialTimeout
	}
	return max(e.config.DialTimeout, time.Duration(e.slowTimeout.Load()))
}

// handshakeTimeoutError is a timeout on a connection that was accepted.
type handshakeTimeoutError struct{ error }

func (e handshakeTimeoutError) Unwrap() error { return e.error }

// markTimeout marks the error of a handshake if it is a timeout.
func markTimeout(err error) error {
	if errors.Is(err, context.DeadlineExceeded) {
		return handshakeTimeoutError{err}
	}
	return err
}

// IsHandshakeTimeout reports whether a node accepted a connection, but answered too late.
func IsHandshakeTimeout(err error) bool {
	_, late := errors.AsType[handshakeTimeoutError](err)
	return late
}
