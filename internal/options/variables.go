package options

import (
	"fmt"
	"strings"
)

const variablePrefix = "COORDD_"

// MisspeltVariables returns a warning for each variable in environ, which has the form of
// os.Environ, that resembles the variable of a flag. Other COORDD_ variables are not reported,
// because other subcommands and Kubernetes set some.
func (s *Set) MisspeltVariables(environ []string) (warnings []string) {
	var known []string
	for _, name := range s.names() {
		if variable := s.variable(name); variable != "" {
			known = append(known, strings.TrimPrefix(variable, variablePrefix))
		}
	}
	for _, entry := range environ {
		variable, _, _ := strings.Cut(entry, "=")
		name, ours := strings.CutPrefix(variable, variablePrefix)
		if !ours || s.Lookup(strings.ToLower(name)) != nil {
			continue
		}
		// Suggest assumes that a word is wrong, and so finds a match for almost any short one.
		meant := Suggest(name, known)
		if meant != "" && meant != name && distance(name, meant) <= max(1, len(name)/4) {
			warnings = append(warnings, fmt.Sprintf("the environment variable %s has no effect; "+
				"did you mean %s?", variable, variablePrefix+meant))
		}
	}
	return warnings
}
