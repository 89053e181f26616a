package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/coordd/coordd/internal/pages"
)

// goCommand matches the inline commands that check a guarantee or measure a figure.
var goCommand = regexp.MustCompile(`^(\w+=\S+ )*go (run|test) `)

// summary matches the lines in which the fault-injection harness counts what it has skipped, and
// gives its verdict.
var summary = regexp.MustCompile(`(?m)^(suite \w+|verdict): .*`)

// userPages returns the pages for users, relative to the root of the repository.
func userPages(root string) ([]string, error) {
	names := []string{readme, "SECURITY.md"}
	err := fs.WalkDir(os.DirFS(root), "docs", func(name string, _ fs.DirEntry, err error) error {
		if filepath.Ext(name) == ".md" {
			names = append(names, name)
		}
		return err
	})
	return names, err
}

// readGoCommands returns the distinct Go commands in the text of the pages.
func readGoCommands(root string, names []string) ([]string, error) {
	var commands []string
	for _, name := range names {
		spans, err := pages.ReadSpans(filepath.Join(root, name))
		if err != nil {
			return nil, err
		}
		for _, span := range spans {
			if goCommand.MatchString(span.Text) && !slices.Contains(commands, span.Text) {
				commands = append(commands, span.Text)
			}
		}
	}
	return commands, nil
}

// runGoCommands runs the Go commands of the pages in the repository, which is the current
// directory. Those that a step of .ci/run has as its own are left out.
func runGoCommands(ctx context.Context, names []string) (err error) {
	if len(names) == 0 {
		if names, err = userPages("."); err != nil {
			return err
		}
	}
	commands, err := readGoCommands(".", names)
	if err != nil {
		return err
	}
	docs, err := os.MkdirTemp("", "coordd-docs-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(docs) }()
	if err := os.CopyFS(docs, os.DirFS("docs")); err != nil {
		return err
	}
	passed, failed, skipped := 0, 0, 0
	for _, printed := range commands {
		if _, found := ownSteps[printed]; found {
			continue
		}
		command, start := inCI(printed), time.Now()
		err := runGoCommand(ctx, command, docs)
		switch reason, found := flagsOnly[printed]; {
		case err != nil:
			failed++
			fmt.Printf("FAILED: %s: %v\n", command, err)
		case found:
			skipped++
			fmt.Printf("SKIPPED, only its flags were checked: %s: %s\n", printed, reason)
		default:
			passed++
			fmt.Printf("ok %4.0f s  %s\n", time.Since(start).Seconds(), command)
		}
	}
	fmt.Printf("%d passed, %d failed, %d skipped\n", passed, failed, skipped)
	if failed > 0 || passed == 0 {
		return errors.New("a command has failed, or none has run")
	}
	return nil
}

// inCI returns the command that CI runs for a printed one.
func inCI(printed string) string {
	flags := shortened[printed]
	if _, found := flagsOnly[printed]; found {
		flags = "-h"
	}
	// Flags end at the first argument of poolload.
	if program, argument, found := strings.Cut(printed, "./poolload "); found {
		return program + "./poolload " + flags + " " + argument
	}
	return strings.TrimSpace(printed + " " + flags)
}

func runGoCommand(ctx context.Context, command, docs string) error {
	shell := exec.CommandContext(ctx, "sh", "-c", command)
	shell.Env, shell.WaitDelay = append(os.Environ(), "DOCS="+docs), 10*time.Second
	output, err := shell.CombinedOutput()
	if err == nil && ranNothing(command, string(output)) {
		err = errors.New("its pattern matches nothing")
	}
	if err != nil {
		return fmt.Errorf("%w\n%s", err, output)
	}
	for _, line := range summary.FindAll(output, -1) {
		fmt.Printf("%s\n", line)
	}
	return nil
}

// ranNothing reports whether go test has succeeded without a test or benchmark.
func ranNothing(command, output string) bool {
	if strings.Contains(command, " -bench ") {
		return !strings.Contains(output, "\nBenchmark")
	}
	return strings.Contains(output, "[no tests to run]")
}
