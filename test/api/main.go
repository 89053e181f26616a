package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"

	"github.com/coordd/coordd/internal/testkit/releases"
)

func main() {
	programs := flag.Bool("programs", false, "run the examples and public tests of a release")
	release := flag.String("release", releases.Last().Name, "the release or `commit` for -programs")
	flag.Parse()
	repository := filepath.Join("..", "..")
	var problems []string
	var err error
	if *programs {
		err = runPrograms(repository, releases.Commit(*release))
	} else {
		problems, err = run(repository)
	}
	for _, problem := range problems {
		fmt.Println(problem)
	}
	if err == nil && len(problems) > 0 {
		err = fmt.Errorf("%d problems; test/api/policy.go says what is allowed", len(problems))
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "api:", err)
		os.Exit(1)
	}
}

func run(repository string) ([]string, error) {
	loader := newLoader()
	current, err := loader.load(repository)
	if err != nil {
		return nil, err
	}
	problems := project.checkPackages(current)
	for _, release := range releases.All {
		commit := release.Commit
		released, err := loadCommit(loader, repository, commit)
		if err != nil {
			return problems, err
		}
		fmt.Printf("comparing %d packages of %s\n", len(released.Packages), commit)
		for _, problem := range project.checkChanges(released, current) {
			problems = append(problems, "since "+commit+": "+problem)
		}
		if release == releases.Last() {
			problems = append(problems, project.checkAdditions(released, current)...)
		}
	}
	return problems, nil
}

func loadCommit(loader *loader, repository, commit string) (*module, error) {
	folder, err := os.MkdirTemp("", "coordd-api-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(folder)
	if err := releases.Extract(context.Background(), repository, commit, folder); err != nil {
		return nil, err
	}
	return loader.load(folder)
}
