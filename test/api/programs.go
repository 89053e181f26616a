package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
)

// selfContained lists the sample programs that start their own cluster and check their results. The
// others need a database or a cloud, and are only compiled.
var selfContained = []string{
	"examples/opentelemetry", "examples/sharded-counter", "examples/sticky-proxy",
}

// runPrograms points the module examples of an extracted release at the working tree. It runs the
// sample programs there, and also the Examples, which it first copies into that module.
func runPrograms(released, repository string, breaks map[string][]string) error {
	for _, name := range breaks["program"] {
		path := filepath.Join(released, name)
		if _, err := os.Stat(path); err != nil {
			return fmt.Errorf("breaks.txt lists %s, which the release does not have", name)
		}
		if err := os.RemoveAll(path); err != nil {
			return err
		}
	}
	module := filepath.Join(released, "examples")
	for _, dir := range project.packages {
		from, to := filepath.Join(released, dir), filepath.Join(module, "released", dir)
		if err := copyExamples(from, to, breaks["example"]); err != nil {
			return err
		}
	}
	err := goCommand(module, "mod", "edit", "-replace", "github.com/coordd/coordd="+repository)
	if err != nil {
		return err
	}
	// With -mod=mod, the go command follows the working tree's dependencies, as it does for a user.
	failures := []error{
		goCommand(module, "build", "-mod=mod", "./..."),
		goCommand(module, "test", "-mod=mod", "-vet=off", "-count=1", "./released/..."),
	}
	for _, dir := range selfContained {
		if !slices.Contains(breaks["program"], dir) {
			failures = append(failures, goCommand(filepath.Join(released, dir), "run", "-mod=mod", "."))
		}
	}
	return errors.Join(failures...)
}

func goCommand(dir string, arguments ...string) error {
	command := exec.Command("go", arguments...)
	command.Dir, command.Stdout, command.Stderr = dir, os.Stdout, os.Stderr
	if err := command.Run(); err != nil {
		return fmt.Errorf("go %s in %s: %w", arguments[0], filepath.Base(dir), err)
	}
	return nil
}
