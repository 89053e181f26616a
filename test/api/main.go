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
	programs := flag.Bool("programs", false, "run the Examples and sample programs")
	flag.Parse()
	if err := run(*programs); err != nil {
		fmt.Fprintln(os.Stderr, "api:", err)
		os.Exit(1)
	}
}

func run(programs bool) error {
	breaks, err := parseBreaks(breaksFile)
	if err != nil {
		return err
	}
	repository, err := filepath.Abs(filepath.Join("..", ".."))
	if err != nil {
		return err
	}
	released, err := os.MkdirTemp("", "coordd-api-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(released)
	err = releases.Extract(context.Background(), repository, releases.Last().Name, released)
	if err != nil {
		return err
	}
	if programs {
		return runPrograms(released, repository, breaks)
	}
	return compareNames(released, repository, breaks["go"])
}

func compareNames(releasedDir, currentDir string, intended []string) error {
	loader := newLoader()
	released, err := loader.load(releasedDir)
	if err != nil {
		return err
	}
	current, err := loader.load(currentDir)
	if err != nil {
		return err
	}
	problems := project.check(released, current, intended)
	for _, problem := range problems {
		fmt.Println(problem)
	}
	if len(problems) > 0 {
		return fmt.Errorf("%d problems; if users gain by a break, list it in test/api/breaks.txt",
			len(problems))
	}
	fmt.Printf("%d packages are compatible with release %s, except for %d intended breaks\n",
		len(project.packages), releases.Last().Name, len(intended))
	return nil
}
