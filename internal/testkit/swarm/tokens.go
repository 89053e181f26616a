package swarm

import "fmt"

// Tokens checks successive replies of FENCE, by lock.
type Tokens map[string]lastToken

type lastToken struct {
	token    int64
	released bool
}

// Observe records the token of a lock, or 0 if the lock is free. It returns an error if the token
// has fallen, or has not risen although the lock was free in between.
func (t Tokens) Observe(lock string, token int64) error {
	last := t[lock]
	if token != 0 && (token < last.token || token == last.token && last.released) {
		return fmt.Errorf("%.60q has token %d after an earlier owner had %d", lock, token, last.token)
	}
	t[lock] = lastToken{max(token, last.token), token == 0}
	return nil
}
