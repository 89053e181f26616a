package store

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// snapshotName matches the directory of a snapshot: term, index and time.
var snapshotName = regexp.MustCompile(`^\d+-\d+-\d+$`)

// isCompleteSnapshot is false for what a crash leaves of a snapshot that was being written or
// deleted.
func isCompleteSnapshot(folder string, entry os.DirEntry) bool {
	if !entry.IsDir() || strings.HasSuffix(entry.Name(), ".tmp") {
		return false
	}
	_, err := os.Stat(filepath.Join(folder, entry.Name(), "meta.json"))
	return !errors.Is(err, os.ErrNotExist)
}

// repairSnapshots removes the remains of snapshots, which the library would keep for ever, and
// makes the name of a snapshot durable that was completed just before a kill.
func repairSnapshots(folder string, kept int) error {
	entries, err := os.ReadDir(folder)
	if err != nil {
		return err
	}
	var complete int
	var unfinished, halfDeleted []string
	for _, entry := range entries {
		switch {
		case isCompleteSnapshot(folder, entry):
			complete++
		case entry.IsDir() && strings.HasSuffix(entry.Name(), ".tmp"):
			unfinished = append(unfinished, entry.Name())
		case entry.IsDir() && snapshotName.MatchString(entry.Name()):
			halfDeleted = append(halfDeleted, entry.Name())
		}
	}
	// With fewer snapshots none was due for deletion: that is damage, and its state may be needed.
	if complete >= kept {
		unfinished = append(unfinished, halfDeleted...)
	}
	for _, name := range unfinished {
		if err := os.RemoveAll(filepath.Join(folder, name)); err != nil {
			return err
		}
	}
	return syncDirectory(folder)
}
