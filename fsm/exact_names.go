package fsm

import "github.com/coordd/coordd/fsm/command"

// exactName returns the only text that a glob matches. It reports false if the glob is empty or has
// a wildcard.
func exactName(pattern string) (name string, exact bool) {
	literal := make([]byte, 0, len(pattern))
	for i := 0; i < len(pattern); i++ {
		switch c := pattern[i]; {
		case c == '*' || c == '?' || c == '[':
			return "", false
		case c == '\\' && i+1 < len(pattern):
			i++
		}
		literal = append(literal, pattern[i])
	}
	return string(literal), pattern != ""
}

// eachCandidate is eachName in database 0, except that it visits only the name that pattern spells
// if the pattern has no wildcard. The caller must still match other patterns.
func (v *view) eachCandidate(from nameKey, pattern string, yield func(nameKey, nameRecord) bool) {
	name, exact := exactName(pattern)
	if !exact {
		v.eachName(from, yield)
		return
	}
	key := keyOf(command.Name{Key: name})
	if record, found := v.s.names.Get(key); found && compareNames(key, from) >= 0 && v.visit(1) {
		yield(key, record)
	}
}
