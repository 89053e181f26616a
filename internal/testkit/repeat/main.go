// Command repeat runs new and changed tests many times, to find flaky ones before they are
// committed. Run it in the root of the repository, or use "make repeat":
//
//	go run ./internal/testkit/repeat [-base COMMIT] [-count N] [-- FLAGS OF GO TEST]
//
// It compares the working tree, including untracked files, with the base commit. It selects each
// test whose code differs, all tests of a file in which a helper has changed, and each changed
// script in testdata/script.
package main

import (
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path"
	"regexp"
	"slices"
	"strings"
)

func main() {
	base := flag.String("base", "HEAD", "the `commit` to compare with")
	count := flag.Uint("count", 100, "how often each test runs")
	flag.Parse()
	if err := run(*base, *count, flag.Args()); err != nil {
		fmt.Fprintln(os.Stderr, "repeat:", err)
		os.Exit(1)
	}
}

func run(base string, count uint, flags []string) error {
	if count == 0 {
		return errors.New("the count must be at least 1")
	}
	patterns, err := selectTests(base)
	if err != nil {
		return err
	}
	if len(patterns) == 0 {
		fmt.Printf("no test has changed since %s\n", base)
	}
	var failures error
	for _, dir := range slices.Sorted(maps.Keys(patterns)) {
		tags := "-tags=integration"
		if path.Base(dir) == "failpoints" {
			tags += ",failpoints"
		}
		test := exec.Command("go", append([]string{
			"test", "-C", dir, tags, "-failfast", fmt.Sprintf("-timeout=%dm", 10+count),
			fmt.Sprint("-count=", count), "-run", strings.Join(patterns[dir], "|"), ".",
		}, flags...)...)
		fmt.Println(strings.Join(test.Args, " "))
		test.Stdout, test.Stderr = os.Stdout, os.Stderr
		if err := test.Run(); err != nil {
			failures = errors.Join(failures, fmt.Errorf("%s: %w", dir, err))
		}
	}
	return failures
}

var scriptFile = regexp.MustCompile(`^(.*)/testdata/script/([^/]+)\.txtar$`)

// selectTests returns patterns for the flag -run, by package directory.
func selectTests(base string) (map[string][]string, error) {
	changed, err := git("diff", "-z", "--name-only", "--diff-filter=d", base, "--")
	if err != nil {
		return nil, err
	}
	untracked, err := git("ls-files", "-z", "--others", "--exclude-standard")
	if err != nil {
		return nil, err
	}
	patterns := map[string][]string{}
	for file := range strings.SplitSeq(changed+untracked, "\x00") {
		if match := scriptFile.FindStringSubmatch(file); match != nil {
			dir, name := match[1], regexp.QuoteMeta(match[2])
			patterns[dir] = append(patterns[dir], "^TestScripts$/^"+name+"$")
		}
		if !strings.HasSuffix(file, "_test.go") {
			continue
		}
		after, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		before, _ := git("show", base+":"+file) // empty for a new file
		names, err := changedTests(before, string(after))
		if err != nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
		for _, name := range names {
			patterns[path.Dir(file)] = append(patterns[path.Dir(file)], "^"+name+"$")
		}
	}
	return patterns, nil
}

func git(args ...string) (string, error) {
	output, err := exec.Command("git", args...).Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		err = fmt.Errorf("git %s: %s", args[0], strings.TrimSpace(string(exit.Stderr)))
	}
	return string(output), err
}
