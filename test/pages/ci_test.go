package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var (
	mainTests    = step{"test", "run_tests . ./..."}
	pagesStep    = step{"pages", "go run ./test/pages\n"}
	recipeTests  = step{"recipes", "run_tests test/guard/recipes ./..."}
	guardTests   = step{"guard-tests", "run_tests test/guard ./..."}
	installTests = step{"install", "run_tests test/install ./..."}
	releaseTests = step{"release", "run_tests test/install -timeout 14m -count=1 -packages"}
	goCommands   = step{"go-commands", "go run ./test/pages -go\n"}
)

var (
	defaultStep = regexp.MustCompile(`(?m)^(?:run|brief) (\S+) \d+ (.*\n)`)
	function    = regexp.MustCompile(`(?ms)^(\w+)\(\) \{\n.*?^\}`)
)

// ci maps the steps that a plain .ci/run runs to their commands, with the functions that they call.
type ci map[string]string

func parseCI(script string) ci {
	script = regexp.MustCompile(`\\\n\s*`).ReplaceAllString(script, "")
	steps := ci{}
	for _, found := range defaultStep.FindAllStringSubmatch(script, -1) {
		steps[found[1]] = found[2]
		for _, called := range function.FindAllStringSubmatch(script, -1) {
			if strings.Contains(found[2], called[1]) {
				steps[found[1]] += called[0]
			}
		}
	}
	return steps
}

func readCI(t *testing.T) ci {
	t.Helper()
	script, err := os.ReadFile(filepath.Join(root, ".ci", "run"))
	if err != nil {
		t.Fatal(err)
	}
	return parseCI(string(script))
}

func (c ci) runs(s step) bool { return s.runs != "" && strings.Contains(c[s.name], s.runs) }

// require fails the test unless a plain .ci/run has the step that runs something on a page.
func (c ci) require(t *testing.T, page string, line int, s step) {
	t.Helper()
	if !c.runs(s) {
		t.Errorf("%s:%d: a plain .ci/run has no step %q that runs %q", page, line, s.name, s.runs)
	}
}

func TestOnlyDefaultStepsCount(t *testing.T) {
	for script, want := range map[string]bool{
		"run pages 400 go run ./test/pages\n":                       true,
		"brief pages 400 go run \\\n  ./test/pages\n":               true,
		"all() {\n  go run ./test/pages\n}\nrun pages 400 -c all\n": true,
		"all() {\n  go run ./test/pages\n}\nrun pages 400 true\n":   false,
		"campaign pages 400 go run ./test/pages\n":                  false,
		"# run pages 400 go run ./test/pages\n":                     false,
		"run pages 400 go run ./test/pages README.md\n":             false,
	} {
		if got := parseCI(script).runs(pagesStep); got != want {
			t.Errorf("got %v for\n%s", got, script)
		}
	}
}
