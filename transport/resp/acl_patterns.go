package resp

import (
	"slices"
	"strings"
)

var globEscaper = strings.NewReplacer(`\`, `\\`, "*", `\*`, "?", `\?`, "[", `\[`)

// globsOf returns prefixes and patterns as one list of patterns.
func globsOf(prefixes, patterns []string) []string {
	globs := make([]string, 0, len(prefixes)+len(patterns))
	for _, prefix := range prefixes {
		globs = append(globs, globEscaper.Replace(prefix)+"*")
	}
	return append(globs, patterns...)
}

// splitGlobs is the inverse of globsOf. Prefixes are cheaper to check, and also work before machine
// version 8. prefixes is never nil.
func splitGlobs(globs []string) (prefixes, patterns []string) {
	prefixes = []string{}
	for _, glob := range globs {
		if prefix, ok := prefixOfPattern(glob); !ok {
			patterns = append(patterns, glob)
		} else if !slices.Contains(prefixes, prefix) {
			prefixes = append(prefixes, prefix)
		}
	}
	return prefixes, patterns
}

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

// accessRules returns the ACL rules, with the sign ~ or &, for prefixes and patterns.
func accessRules(sign string, prefixes, patterns []string) string {
	rules := globsOf(prefixes, patterns)
	for i := range rules {
		rules[i] = sign + rules[i]
	}
	return strings.Join(rules, " ")
}
