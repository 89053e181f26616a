package main

import (
	"maps"
	"slices"
	"testing"
)

// A guarantee is worth a command only if CI runs that very command.
func TestGuaranteesAreCheckedAsPrinted(t *testing.T) {
	commands, err := readGoCommands(root, []string{"docs/guarantees.md"})
	if err != nil || len(commands) == 0 {
		t.Fatalf("found %d commands: %v", len(commands), err)
	}
	for _, command := range commands {
		if s, found := ownSteps[command]; inCI(command) != command || found && s.runs != command+"\n" {
			t.Errorf("CI does not run %q as printed", command)
		}
	}
}

func TestListedGoCommandsAreOnAPage(t *testing.T) {
	commands, err := readGoCommands(root, readUserPages(t))
	if err != nil {
		t.Fatal(err)
	}
	for _, listed := range slices.Concat(slices.Collect(maps.Keys(ownSteps)),
		slices.Collect(maps.Keys(shortened)), slices.Collect(maps.Keys(flagsOnly))) {
		if !slices.Contains(commands, listed) {
			t.Errorf("no page has %q; update test/pages/long.go", listed)
		}
	}
}

func TestGoCommandFailsIfNothingRan(t *testing.T) {
	for command, fails := range map[string]bool{
		"false":                                  true,
		"echo 'ok fsm 0.1s [no tests to run]'":   true,
		`printf 'PASS\n' # -bench Missing`:       true,
		`printf 'cpu\nBenchmarkA\n' # -bench A1`: false,
		"echo 'ok fsm 0.1s'":                     false,
	} {
		if err := runGoCommand(t.Context(), command, ""); (err != nil) != fails {
			t.Errorf("%s: got %v", command, err)
		}
	}
}
