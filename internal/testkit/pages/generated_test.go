//go:build integration

package pages

import (
	"path/filepath"
	"strings"
	"testing"
)

func TestSyncReportsOutdatedPage(t *testing.T) {
	path := filepath.Join(t.TempDir(), "page.md")
	if Sync(path, "a\nb\n", false) == nil {
		t.Error("a missing page was accepted")
	}
	for _, rewrite := range []bool{true, false} {
		if err := Sync(path, "a\nb\n", rewrite); err != nil {
			t.Fatal(err)
		}
	}
	for _, text := range []string{"a\nc\n", "a\n", "a\nb\nc\n"} {
		if err := Sync(path, text, false); err == nil || !strings.Contains(err.Error(),
			"make reference") {
			t.Errorf("Sync(%q) = %v, want an error that names the command", text, err)
		}
	}
}

func TestRowEscapesColumnSeparator(t *testing.T) {
	if got, want := Row("a|b", "", "c"), "| a\\|b | | c |\n"; got != want {
		t.Errorf("Row returned %q, want %q", got, want)
	}
}
