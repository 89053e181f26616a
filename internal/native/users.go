package native

import (
	"maps"
	"slices"
	"sync"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/access"
	"github.com/coordd/coordd/transport"
)

// UserSet is the users of a node: those of its own configuration and those of the cluster's log.
// For a name that both have, the log counts. Its maps and slices are replaced, never modified.
type UserSet struct {
	Configured map[string]command.User
	Digests    map[string]string // of Configured, by name
	Stored     map[string]command.User
	Revision   uint64 // of Stored
}

// serviceUsers holds the users in force.
type serviceUsers struct {
	mu  sync.Mutex
	set UserSet
	// overridden has the digest of each configured user that was last logged as being without effect.
	overridden map[string]string
	revoked    func(names map[string]bool) // may be nil
}

// Users returns the users in force.
func (s *Service) Users() UserSet {
	s.users.mu.Lock()
	defer s.users.mu.Unlock()
	return s.users.set
}

// OnRevoked registers the one callback that gets the names of users that were removed or lost a
// right, so that their connections can be closed. It must not call a method that concerns users.
func (s *Service) OnRevoked(revoked func(names map[string]bool)) {
	s.users.mu.Lock()
	defer s.users.mu.Unlock()
	s.users.revoked = revoked
}

func (set *UserSet) configure(users []access.User) {
	set.Configured, set.Digests = map[string]command.User{}, map[string]string{}
	for i := range users {
		user := users[i].Explicit()
		set.Configured[user.Name], set.Digests[user.Name] = user, access.Digest(user)
	}
}

// Find returns the user in force.
func (set *UserSet) Find(name string) (user command.User, exists bool) {
	if user, exists = set.Stored[name]; !exists {
		user, exists = set.Configured[name]
	}
	return user, exists && !user.Deleted
}

// all returns the users in force, and those that the log has deleted.
func (set *UserSet) all() []command.User {
	byName := maps.Clone(set.Configured)
	maps.Copy(byName, set.Stored)
	return slices.Collect(maps.Values(byName))
}

// SetUsers replaces the users of Config.Users. Connections of users that are removed or whose
// permissions shrink are closed; removing a password closes none. If a user is invalid, nothing
// changes.
func (s *Service) SetUsers(configured []access.User) error {
	if err := s.catalog.CheckUsers(configured); err != nil {
		return err
	}
	s.users.mu.Lock()
	defer s.users.mu.Unlock()
	s.users.set.configure(configured)
	s.enforceUsers(false)
	return nil
}

// watchUsers makes the service enforce its configured users and those of the log.
func (s *Service) watchUsers(configured []access.User) {
	s.users.set.configure(configured)
	s.users.overridden = map[string]string{}
	s.enforceUsers(false)
	s.node.WatchUsers(s.refreshUsers)
	s.refreshUsers(true)
}

// RefreshUsers puts the users of the applied state in force, without waiting for the node's
// notification.
func (s *Service) RefreshUsers() { s.refreshUsers(false) }

// refreshUsers puts the users of the applied state in force; see transport.Node.WatchUsers.
func (s *Service) refreshUsers(starting bool) {
	s.users.mu.Lock()
	defer s.users.mu.Unlock()
	users, revision := s.node.Users()
	if revision == s.users.set.Revision {
		return
	}
	stored := make(map[string]command.User, len(users))
	for _, user := range users {
		stored[user.Name] = user
	}
	s.users.set.Stored, s.users.set.Revision = stored, revision
	s.enforceUsers(starting)
}

// enforceUsers applies s.users.set. If the previous users were outdated, clients may have
// authenticated with a password that had already been removed. s.users.mu must be held.
func (s *Service) enforceUsers(outdated bool) {
	set := &s.users.set
	if gone := s.enforce(set.all(), outdated); s.users.revoked != nil {
		s.users.revoked(gone)
	}
	s.node.ReportUsers(transport.UsersReport{Revision: set.Revision, Configured: set.Digests})
	s.logOverriddenUsers()
}

// logOverriddenUsers warns when an edit of the configured users has no effect.
func (s *Service) logOverriddenUsers() {
	for name, stored := range s.users.set.Stored {
		digest := s.users.set.Digests[name]
		if digest != s.users.overridden[name] && (digest != "" || !stored.Deleted) {
			s.logger.Warn("the cluster's log defines or deletes this user, so the users file and "+
				"flags have no effect on it; use coordd users to change, remove or reset it", "user", name)
		}
		if s.users.overridden[name] = digest; digest == "" {
			delete(s.users.overridden, name)
		}
	}
}
