package main

import (
	"context"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// A guarantee is worth a command only if CI runs that very command.
func TestGuaranteesAreCheckedAsPrinted(t *testing.T) {
	commands, err := readGoCommands(root, []string{"docs/guarantees.md"})
	if err != nil || len(commands) == 0 {
		t.Fatalf("found %d commands: %v", len(commands), err)
	}
	for _, command := range commands {
		if s, found := ownStep(command); isLong(command) || found && s.runs != command+"\n" {
			t.Errorf("CI does not run %q as printed", command)
		}
	}
}

func TestListedGoCommandsAreOnAPage(t *testing.T) {
	commands, err := readGoCommands(root, readUserPages(t))
	if err != nil {
		t.Fatal(err)
	}
	for _, listed := range slices.Concat(slices.Collect(maps.Keys(wholeSteps)),
		slices.Collect(maps.Keys(shortened)), slices.Collect(maps.Keys(shortSteps))) {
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
		if _, err := runGoCommand(t.Context(), command, ""); (err != nil) != fails {
			t.Errorf("%s: got %v", command, err)
		}
	}
}

func TestLongCommandsRunAsPrintedOnlyWithLong(t *testing.T) {
	const (
		short     = "go test ./fsm -run TestS07"
		long      = "go run ./test/load --shared-connection"
		shortStep = "go run ./test/jepsen-lite/sim --seeds 10000"
		wholeStep = "go test ./..."
	)
	folder := t.TempDir()
	t.Chdir(folder)
	t.Setenv("PATH", folder+string(filepath.ListSeparator)+os.Getenv("PATH"))
	page := "`" + strings.Join([]string{short, long, shortStep, wholeStep}, "`, `") + "`\n"
	if err := errors.Join(
		os.Mkdir("docs", 0o755),
		os.WriteFile("page.md", []byte(page), 0o644),
		os.WriteFile("go", []byte("#!/bin/sh\necho go \"$@\" >>calls\n"), 0o755),
	); err != nil {
		t.Fatal(err)
	}
	matching := func(pattern string) func(context.Context, []string) error {
		return func(ctx context.Context, names []string) error {
			return runLongCommands(ctx, names, regexp.MustCompile(pattern))
		}
	}
	for want, run := range map[string]func(context.Context, []string) error{
		short + "\n" + long + " --duration 1s\n": runGoCommands,
		long + "\n" + shortStep + "\n":           matching("."),
		shortStep + "\n":                         matching("sim"),
	} {
		if err := errors.Join(os.RemoveAll("calls"), run(t.Context(), []string{"page.md"})); err != nil {
			t.Fatal(err)
		}
		if got, err := os.ReadFile("calls"); err != nil || string(got) != want {
			t.Errorf("ran %q (%v), want %q", got, err, want)
		}
	}
}
