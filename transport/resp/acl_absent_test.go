package resp

import (
	"bytes"
	"slices"
	"testing"

	"github.com/coordd/coordd/internal/access"
)

// allowedCommands returns the commands that a configured user with these rules may run.
func allowedCommands(rules []string) ([]string, error) {
	user := access.User{Name: "app", Passwords: []string{"p"}, Commands: rules}
	return catalog.Allowed(user.Explicit().Commands).Listed, catalog.CheckUsers([]access.User{user})
}

func TestRulesAboutAbsentCommandsHaveNoEffect(t *testing.T) {
	want, _ := allowedCommands([]string{"+@all", "-del"})
	got, err := allowedCommands([]string{
		"+@all", "-SHUTDOWN", "-@stream", "-del", "-debug", "-client|pause", "+xadd",
	})
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("got %d commands (%v), want %d", len(got), err, len(want))
	}
	if got, err := allowedCommands([]string{"+@geo"}); err != nil || len(got) > 0 {
		t.Errorf("+@geo allows %q (%v), want an empty list", got, err)
	}
	for _, mistyped := range []string{"-dell", "-@streams", "-client|lst"} {
		if _, err := allowedCommands([]string{"+@all", mistyped}); err == nil {
			t.Errorf("%s is accepted", mistyped)
		}
	}
}

// Rules for absent commands are ignored, so the list must not contain a real command.
func TestAbsentCommandsDoNotRun(t *testing.T) {
	for _, name := range access.Absent {
		argv := bytes.Split([]byte(name), []byte("|"))
		r := findByName(argv[0])
		if r != nil && r.children != nil && len(argv) > 1 {
			r = r.child(argv[1])
		}
		listed := slices.ContainsFunc(catalog, func(c access.Command) bool { return c.Matches(name) })
		if listed || r != nil && !r.hidden {
			t.Errorf("coordd has %s", name)
		}
	}
}
