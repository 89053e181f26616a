package redisacl

import (
	"slices"
	"strings"

	"github.com/coordd/coordd/fsm"
)

// AcceptsAnyPassword reports whether the user is enabled and needs no password.
func (u *User) AcceptsAnyPassword() bool { return u != nil && u.enabled && u.noPassword }

// MayWrite reports whether the user's permissions allow a write to at least one key that has one of
// the prefixes. writes is the reply to ACL CAT write. Unlike Allows, it returns true when in doubt.
// The permission to run scripts does not count, because Redis checks each command of a script.
func (u *User) MayWrite(writes, prefixes []string) bool {
	if u == nil {
		return false
	}
	return u.hasUnknown || slices.ContainsFunc(u.selectors, func(s *selector) bool {
		return s.hasKeys(prefixes) && s.runsAny(writes)
	})
}

// PossibleWriters returns the sorted names of the users in the lines of ACL LIST whose key patterns
// allow a write to a key that has one of the prefixes, or that have an unknown rule. It ignores
// their commands, so it needs no ACL CAT.
func PossibleWriters(lines []string, database int, prefixes []string) (names []string, err error) {
	users, err := Parse(lines, database, noCategories)
	hasKeys := func(s *selector) bool { return s.hasKeys(prefixes) }
	for name, u := range users {
		if u.hasUnknown || slices.ContainsFunc(u.selectors, hasKeys) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names, err
}

// hasKeys reports whether a pattern for writes matches a key that has one of the prefixes.
func (s *selector) hasKeys(prefixes []string) bool {
	return !s.lacksDatabase && slices.ContainsFunc(s.write, func(pattern string) bool {
		return slices.ContainsFunc(prefixes, func(prefix string) bool {
			return matchesWithPrefix(pattern, prefix)
		})
	})
}

func (s *selector) runsAny(writes []string) bool {
	// A rule such as +set|lock:a allows a command for one first argument.
	for rule, allowed := range s.commands {
		name, _, limited := strings.Cut(rule, "|")
		if allowed && limited && slices.Contains(writes, name) {
			return true
		}
	}
	return slices.ContainsFunc(writes, func(name string) bool {
		return s.runs(name) && !strings.HasPrefix(name, "function|") // these change no key
	})
}

// matchesWithPrefix reports whether a glob pattern can match a name that has the prefix, which is
// the case if a beginning of the pattern matches the prefix.
func matchesWithPrefix(pattern, prefix string) bool {
	for end := range len(pattern) + 1 {
		if fsm.Matches(pattern[:end], prefix) {
			return true
		}
	}
	return false
}
