package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/cmd/coordd/internal/cli"
	"github.com/coordd/coordd/cmd/coordd/internal/remote"
)

// The page lists the codes that the help lists, in the same words.
func TestThePageHasTheExitCodesOfTheHelp(t *testing.T) {
	page, err := os.ReadFile(filepath.Join("..", "..", "docs", "cli.md"))
	if err != nil {
		t.Fatal(err)
	}
	_, got, _ := strings.Cut(string(page), "## Exit codes\n\n")
	want := "| Code | Meaning |\n| --- | --- |\n"
	for _, row := range cli.ExitMeanings {
		want += fmt.Sprintf("| %d | %s |\n", row.Code, row.Meaning)
	}
	if got != want {
		t.Errorf("docs/cli.md shows\n%s\nand the help\n%s", got, want)
	}
}

// What a client gave up on is judged by what it heard last, not taken for a refusal.
func TestExitCodesOfTheClientsErrors(t *testing.T) {
	answered := func(text string) error {
		code, _, _ := strings.Cut(text, " ")
		return &client.ServerError{Code: code, Text: text}
	}
	gaveUp := func(cause error) error { return &client.UnreachableError{Attempts: 10, Cause: cause} }
	for _, one := range []struct {
		err  error
		want int
	}{
		{gaveUp(answered("LOADING coordd has no leader; retry")), cli.ExitUnreachable},
		{gaveUp(answered("UNKNOWN the outcome is unknown")), cli.ExitUnreachable},
		{gaveUp(errors.New("connection refused")), cli.ExitUnreachable},
		{gaveUp(answered("BUSY too much is under way")), cli.ExitTemporary},
		{&client.HeldError{Name: "job"}, cli.ExitTemporary},
		{answered("NOPERM this is for operators"), cli.ExitFailure},
		{answered("LIMIT too many locks"), cli.ExitFailure},
	} {
		for _, err := range []error{one.err, fmt.Errorf("lock %q: %w", "job", one.err)} {
			if got := cli.ExitCode(remote.ClusterFailure(err)); got != one.want {
				t.Errorf("%v: exit code %d, want %d", err, got, one.want)
			}
		}
	}
}
