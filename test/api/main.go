package main

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

func main() {
	programs := flag.Bool("programs", false, "run the examples and public tests of a release")
	release := flag.String("release", releases[len(releases)-1], "the `commit` for -programs")
	flag.Parse()
	repository := filepath.Join("..", "..")
	var problems []string
	var err error
	if *programs {
		err = runPrograms(repository, *release)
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
	for _, commit := range releases {
		released, err := loadCommit(loader, repository, commit)
		if err != nil {
			return problems, err
		}
		fmt.Printf("comparing %d packages of %s\n", len(released.Packages), commit)
		for _, problem := range project.checkChanges(released, current) {
			problems = append(problems, "since "+commit+": "+problem)
		}
		if commit == releases[len(releases)-1] {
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
	if err := extract(repository, commit, folder); err != nil {
		return nil, err
	}
	return loader.load(folder)
}

// extract writes the files of a commit to a folder.
func extract(repository, commit, folder string) error {
	archive := filepath.Join(folder, "source.tar")
	for _, command := range []*exec.Cmd{
		exec.Command("git", "-C", repository, "archive", "--output", archive, commit),
		exec.Command("tar", "-C", folder, "-xf", archive),
	} {
		if output, err := command.CombinedOutput(); err != nil {
			return fmt.Errorf("%s: %w\n%s", command, err, output)
		}
	}
	return nil
}
