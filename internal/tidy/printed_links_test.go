package tidy

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/coordd/coordd/internal/testkit/releases"
)

var (
	manualLink = regexp.MustCompile(`docs/[\w/-]+\.(?:md|json)(?:#[\w-]+)?`)
	goComment  = regexp.MustCompile(`^\s*//`)
)

// shippedFiles selects the files whose text users see: programs, the console, alert rules, units
// and charts.
var shippedFiles = []string{
	".", ":!*.md", ":!*_test.go", ":!test", ":!bench", ":!spec", ":!.ci", ":!internal/tidy",
}

// The programs and alert rules of the last release keep printing their links, so no page or heading
// that one of them names may be removed.
func TestPrintedLinksResolve(t *testing.T) {
	root := filepath.Join("..", "..")
	for _, release := range []releases.Release{releases.Last(), {Name: "current"}} {
		t.Run(release.Name, func(t *testing.T) {
			for _, link := range printedLinks(t, root, release.Commit) {
				page, anchor, _ := strings.Cut(link, "#")
				text, err := os.ReadFile(filepath.Join(root, page))
				if err != nil {
					t.Errorf("%s is printed, but the page cannot be read: %v", link, err)
				} else if anchor != "" && !markdownAnchors(text)[anchor] {
					t.Errorf("%s is printed, but the page has no such heading", link)
				}
			}
		})
	}
}

// printedLinks returns the links to the manual in a commit, or in the work tree if commit is empty.
func printedLinks(t *testing.T, root, commit string) (links []string) {
	t.Helper()
	revision, grep := "HEAD", []string{"-C", root, "grep", "-hIF", "docs/"}
	if commit != "" {
		revision, grep = commit, append(grep, commit)
	}
	if err := exec.Command("git", "-C", root, "cat-file", "-e", revision).Run(); err != nil {
		t.Skipf("this needs a clone that has the commit %s: %v", revision, err)
	}
	output, err := exec.Command("git", slices.Concat(grep, []string{"--"}, shippedFiles)...).Output()
	if err != nil {
		t.Fatalf("git grep: %v", err)
	}
	for line := range strings.Lines(string(output)) {
		if !goComment.MatchString(line) {
			links = append(links, manualLink.FindAllString(line, -1)...)
		}
	}
	if len(links) == 0 {
		t.Fatal("found no link to the manual")
	}
	slices.Sort(links)
	return slices.Compact(links)
}
