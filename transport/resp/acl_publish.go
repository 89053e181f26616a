package resp

import (
	"slices"
	"strings"
)

// As in Redis, PUBLISH and SPUBLISH are not in @write. Release 50b6563 had them there, so a user
// may rely on @write for an unlock script or transaction that notifies waiters. Refusing the
// notification would fail the release, so @write still allows them in scripts and transactions.

// nestedCommands returns the commands that rules allow in scripts and transactions even if they do
// not allow them directly.
func nestedCommands(rules []string) (nested []string) {
	for _, name := range []string{"publish", "spublish"} {
		allowed := len(rules) > 0 && strings.HasPrefix(rules[0], "-")
		for _, rule := range rules {
			target := strings.ToLower(strings.TrimLeft(rule, "+-"))
			if target == "@write" || commandsByName[name].matchesRule(target) {
				allowed = !strings.HasPrefix(rule, "-")
			}
		}
		if allowed {
			nested = append(nested, name)
		}
	}
	return nested
}

// withoutWrite removes @write from a list of categories.
func withoutWrite(categories []string) []string {
	return slices.DeleteFunc(categories, func(category string) bool { return category == "@write" })
}
