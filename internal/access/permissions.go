package access

import (
	"slices"
	"strings"

	"github.com/coordd/coordd/fsm"
)

// Permissions restrict a user within its role. The zero value allows nothing.
type Permissions struct {
	Names    Scope // of locks, elections, pools and keys
	Channels Scope // for publishing and subscribing
	Commands Commands
}

// Everything returns the permissions of a user that only its role restricts.
func Everything() Permissions {
	all := Scope{Prefixes: []string{""}}
	return Permissions{Names: all, Channels: all, Commands: Commands{All: true}}
}

// Restricted reports whether some name, channel or command is not allowed.
func (p *Permissions) Restricted() bool {
	return !p.Commands.All || !p.Names.All() || !p.Channels.All()
}

// Covers reports whether p allows everything that other does. It may return false for glob
// patterns that differ although one includes the other.
func (p *Permissions) Covers(other *Permissions) bool {
	return p.Names.Covers(other.Names) && p.Channels.Covers(other.Channels) &&
		p.Commands.covers(other.Commands)
}

// Scope is a set of names or channels. The zero value is empty.
type Scope struct {
	// Prefixes are cheaper to check than patterns.
	Prefixes []string
	// Patterns are the glob patterns that do not have the form PREFIX*.
	Patterns []string
}

// ScopeOf returns the scope of glob patterns.
func ScopeOf(globs []string) (s Scope) {
	for _, glob := range globs {
		if prefix, ok := prefixOfPattern(glob); !ok {
			s.Patterns = append(s.Patterns, glob)
		} else if !slices.Contains(s.Prefixes, prefix) {
			s.Prefixes = append(s.Prefixes, prefix)
		}
	}
	return s
}

// Globs is the inverse of ScopeOf. It returns a new slice.
func (s Scope) Globs() []string {
	globs := make([]string, 0, len(s.Prefixes)+len(s.Patterns))
	for _, prefix := range s.Prefixes {
		globs = append(globs, Escape(prefix)+"*")
	}
	return append(globs, s.Patterns...)
}

// Rules returns the scope as ACL rules with the sign ~ or &.
func (s Scope) Rules(sign string) string {
	rules := s.Globs()
	for i := range rules {
		rules[i] = sign + rules[i]
	}
	return strings.Join(rules, " ")
}

// All reports whether the scope has every name.
func (s Scope) All() bool { return slices.Contains(s.Prefixes, "") }

// Empty reports whether the scope has no name.
func (s Scope) Empty() bool { return len(s.Prefixes)+len(s.Patterns) == 0 }

// Has reports whether the scope has a name.
func (s Scope) Has(name string) bool {
	return s.HasPrefix(name) ||
		slices.ContainsFunc(s.Patterns, func(p string) bool { return fsm.Matches(p, name) })
}

// HasPrefix reports whether the scope has every name with a prefix.
func (s Scope) HasPrefix(prefix string) bool { return fsm.StartsWithAny(prefix, s.Prefixes) }

// HasPattern reports whether the scope has every name that a pattern matches, judging by the
// pattern's literal prefix or, as in Redis, by its being one of the scope's own.
func (s Scope) HasPattern(pattern string) bool {
	if at := strings.IndexAny(pattern, `*?[\`); at >= 0 {
		return s.HasPrefix(pattern[:at]) || slices.Contains(s.Patterns, pattern)
	}
	return s.Has(pattern)
}

// Covers reports whether the scope has every prefix and pattern of another.
func (s Scope) Covers(other Scope) bool {
	return !slices.ContainsFunc(other.Prefixes, func(p string) bool { return !s.HasPrefix(p) }) &&
		!slices.ContainsFunc(other.Patterns, func(p string) bool { return !s.HasPattern(p) })
}

var globEscaper = strings.NewReplacer(`\`, `\\`, "*", `\*`, "?", `\?`, "[", `\[`)

// Escape returns the pattern that matches only text.
func Escape(text string) string { return globEscaper.Replace(text) }

// prefixOfPattern returns the prefix of a pattern of the form PREFIX*.
func prefixOfPattern(pattern string) (string, bool) {
	var prefix []byte
	for i := 0; i < len(pattern); i++ {
		switch pattern[i] {
		case '*', '?', '[':
			return string(prefix), pattern[i:] == "*"
		case '\\':
			i = min(i+1, len(pattern)-1)
		}
		prefix = append(prefix, pattern[i])
	}
	return "", false
}
