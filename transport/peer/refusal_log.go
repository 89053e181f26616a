package peer

import (
	"sync"
	"time"
)

// Peers retry a refused handshake many times a second, so each reason is logged once per interval.
const (
	refusalLogInterval = 10 * time.Second
	maxLoggedRefusals  = 64 // per interval; a reason may quote what a stranger sent
)

// refusalLog limits the rate of warnings about refused handshakes. The zero value is ready for use.
type refusalLog struct {
	mu     sync.Mutex
	since  time.Time
	logged map[string]bool
}

// admit reports whether a refusal should be logged.
func (l *refusalLog) admit(now time.Time, reason string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if now.Sub(l.since) >= refusalLogInterval {
		l.since, l.logged = now, map[string]bool{}
	}
	if l.logged[reason] || len(l.logged) == maxLoggedRefusals {
		return false
	}
	l.logged[reason] = true
	return true
}
