package recipes

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// collapseSpace normalizes white space for comparison.
func collapseSpace(text string) string { return strings.Join(strings.Fields(text), " ") }

// Every Go snippet in the docs must appear in these tests.
func TestDocSnippetsMatchTests(t *testing.T) {
	sources := map[string]string{"choosing.md": "choosing_test.go", "moving.md": "moving_test.go"}
	for page, source := range sources {
		code, err := os.ReadFile(source)
		if err != nil {
			t.Fatal(err)
		}
		text, err := os.ReadFile(filepath.Join("..", "..", "..", "docs", page))
		if err != nil {
			t.Fatal(err)
		}
		blocks := regexp.MustCompile("(?s)```go\n(.*?)```").FindAllStringSubmatch(string(text), -1)
		if len(blocks) < 4 {
			t.Errorf("%s has only %d blocks of code", page, len(blocks))
		}
		for _, block := range blocks {
			if !strings.Contains(collapseSpace(string(code)), collapseSpace(block[1])) {
				t.Errorf("this code of %s is not in %s, so no test has run it:\n%s", page, source, block[1])
			}
		}
	}
}
