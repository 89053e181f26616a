package durable

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"testing"
)

func requireOnlyFile(t *testing.T, path, content string, mode fs.FileMode) {
	t.Helper()
	if got, err := os.ReadFile(path); err != nil || string(got) != content {
		t.Fatalf("the file holds %q (%v), want %q", got, err, content)
	}
	if info, _ := os.Stat(path); info.Mode() != mode && runtime.GOOS != "windows" {
		t.Errorf("the mode is %v, want %v", info.Mode(), mode)
	}
	if entries, _ := os.ReadDir(filepath.Dir(path)); len(entries) != 1 {
		t.Errorf("the directory holds %v", entries)
	}
}

func TestReplaceKeepsOldFileIfWriteFails(t *testing.T) {
	path, full := filepath.Join(t.TempDir(), "ca.pem"), errors.New("disk full")
	if err := Replace(path, UniqueSuffix(), 0o644, Content("old")); err != nil {
		t.Fatal(err)
	}
	err := Replace(path, ".new", 0o600, func(file *os.File) error {
		return errors.Join(Content("half")(file), full)
	})
	if !errors.Is(err, full) {
		t.Errorf("got %v, want %v", err, full)
	}
	requireOnlyFile(t, path, "old", 0o644)
}

func TestReplaceIgnoresContentAndModeOfLeftoverFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "ca.key")
	if err := os.WriteFile(path+".new", []byte("left by a crash"), 0o666); err != nil {
		t.Fatal(err)
	}
	if err := Replace(path, ".new", 0o600, Content("key")); err != nil {
		t.Fatal(err)
	}
	requireOnlyFile(t, path, "key", 0o600)
}
