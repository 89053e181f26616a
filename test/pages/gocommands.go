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

var everyLine = regexp.MustCompile(`.+`)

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

// readGoCommands returns the distinct Go commands in the text of the pages. Without names it reads
// all pages for users.
func readGoCommands(root string, names []string) (commands []string, err error) {
	if len(names) == 0 {
		if names, err = userPages(root); err != nil {
			return nil, err
		}
	}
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
// directory. It shortens the long ones, and leaves out those with a step of their own in .ci/run.
func runGoCommands(ctx context.Context, names []string) error {
	printed, err := readGoCommands(".", names)
	if err != nil {
		return err
	}
	var commands []string
	for _, command := range printed {
		if _, found := ownStep(command); !found {
			commands = append(commands, inCI(command))
		}
	}
	folder, err := os.MkdirTemp("", "coordd-docs-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(folder) }()
	docs := filepath.Join(folder, "docs")
	if err := os.CopyFS(docs, os.DirFS("docs")); err != nil {
		return err
	}
	return runAll(ctx, commands, docs, summary)
}

// runLongCommands runs, as printed, the Go commands that a plain .ci/run shortens and that match
// only. It shows all of their output, because the pages take their figures from it.
func runLongCommands(ctx context.Context, names []string, only *regexp.Regexp) error {
	printed, err := readGoCommands(".", names)
	if err != nil {
		return err
	}
	long := slices.DeleteFunc(printed, func(command string) bool {
		return !isLong(command) || !only.MatchString(command)
	})
	return runAll(ctx, long, "", everyLine)
}

// runAll runs the commands in order, also after a failure, and prints the lines that match show.
func runAll(ctx context.Context, commands []string, docs string, show *regexp.Regexp) error {
	failed := 0
	for _, command := range commands {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		start := time.Now()
		output, err := runGoCommand(ctx, command, docs)
		if err != nil {
			failed++
			fmt.Printf("FAILED: %s: %v\n%s\n", command, err, output)
			continue
		}
		for _, line := range show.FindAllString(output, -1) {
			fmt.Println(line)
		}
		fmt.Printf("ok %4.0f s  %s\n", time.Since(start).Seconds(), command)
	}
	fmt.Printf("%d passed, %d failed\n", len(commands)-failed, failed)
	if failed > 0 || len(commands) == 0 {
		return errors.New("a command has failed, or none has run")
	}
	return nil
}

// inCI returns the command that CI runs for a printed one.
func inCI(printed string) string {
	flags := shortened[printed]
	// Flags end at the first argument of poolload.
	if program, argument, found := strings.Cut(printed, "./poolload "); found {
		return program + "./poolload " + flags + " " + argument
	}
	return strings.TrimSpace(printed + " " + flags)
}

func runGoCommand(ctx context.Context, command, docs string) (output string, _ error) {
	shell := exec.CommandContext(ctx, "sh", "-c", command)
	shell.Env, shell.WaitDelay = append(os.Environ(), "DOCS="+docs), 10*time.Second
	printed, err := shell.CombinedOutput()
	if output = string(printed); err == nil && ranNothing(command, output) {
		err = errors.New("its pattern matches nothing")
	}
	return output, err
}

// ranNothing reports whether go test has succeeded without a test or benchmark.
func ranNothing(command, output string) bool {
	if strings.Contains(command, " -bench ") {
		return !strings.Contains(output, "\nBenchmark")
	}
	return strings.Contains(output, "[no tests to run]")
}
