//go:build integration

package pages

import (
	"os"
	"path/filepath"
	"testing"
)

func TestCheckSnippets(t *testing.T) {
	page := filepath.Join(t.TempDir(), "page.md")
	for text, wantError := range map[string]bool{
		"```go\npackage\n\tpages\n```\n": false,
		"```go\nuntested()\n```\n":       true,
		"No code.\n":                     true,
	} {
		if err := os.WriteFile(page, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := CheckSnippets(page, "doc.go"); (err != nil) != wantError {
			t.Errorf("%q: %v", text, err)
		}
	}
}
