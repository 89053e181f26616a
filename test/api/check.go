package main

import (
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/exp/apidiff"
)

// promise says which names must stay compatible. Packages are named by their directories.
type promise struct {
	// packages are the packages for users.
	packages []string
	// types lists the types of other packages that the manual uses through those packages.
	types map[string][]string
}

// change is an incompatible change of a name such as client.Locker.Do.
type change struct{ name, what string }

// check returns the incompatible changes whose names match no pattern in intended, the patterns
// that match no change, and the new public packages that are not for users.
func (p promise) check(released, current module, intended []string) (problems []string) {
	changes := p.changes(released, current)
	unlisted := slices.Clone(changes)
	for _, pattern := range intended {
		matches := func(c change) bool {
			matched, _ := path.Match(pattern, c.name) // a malformed pattern matches nothing
			return matched
		}
		if !slices.ContainsFunc(changes, matches) {
			problems = append(problems, pattern+" is listed as a break, but is compatible")
		}
		unlisted = slices.DeleteFunc(unlisted, matches)
	}
	for _, c := range unlisted {
		problems = append(problems, c.name+": "+c.what)
	}
	for dir := range current {
		if released[dir] == nil && !slices.Contains(p.packages, dir) {
			problems = append(problems,
				dir+" is a new public package: make it internal, or list it if users need it")
		}
	}
	slices.Sort(problems)
	return slices.Compact(problems)
}

func (p promise) changes(released, current module) (changes []change) {
	for _, dir := range slices.Concat(p.packages, slices.Collect(maps.Keys(p.types))) {
		if released[dir] == nil {
			continue
		}
		if current[dir] == nil {
			changes = append(changes, change{dir, "removed"})
			continue
		}
		for _, c := range apidiff.Changes(released[dir], current[dir]).Changes {
			subject, what, _ := strings.Cut(c.Message, ": ")
			name := plainName(subject)
			first, _, _ := strings.Cut(name, ".")
			if !c.Compatible && (p.types[dir] == nil || slices.Contains(p.types[dir], first)) {
				changes = append(changes, change{dir + "." + name, what})
			}
		}
	}
	return changes
}

// promotedMethod matches apidiff's name for a method that a type has from an embedded field.
var promotedMethod = regexp.MustCompile(`^.*\.(\w+), method set of (\S+)$`)

// plainName converts apidiff's name for a method to the form Type.Method.
func plainName(subject string) string {
	subject = promotedMethod.ReplaceAllString(subject, "$2.$1")
	return strings.NewReplacer("(", "", ")", "", "*", "").Replace(subject)
}
