// Package redisacl evaluates the output of Redis' ACL LIST, so that a proxy can apply a user's
// permissions to requests that Redis does not see. Where it cannot be exact, it denies.
package redisacl

import (
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"

	"github.com/coordd/coordd/fsm"
)

// User is a user in ACL LIST. It is immutable. A nil User has no permissions.
type User struct {
	enabled, noPassword bool
	hasUnknown          bool
	hashes              []string
	selectors           []*selector // including those of its roles
}

type selector struct {
	// commands has the exceptions from allCommands.
	allCommands           bool
	commands              map[string]bool
	read, write, channels []string // glob patterns
	// lacksDatabase is set if the key patterns do not apply to the database that Parse was given.
	lacksDatabase bool
}

// HasUnknownRule reports whether the user or one of its roles has an [UnknownRule]. Allows and
// Unrestricted then consider only the other rules.
func (u *User) HasUnknownRule() bool { return u != nil && u.hasUnknown }

// Accepts reports whether the user can log in with the password.
func (u *User) Accepts(password string) bool {
	sum := sha256.Sum256([]byte(password))
	return u != nil && u.enabled &&
		(u.noPassword || slices.Contains(u.hashes, hex.EncodeToString(sum[:])))
}

// Unrestricted reports whether the user may run every command on every name.
func (u *User) Unrestricted() bool {
	return u != nil && slices.ContainsFunc(u.selectors, func(s *selector) bool {
		return s.allCommands && len(s.commands) == 0 && !s.lacksDatabase &&
			slices.Contains(s.read, "*") && slices.Contains(s.write, "*") &&
			slices.Contains(s.channels, "*")
	})
}

// Need is the kind of access that a command has to its names.
type Need int

// The kinds of access. Write includes Read, because many writes return data.
const (
	Read Need = iota
	Write
	Channel
)

// Allows reports whether the user may run a command on the names. The command is in lower case, and
// a subcommand is written as "object|encoding".
func (u *User) Allows(name string, need Need, names ...string) bool {
	return u != nil && slices.ContainsFunc(u.selectors, func(s *selector) bool {
		return s.runs(name) && !slices.ContainsFunc(names, func(n string) bool {
			return !s.reaches(need, n)
		})
	})
}

func (s *selector) runs(name string) bool {
	container, _, _ := strings.Cut(name, "|")
	for _, each := range []string{name, container} {
		if allowed, listed := s.commands[each]; listed {
			return allowed
		}
	}
	return s.allCommands
}

func (s *selector) reaches(need Need, name string) bool {
	matches := func(pattern string) bool { return pattern == "*" || fsm.Matches(pattern, name) }
	if need == Channel {
		return slices.ContainsFunc(s.channels, matches)
	}
	return !s.lacksDatabase && slices.ContainsFunc(s.read, matches) &&
		(need == Read || slices.ContainsFunc(s.write, matches))
}
