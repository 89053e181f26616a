package client

import (
	"crypto/rand"
	"strconv"
	"sync"
)

// owners assigns the owner IDs of a session, and orders its acquires behind releases and cancels.
type owners struct {
	mu     sync.Mutex
	claims map[ownerOf]struct{} // what the owners that the program has named hold or ask for

	// pending lists the background releases of each name, from the oldest unfinished one on.
	pending map[string][]*release

	// cleanups has a channel for each owner with pending calls of cleanUp. It is closed when all
	// calls up to the latest have finished.
	cleanups map[string]chan struct{}

	// Acquires without a named owner get the prefix and a serial number. The prefix is random, so
	// that a process that adopts the session does not repeat an owner.
	prefix string
	serial uint64
}

// ownerOf is an owner's interest in a name.
type ownerOf struct{ owner, name string }

func newOwners() owners {
	return owners{
		claims: map[ownerOf]struct{}{}, pending: map[string][]*release{},
		cleanups: map[string]chan struct{}{}, prefix: rand.Text()[:16],
	}
}

// claim records that a named owner takes the names, and refuses a second acquire of one of them.
// Any other acquire gets an owner of its own.
func (s *Session) claim(a *acquisition) error {
	s.owners.mu.Lock()
	defer s.owners.mu.Unlock()
	if !a.named {
		s.owners.serial++
		owner := append(make([]byte, 0, 32), s.owners.prefix...)
		a.owner = string(strconv.AppendUint(owner, s.owners.serial, 36))
	}
	if !a.named || a.options.reentrant {
		return nil
	}
	for _, name := range a.names {
		if _, taken := s.owners.claims[ownerOf{a.owner, name}]; taken {
			return &HeldError{Name: name, Holder: "this owner already", Session: s.id, Owner: a.owner}
		}
	}
	for _, name := range a.names {
		s.owners.claims[ownerOf{a.owner, name}] = struct{}{}
	}
	return nil
}

// unclaim lets the owner take the names again.
func (s *Session) unclaim(owner string, names []string) {
	s.owners.mu.Lock()
	defer s.owners.mu.Unlock()
	for _, name := range names {
		delete(s.owners.claims, ownerOf{owner, name})
	}
}
