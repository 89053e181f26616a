package main

import (
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/coordd/coordd/test/jepsen-lite/mutant"
	"github.com/coordd/coordd/test/jepsen-lite/nemesis"
	"github.com/coordd/coordd/test/jepsen-lite/run"
	"github.com/coordd/coordd/test/jepsen-lite/suite"
)

const root = "../.."

// guarantees is the page that promises something, and has for each promise the command that checks
// it. Every item of its list needs an anchor.
const (
	guarantees  = "docs/guarantees.md"
	promiseList = "In short"
)

var (
	promiseAnchor = regexp.MustCompile(`<a id="promise-([a-z-]+)"></a>`)
	listItem      = regexp.MustCompile(`^(\d+\.|-) `)
	proofRow      = regexp.MustCompile("^- \\[([a-z-]+)\\]\\(#promise-([a-z-]+)\\):\\s+`([^`]+)`")
)

func readGuarantees(t *testing.T) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, guarantees))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// proofs reads the list: the command that checks each promise.
func proofs(t *testing.T) map[string]string {
	t.Helper()
	commands := map[string]string{}
	for item := range strings.SplitSeq(readGuarantees(t), "\n- ") {
		if !strings.HasPrefix(item, "[") || !strings.Contains(item, "#promise-") {
			continue
		}
		match := proofRow.FindStringSubmatch("- " + item)
		if match == nil || match[1] != match[2] {
			t.Errorf("%s: not a promise and a command: %s", guarantees, item)
			continue
		}
		if commands[match[1]] != "" {
			t.Errorf("%s has %s twice", guarantees, match[1])
		}
		commands[match[1]] = match[3]
	}
	return commands
}

func TestEveryPromiseHasItsProof(t *testing.T) {
	commands := proofs(t)
	promised := map[string]bool{}
	for _, match := range promiseAnchor.FindAllStringSubmatch(readGuarantees(t), -1) {
		promised[match[1]] = true
		if commands[match[1]] == "" {
			t.Errorf("%s promises %q, and has no command that checks it", guarantees, match[1])
		}
	}
	if len(promised) < 20 {
		t.Fatalf("so few promises were found that they cannot be all: %v", promised)
	}
	for name := range commands {
		if !promised[name] {
			t.Errorf("%s checks %q, which it does not promise", guarantees, name)
		}
	}
}

func TestEveryItemOfTheListOfPromisesIsMarked(t *testing.T) {
	_, list, found := strings.Cut(readGuarantees(t), "## "+promiseList+"\n")
	list, _, ends := strings.Cut(list, "\n## ")
	if !found || !ends {
		t.Fatalf("%s has no section %q", guarantees, promiseList)
	}
	items := 0
	for line := range strings.Lines(list) {
		if !listItem.MatchString(line) {
			continue
		}
		items++
		if !promiseAnchor.MatchString(line) {
			t.Errorf("this promise has no anchor: %s", line)
		}
	}
	if items == 0 {
		t.Errorf("%s has no list under %q any more", guarantees, promiseList)
	}
}

func TestTheCommandsOfTheProofsCanBeRun(t *testing.T) {
	commands := proofs(t)
	for name, command := range commands {
		words := strings.Fields(command)
		var problem error
		switch {
		case strings.HasPrefix(command, "go run ./test/jepsen-lite run "):
			problem = runnable(words[4:])
		case strings.HasPrefix(command, "go run ./test/jepsen-lite suite ") && len(words) == 7:
			problem = selectsOneRun(words[4], words[6])
		case command == "go run -C test/guard . scenarios": // a module of its own
		case strings.HasPrefix(command, "go test ./") && len(words) == 5 && words[3] == "-run":
			problem = testExists(words[2], words[4])
		default:
			problem = fmt.Errorf("neither a run nor a test of one package")
		}
		if problem != nil {
			t.Errorf("%s: %s: %v", name, command, problem)
		}
	}
}

// A reader types the commands of the README as they stand there.
func TestTheRunsOfTheReadmeCanBeMade(t *testing.T) {
	text, err := os.ReadFile("README.md")
	if err != nil {
		t.Fatal(err)
	}
	runs := regexp.MustCompile(`(?m)^.*jepsen-lite run (--.*)$`)
	lines := runs.FindAllStringSubmatch(string(text), -1)
	if len(lines) < 3 {
		t.Errorf("there are only %d", len(lines))
	}
	for _, line := range lines {
		if err := runnable(strings.Fields(line[1])); err != nil {
			t.Errorf("%s: %v", line[0], err)
		}
	}
}

// selectsOneRun returns an error unless the value of --only names exactly one run of a suite.
func selectsOneRun(name, only string) error {
	chosen, err := suite.Find(name)
	if err != nil {
		return err
	}
	count := 0
	for _, one := range chosen.Runs {
		if strings.Contains(one.Name, only) {
			count++
		}
	}
	if count != 1 {
		return fmt.Errorf("it selects %d runs", count)
	}
	return nil
}

// runnable says what is wrong with the flags of a run.
func runnable(arguments []string) error {
	plan := run.Default()
	set := flag.NewFlagSet("run", flag.ContinueOnError)
	set.SetOutput(io.Discard)
	planFlags(set, &plan)
	if err := set.Parse(arguments); err != nil {
		return err
	}
	adaptToExternal(set, &plan)
	if err := plan.Validate(); err != nil {
		return err
	}
	if _, err := mutant.Find(plan.Mutant); plan.Mutant != "" && err != nil {
		return err
	}
	host := nemesis.Host{Senders: true, Disks: true, Failpoints: plan.Failpoints}
	for _, name := range plan.Nemeses {
		chosen, err := nemesis.Find(name)
		if err != nil {
			return err
		}
		if missing := chosen.Missing(host, plan.Nodes, plan.Workloads); missing != "" {
			return fmt.Errorf("%s", missing)
		}
	}
	return nil
}

// testExists looks for a test that the pattern of -run means.
func testExists(folder, pattern string) error {
	wanted, err := regexp.Compile(`(?m)^func (Test\w*)\(t \*testing\.T\)`)
	if err != nil {
		return err
	}
	means, err := regexp.Compile(pattern)
	if err != nil {
		return err
	}
	files, err := filepath.Glob(filepath.Join(root, folder, "*_test.go"))
	if err != nil {
		return err
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		for _, match := range wanted.FindAllStringSubmatch(string(text), -1) {
			if means.MatchString(match[1]) {
				return nil
			}
		}
	}
	return fmt.Errorf("%s has no such test", folder)
}
