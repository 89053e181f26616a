package resp

import (
	"strings"
	"sync"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport"
	"github.com/coordd/coordd/transport/native"
)

// userSet is the users of a server: those of its own configuration and those of the cluster's log.
// For a name that both have, the log counts. Its maps and slices are replaced, never modified.
type userSet struct {
	configured []User
	digests    map[string]string // of configured, by name
	stored     map[string]command.User
	revision   uint64 // of stored
}

// serverUsers holds the users in force.
type serverUsers struct {
	mu  sync.Mutex
	set userSet
	// overridden has the digest of each configured user that was last logged as being without effect.
	overridden map[string]string
}

func (u *serverUsers) load() userSet {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.set
}

func (set *userSet) configure(users []User) {
	set.configured, set.digests = users, make(map[string]string, len(users))
	for i := range users {
		set.digests[users[i].Name] = digestOf(&users[i])
	}
}

// find returns an editable copy of the user in force, or nil if there is none.
func (set *userSet) find(name string) *userDraft {
	if stored, found := set.stored[name]; found && stored.Deleted {
		return nil
	} else if found {
		return editOf(stored)
	}
	return set.findConfigured(name)
}

func (set *userSet) findConfigured(name string) *userDraft {
	for i := range set.configured {
		if set.configured[i].Name == name {
			return draftOf(&set.configured[i])
		}
	}
	return nil
}

// accounts returns the users in force.
func (set *userSet) accounts() (users []native.User) {
	for _, user := range accountsOf(set.configured) {
		if _, overridden := set.stored[user.Name]; !overridden {
			users = append(users, user)
		}
	}
	commands := map[string][]string{} // by rules; most users have the same few
	for _, stored := range set.stored {
		user := native.User{
			Name: stored.Name, Hashes: stored.Hashes, Operator: stored.Operator, Reader: stored.Reader,
			Disabled: stored.Disabled, Deleted: stored.Deleted, Quota: quotaOf(&stored),
		}
		user.Names, user.NamePatterns = splitGlobs(stored.Names)
		if stored.OwnChannels {
			user.Channels, user.ChannelPatterns = splitGlobs(stored.Channels)
		}
		if rules := strings.Join(stored.Commands, " "); rules != "+@all" {
			if commands[rules] == nil {
				commands[rules] = storedCommands(stored.Commands)
			}
			user.Commands = commands[rules]
			user.NestedCommands = nestedCommands(append([]string{"+@all", "-@all"}, stored.Commands...))
		}
		users = append(users, user)
	}
	return users
}

// storedCommands is allowedCommands for rules from the log, and never returns nil. A newer build
// may have written a rule about a command that this one lacks, which then has no effect.
func storedCommands(rules []string) []string {
	known := []string{"+@all", "-@all"}
	for _, rule := range rules {
		if _, err := allowedCommands([]string{rule}); err == nil {
			known = append(known, rule)
		}
	}
	allowed, _ := allowedCommands(known)
	return allowed
}

// SetUsers replaces the users of Config.Users. Connections of users that are removed or whose
// permissions change are closed; removing a password closes none. If a user is invalid, nothing
// changes.
func (s *Server) SetUsers(configured []User) error {
	if err := validateUsers(configured); err != nil {
		return err
	}
	s.users.mu.Lock()
	defer s.users.mu.Unlock()
	s.users.set.configure(configured)
	s.enforceUsers(false)
	return nil
}

// watchUsers makes the server enforce the users of the log, if its node has them.
func (s *Server) watchUsers() {
	s.users.set.configure(s.config.Users)
	s.users.overridden = map[string]string{}
	if keeper := s.optional.users; keeper != nil {
		keeper.ReportUsers(transport.UsersReport{Configured: s.users.set.digests})
		keeper.WatchUsers(s.refreshUsers)
		s.refreshUsers(true)
	}
}

// refreshUsers puts the users of the applied state in force; see transport.UserKeeper.
func (s *Server) refreshUsers(starting bool) {
	s.users.mu.Lock()
	defer s.users.mu.Unlock()
	users, revision := s.optional.users.Users()
	if revision == s.users.set.revision {
		return
	}
	stored := make(map[string]command.User, len(users))
	for _, user := range users {
		stored[user.Name] = user
	}
	s.users.set.stored, s.users.set.revision = stored, revision
	s.enforceUsers(starting)
}

// enforceUsers applies s.users.set. If the previous users were outdated, clients may have
// authenticated with a password that had already been removed. s.users.mu must be held.
func (s *Server) enforceUsers(outdated bool) {
	set := &s.users.set
	replace := s.native.SetUsers
	if outdated {
		replace = s.native.CorrectUsers
	}
	gone := replace(set.accounts())
	for _, c := range s.clientsByID() {
		c.about.mu.Lock()
		ends := gone[c.about.userName]
		c.about.mu.Unlock()
		if ends {
			c.net.Close()
		}
	}
	if keeper := s.optional.users; keeper != nil {
		keeper.ReportUsers(transport.UsersReport{Revision: set.revision, Configured: set.digests})
	}
	s.logOverriddenUsers()
}

// logOverriddenUsers warns when an edit of the configured users has no effect.
func (s *Server) logOverriddenUsers() {
	for name, stored := range s.users.set.stored {
		digest := s.users.set.digests[name]
		if digest != s.users.overridden[name] && (digest != "" || !stored.Deleted) {
			s.config.Logger.Warn("the cluster's log defines or deletes this user, so the users file and "+
				"flags have no effect on it; use coordd users to change, remove or reset it", "user", name)
		}
		if s.users.overridden[name] = digest; digest == "" {
			delete(s.users.overridden, name)
		}
	}
}

// CheckUsers finds what is wrong with users, as NewServer and SetUsers do.
func CheckUsers(users []User) error { return validateUsers(users) }

func accountsOf(configured []User) []native.User {
	users := make([]native.User, len(configured))
	for i, user := range configured {
		// The rules were read before, when the users were validated.
		commands, _ := allowedCommands(user.Commands)
		users[i] = native.User{
			Name: user.Name, Passwords: user.Passwords, Operator: user.Operator, Reader: user.Reader,
			Hashes: user.Hashes, Quota: user.Quota,
			Rights: native.Rights{
				Names: user.Names, Channels: user.Channels, Commands: commands,
				NestedCommands: nestedCommands(user.Commands),
			},
		}
	}
	return users
}
