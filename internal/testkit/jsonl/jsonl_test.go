//go:build integration

package jsonl

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestAppendAfterTruncatedLine(t *testing.T) {
	path := filepath.Join(t.TempDir(), "ledger")
	if err := os.WriteFile(path, []byte("\"one\"\n\"tw"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := Append(path, "three"); err != nil {
		t.Fatal(err)
	}
	got, err := Read[string](path)
	if want := []string{"one", "three"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("read %q, %v, want %q", got, err, want)
	}
}
