package main

import (
	"io/fs"
	"os"
	"path/filepath"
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

const (
	recipes   = "test/guard/recipes/"
	install   = "test/install/"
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
	{"docs/install.md", starts("apt install "), install + "package_test.go", "TestDebianPackage"},
	{"docs/install.md", starts("deploy/release "), install + "package_test.go", "TestContainerImage"},
}

func section(name string) func(pages.Block) bool {
	return func(b pages.Block) bool { return b.Section == name }
}

// starts matches a block that is one command with that prefix.
func starts(prefix string) func(pages.Block) bool {
	return func(b pages.Block) bool {
		return strings.HasPrefix(b.Text, prefix) && strings.Count(b.Text, "\n") == 1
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

// unaccounted returns the blocks of a page that nothing runs and that give no reason.
func unaccounted(page string, blocks []pages.Block) []pages.Block {
	return slices.DeleteFunc(slices.Clone(blocks), func(b pages.Block) bool {
		s, hasScenario := scenarios[page]
		return b.NotRun != "" || isText(b) || b.IsSession() || b.UsedBy(blocks) ||
			hasScenario && s.uses(b) ||
			slices.ContainsFunc(otherTests, func(e elsewhere) bool { return e.page == page && e.covers(b) })
	})
}

func readBlocks(t *testing.T, path string) []pages.Block {
	t.Helper()
	blocks, err := pages.ReadBlocks(path)
	if err != nil {
		t.Fatal(err)
	}
	return blocks
}

func TestEveryCodeBlockIsRunOrMarked(t *testing.T) {
	total, marked := 0, 0
	err := fs.WalkDir(os.DirFS(root), ".", func(page string, entry fs.DirEntry, err error) error {
		if err == nil && entry.IsDir() && page != "." && !strings.HasPrefix(page+"/", "docs/") {
			return fs.SkipDir
		}
		if err != nil || filepath.Ext(page) != ".md" {
			return err
		}
		blocks := readBlocks(t, filepath.Join(root, page))
		for _, block := range unaccounted(page, blocks) {
			t.Errorf("%s:%d: no test runs this block. Write it as \"$ \" commands in a block without "+
				"a language, add its test to otherTests in test/pages/blocks_test.go, give it the "+
				"language text if it is not code, or put <!-- not run: REASON --> on the line above it.",
				page, block.Line)
		}
		for _, block := range slices.DeleteFunc(blocks, isText) {
			total++
			if block.NotRun != "" {
				marked++
				t.Logf("%s:%d is not run: %s", page, block.Line, block.NotRun)
			}
		}
		return nil
	})
	if err != nil || total == 0 {
		t.Fatalf("found %d blocks: %v", total, err)
	}
	t.Logf("%d of %d blocks are run", total-marked, total)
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
		// A test reads the page itself, or through the pageCommand of its package.
		if !strings.Contains(string(source), filepath.Base(e.page)+`"`) &&
			!strings.Contains(string(source), "pageCommand(") {
			t.Errorf("%s does not read %s", e.file, e.page)
		}
		if !slices.ContainsFunc(readBlocks(t, filepath.Join(root, e.page)), e.covers) {
			t.Errorf("%s has no block for %s", e.page, e.run)
		}
	}
}

func TestBlocksWithoutTestOrReasonAreFound(t *testing.T) {
	const shell = "```sh\nls\n```\n"
	for text, want := range map[string]int{
		shell:                                    1,
		"```\nls\n```\n":                         1,
		"```console\n$ ls\n```\n":                1,
		"1. Step\n\n   ~~~sh\n   ls\n   ~~~\n":   1,
		"<!-- not run:  -->\n" + shell:           1,
		"<!-- not run: why -->\nText.\n" + shell: 1,
		"Save this as `a.sh`:\n" + shell:         1,
		"```text\n$ ls\n```\n":                   1,
		"```text\na + b\n```\n":                  0,
		"```\n$ ls\n```\n":                       0,
		"<!-- not run: why -->\n" + shell:        0,

		"Save this as `a.sh`:\n" + shell + "```\n$ sh a.sh\n```\n": 0,
	} {
		path := filepath.Join(t.TempDir(), "page.md")
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if got := len(unaccounted("page.md", readBlocks(t, path))); got != want {
			t.Errorf("found %d blocks, want %d, in\n%s", got, want, text)
		}
	}
}
