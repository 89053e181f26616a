package main

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/coordd/coordd/internal/pages"
)

const root = "../.."

// elsewhere is a test that runs blocks which need more than a cluster, such as a database.
type elsewhere struct {
	page      string
	covers    func(pages.Block) bool
	file, run string // the test's file and name
}

// step returns the step of .ci/run that runs the test.
func (e elsewhere) step() step {
	switch {
	case e.file == systemd || e.file == docker:
		return releaseTests
	case strings.HasPrefix(e.file, install):
		return installTests
	case strings.HasPrefix(e.file, recipes):
		return recipeTests
	case strings.HasPrefix(e.file, "test/guard/"):
		return guardTests
	}
	return mainTests
}

const (
	recipes   = "test/guard/recipes/"
	install   = "test/install/"
	systemd   = install + "systemd_test.go"
	docker    = install + "docker_test.go"
	databases = "test/guard/databases/page_test.go"
)

// otherTests lists the tests that read blocks from a page and either run them, or check that they
// are the same as code that the test's package runs.
var otherTests = []elsewhere{
	{"README.md", language("python"), recipes + "programs_test.go", "TestGettingStartedPrograms"},
	{"docs/getting-started.md", programs("Setup", "Go", "Python", "Java", "Node.js"),
		recipes + "programs_test.go", "TestGettingStartedPrograms"},
	{"docs/workers.md", programs("A complete worker"),
		recipes + "programs_test.go", "TestWorkerProgram"},
	{"docs/workers.md", goSnippets, "client/docs_test.go", "TestTheDocumentationsCodeRuns"},
	{"docs/client.md", goSnippets, "client/docs_test.go", "TestTheDocumentationsCodeRuns"},
	{"docs/choosing.md", language("go"), recipes + "pages_test.go", "TestDocSnippetsMatchTests"},
	{"docs/moving.md", language("go"), recipes + "pages_test.go", "TestDocSnippetsMatchTests"},
	{"docs/guards.md", language("go"), databases, "TestThePagesCodeIsThisCode"},
	{"docs/guards.md", language("sql"), databases, "TestThePagesStatementsRun"},
	{"docs/guards.md", language("console"), databases, "TestThePagesRequestsAreAnsweredAsItSays"},
	{"docs/install.md", section("Kubernetes"),
		install + "page_test.go", "TestInstallPageOnKubernetes"},
	{"docs/install.md", starts("deploy/release "), systemd, "TestInstallPageWithApt"},
	{"docs/install.md", starts("apt install "), systemd, "TestInstallPageWithApt"},
	{"docs/install.md", starts("dnf install "), systemd, "TestInstallPageWithDnf"},
	{"docs/install.md", starts("docker build ", "docker compose "),
		docker, "TestInstallPageWithDocker"},
	{"docs/operations/deploy.md", section("Start three nodes"), systemd, "TestInstallPageWithApt"},
	{moving, pages.Block.IsSession, "test/move/page_test.go", "TestPageShowsWhatHappens"},
}

func section(name string) func(pages.Block) bool {
	return func(b pages.Block) bool { return b.Section == name }
}

// starts matches a block that has exactly one line for each prefix.
func starts(prefixes ...string) func(pages.Block) bool {
	return func(b pages.Block) bool {
		return slices.EqualFunc(slices.Collect(strings.Lines(b.Text)), prefixes, strings.HasPrefix)
	}
}

// isText reports whether a block is neither a program nor a command, such as a formula.
func isText(b pages.Block) bool { return b.Language == "text" && len(b.Commands()) == 0 }

func language(name string) func(pages.Block) bool {
	return func(b pages.Block) bool { return b.Language == name }
}

// programs matches the blocks that pages.ReadSections returns for the sections.
func programs(sections ...string) func(pages.Block) bool {
	return func(b pages.Block) bool {
		return slices.Contains(sections, b.Section) && (b.File != "" || b.Language == "console")
	}
}

func goSnippets(b pages.Block) bool {
	return b.Language == "go" && !strings.HasPrefix(b.Text, "package main")
}

// stepOf returns the step that runs one of the blocks of a page.
func stepOf(page string, b pages.Block, blocks []pages.Block) (_ step, found bool) {
	for _, e := range otherTests {
		if e.page == page && e.covers(b) {
			return e.step(), true
		}
	}
	s, hasScenario := scenarios[page]
	return pagesStep, b.IsSession() || b.UsedBy(blocks) || hasScenario && s.uses(b)
}

func readBlocks(t *testing.T, path string) []pages.Block {
	t.Helper()
	blocks, err := pages.ReadBlocks(path)
	if err != nil {
		t.Fatal(err)
	}
	return blocks
}

func readUserPages(t *testing.T) []string {
	t.Helper()
	names, err := userPages(root)
	if err != nil {
		t.Fatal(err)
	}
	return names
}

// With -v, this lists every block with the step that runs it.
func TestEveryCodeBlockIsRun(t *testing.T) {
	steps, counts := readCI(t), map[string]int{}
	for _, page := range append(readUserPages(t), "CONTRIBUTING.md") {
		blocks := slices.DeleteFunc(readBlocks(t, filepath.Join(root, page)), isText)
		for _, block := range blocks {
			s, found := stepOf(page, block, blocks)
			if !found {
				t.Errorf("%s:%d: no test runs this block. Write it as \"$ \" commands in a block "+
					"without a language, add its test to otherTests in test/pages/blocks_test.go, or "+
					"give it the language text if it is not code.", page, block.Line)
				continue
			}
			steps.require(t, page, block.Line, s)
			t.Logf("%s:%d: step %s", page, block.Line, s.name)
			counts[s.name]++
		}
	}
	if t.Log("blocks by step:", counts); len(counts) == 0 {
		t.Error("found no blocks")
	}
}

func TestOtherTestsExistAndHaveBlocks(t *testing.T) {
	for _, e := range otherTests {
		source, err := os.ReadFile(filepath.Join(root, e.file))
		if err != nil {
			t.Fatal(err)
		}
		if want := "func " + e.run + "("; !strings.Contains(string(source), want) {
			t.Errorf("%s does not contain %s", e.file, want)
		}
		// A test reads the page itself, or through the pageCommand or localCommand of its package.
		if !strings.Contains(string(source), filepath.Base(e.page)+`"`) &&
			!regexp.MustCompile(`(page|local)Command\(`).Match(source) {
			t.Errorf("%s does not read %s", e.file, e.page)
		}
		if !slices.ContainsFunc(readBlocks(t, filepath.Join(root, e.page)), e.covers) {
			t.Errorf("%s has no block for %s", e.page, e.run)
		}
	}
}

func TestBlocksWithoutTestAreFound(t *testing.T) {
	const shell = "```sh\nls\n```\n"
	for text, want := range map[string]int{
		shell:                                  1,
		"```\nls\n```\n":                       1,
		"```console\n$ ls\n```\n":              1,
		"1. Step\n\n   ~~~sh\n   ls\n   ~~~\n": 1,
		"Save this as `a.sh`:\n" + shell:       1,
		"```text\n$ ls\n```\n":                 1,
		"```text\na + b\n```\n":                0,
		"```\n$ ls\n```\n":                     0,
		"<!-- not run: why -->\n" + shell:      1,

		"Save this as `a.sh`:\n" + shell + "```\n$ sh a.sh\n```\n": 0,
	} {
		path := filepath.Join(t.TempDir(), "page.md")
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		got, blocks := 0, readBlocks(t, path)
		for _, block := range blocks {
			if _, found := stepOf("page.md", block, blocks); !found && !isText(block) {
				got++
			}
		}
		if got != want {
			t.Errorf("found %d blocks, want %d, in\n%s", got, want, text)
		}
	}
}
