package native

import (
	"sync"
	"time"
)

// logInterval is the minimum time between two log lines about the same kind of refusal.
const logInterval = time.Minute

// authFailures counts failed authentication attempts.
type authFailures struct {
	mu       sync.Mutex
	total    int64
	logged   time.Time
	unlogged int // failures since logged
}

// Refused records a failed authentication and logs at most one per minute. An unknown user name is
// not logged, because it may be a password typed into the wrong field.
func (s *Service) Refused(name, from string) {
	f := &s.authFailures
	f.mu.Lock()
	defer f.mu.Unlock()
	f.total++
	if time.Since(f.logged) < logInterval {
		f.unlogged++
		return
	}
	if _, known := s.accounts.Load().byName[name]; !known {
		name = "(unknown)"
	}
	s.logger.Warn("authentication failed: wrong user name or password",
		"user", name, "client", from, "others_since_last_line", f.unlogged)
	f.logged, f.unlogged = time.Now(), 0
}

// WrongPasswords returns the number of failed authentication attempts.
func (s *Service) WrongPasswords() int64 {
	s.authFailures.mu.Lock()
	defer s.authFailures.mu.Unlock()
	return s.authFailures.total
}
