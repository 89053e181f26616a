package resp

import (
	"bytes"
	"slices"
	"testing"
)

func TestRulesAboutAbsentCommandsHaveNoEffect(t *testing.T) {
	want, _ := allowedCommands([]string{"+@all", "-del"})
	got, err := allowedCommands([]string{
		"+@all", "-SHUTDOWN", "-@stream", "-del", "-debug", "-client|pause", "+xadd",
	})
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("got %d commands (%v), want %d", len(got), err, len(want))
	}
	if got, err := allowedCommands([]string{"+@geo"}); err != nil || got == nil || len(got) > 0 {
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
	for _, name := range absentFromCoordd {
		argv := bytes.Split([]byte(name), []byte("|"))
		r := findByName(argv[0])
		if r != nil && r.children != nil && len(argv) > 1 {
			r = r.child(argv[1])
		}
		listed := slices.ContainsFunc(allRows, func(r *row) bool { return r.matchesRule(name) })
		if listed || r != nil && !r.hidden {
			t.Errorf("coordd has %s", name)
		}
	}
}
