//go:build integration

package datadir

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

func TestReseedWithAMountPointInside(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	path := filepath.Join(t.TempDir(), "data")
	mount := filepath.Join(path, "raft")
	check(os.MkdirAll(mount, 0o700))
	if err := syscall.Mount("tmpfs", mount, "tmpfs", 0, ""); err != nil {
		t.Skipf("mounting needs root: %v", err)
	}
	defer func() { check(syscall.Unmount(mount, 0)) }()
	files := []string{lockFile, "holds", "raft/log", "z"}
	for _, name := range files {
		check(os.WriteFile(filepath.Join(path, name), nil, 0o600))
	}

	kept, err := Reseed(path, true, func(dir string) error {
		check(os.Mkdir(dir, 0o700))
		return os.WriteFile(filepath.Join(dir, seedFile), nil, 0o600)
	})
	check(err)
	mount = filepath.Join(kept, "raft")
	for _, name := range files {
		_, err := os.Stat(filepath.Join(kept, name))
		check(err)
	}
	if entries, _ := os.ReadDir(path); len(entries) != 1 || !HasSeed(path) {
		t.Errorf("the new directory has %v, want only the seed", entries)
	}
	if entries, _ := os.ReadDir(filepath.Dir(path)); len(entries) != 2 {
		t.Errorf("the parent has %v, want the new and the previous directory", entries)
	}
}
