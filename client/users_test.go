package client_test

import (
	"maps"
	"slices"
	"strings"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/internal/access"
)

// The users of a served cluster. All but the operator may use only the names with testPrefix, and
// the commands that docs/reference/access.md lists for their purpose.
const (
	lockUser      = "" // the default; releases 0.4 and 0.5 document exactly this list
	semaphoreUser = "@semaphore"
	checkUser     = "@fence"
	electionUser  = "@election @events"
	watchUser     = "@events"
	poolUser      = "@pool coordd.status"
	infoUser      = "info"
	featureUser   = "@semaphore @fence @election @events @pool coordd.status info"
	operator      = "operator"

	testPrefix   = "job"
	testPassword = "secret"
)

func userName(user string) string { return "app" + strings.ReplaceAll(user, " ", "") }

func limitedUser(name, extraCommands string, prefixes ...string) access.User {
	return access.User{
		Name: name, Passwords: []string{testPassword}, Names: prefixes,
		Commands: strings.Fields("@connection @session @lock " + extraCommands),
	}
}

// as makes a client log in as one of the users above.
func as(user string) func(*client.Options) {
	return func(options *client.Options) {
		options.Username, options.Password = userName(user), testPassword
	}
}

// allUsers must be called with the mutex held.
func (s *served) allUsers() []access.User {
	users := slices.Collect(maps.Values(s.added))
	for _, user := range []string{
		lockUser, semaphoreUser, checkUser, electionUser, watchUser, poolUser, infoUser, featureUser,
	} {
		users = append(users, limitedUser(userName(user), user, testPrefix))
	}
	return append(users,
		access.User{Name: userName(operator), Passwords: []string{testPassword}, Operator: true})
}

// setUser adds or replaces a user with the commands of lockUser. Without prefixes, it removes it.
func (s *served) setUser(name string, prefixes ...string) {
	if len(prefixes) == 0 {
		s.changeUser(name, nil)
	} else {
		s.changeUser(name, new(limitedUser(name, lockUser, prefixes...)))
	}
}

func (s *served) changeUser(name string, user *access.User) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.added == nil {
		s.added = map[string]access.User{}
	}
	delete(s.added, name)
	if user != nil {
		s.added[name] = *user
	}
	for _, open := range s.doors {
		must(open.service.SetUsers(s.allUsers()))
	}
}
