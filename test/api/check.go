package main

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/exp/apidiff"
)

// policy says which packages may be public, and which constants may change.
type policy struct {
	// supported are the packages for users, by folder.
	supported []string
	// details are implementation details that are public only because a release had them so.
	details []string
	// rising gives the reason why a constant may have a higher value than in a release.
	rising map[string]string
	// accepted gives the reason why a change, as apidiff words it, breaks no program.
	accepted map[string]string
}

// detailNotice stands in the first paragraph of the documentation of each of policy.details.
const detailNotice = "implementation detail"

// checkPackages returns what is wrong with the set of public packages.
func (p policy) checkPackages(current *module) (problems []string) {
	for _, folder := range slices.Sorted(maps.Keys(current.summaries)) {
		switch {
		case slices.Contains(p.supported, folder):
		case !slices.Contains(p.details, folder):
			problems = append(problems,
				folder+" is public: move it below a folder named internal, or list it if users need it")
		case !strings.Contains(current.summaries[folder], detailNotice):
			problems = append(problems, fmt.Sprintf(
				"%s/doc.go does not say %q in its first paragraph", folder, detailNotice))
		}
	}
	for _, folder := range slices.Concat(p.supported, p.details) {
		if _, exists := current.summaries[folder]; !exists {
			problems = append(problems, folder+" is listed, but is no public package")
		}
	}
	return problems
}

// checkChanges returns the incompatible changes that the policy does not allow.
func (p policy) checkChanges(released, current *module) (problems []string) {
	for _, change := range apidiff.ModuleChanges(&released.Module, &current.Module).Changes {
		message := strings.TrimPrefix(change.Message, "./")
		if !change.Compatible && !p.allows(message) {
			problems = append(problems, message)
		}
	}
	slices.Sort(problems)
	return problems
}

var valueChanged = regexp.MustCompile(`^(\S+): value changed from (\d+) to (\d+)$`)

func (p policy) allows(message string) bool {
	if p.accepted[message] != "" {
		return true
	}
	found := valueChanged.FindStringSubmatch(message)
	if found == nil || p.rising[found[1]] == "" {
		return false
	}
	before, errBefore := strconv.ParseUint(found[2], 10, 64)
	after, errAfter := strconv.ParseUint(found[3], 10, 64)
	return errBefore == nil && errAfter == nil && after > before
}
