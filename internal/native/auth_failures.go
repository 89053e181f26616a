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
	unlogged int       // failures since logged
	advised  time.Time // when the lack of a default user was logged
}

// Refused records a failed authentication and logs at most one per minute. An unknown user name is
// not logged, because it may be a password typed into the wrong field.
func (s *Service) Refused(name, from string) {
	f := &s.authFailures
	f.mu.Lock()
	defer f.mu.Unlock()
	f.total++
	_, known := s.accounts.Load().byName[name]
	// This line has its own interval, so that other failures do not hide it.
	if name == DefaultUser && !known && time.Since(f.advised) >= logInterval {
		f.advised = time.Now()
		s.logger.Warn("authentication failed: a password without a user name is for the user default, "+
			"which does not exist; give the client a user name, or add the line "+
			"'user default:PASSWORD' to the users file", "client", from)
		return
	}
	if time.Since(f.logged) < logInterval {
		f.unlogged++
		return
	}
	if !known {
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
