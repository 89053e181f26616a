package main

import (
	"archive/zip"
	"bytes"
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/internal/testkit/releases"
	"github.com/coordd/coordd/raftnode/store"
	"github.com/hashicorp/raft"
)

func TestLogsReplayToTheRecordedHash(t *testing.T) {
	forEachDirectory(t, func(t *testing.T, release releases.Release, dir string, want recording) {
		reader, err := store.OpenReadOnly(filepath.Join(dir, "raft"))
		check(t, err)
		defer func() { check(t, reader.Close()) }()
		snapshots, err := reader.Snapshots()
		check(t, err)
		first, _, err := reader.Bounds()
		check(t, err)
		if len(snapshots) == 0 || first <= 1 || snapshots[0].Index >= want.Index {
			t.Fatalf("got the entries %d to %d and the snapshots %v, want a snapshot and later entries",
				first, want.Index, snapshots)
		}
		_, state, err := reader.OpenSnapshot(snapshots[0].ID)
		check(t, err)
		defer state.Close()
		machine := fsm.New()
		check(t, machine.Restore(state))
		for index := snapshots[0].Index + 1; index <= want.Index; index++ {
			entry, err := reader.Entry(index)
			check(t, err)
			if entry.Type == raft.LogCommand {
				check(t, machine.Apply(index, entry.Term, entry.Data).Fatal)
			}
		}
		if _, hash := machine.Hash(); fmt.Sprintf("%016x", hash) != want.Hash {
			t.Errorf("the hash at index %d is %016x, want %s", want.Index, hash, want.Hash)
		}
		if got := max(machine.Version(), 1); got != release.MachineVersion {
			t.Errorf("the machine version is %d, want %d", got, release.MachineVersion)
		}
	})
}

// forEachDirectory runs a subtest with a new copy of each data directory of each release.
func forEachDirectory(
	t *testing.T, test func(t *testing.T, release releases.Release, dir string, want recording),
) {
	for _, release := range withUntagged(releases.All) {
		for _, logStore := range logStores {
			t.Run(release.Name+"/"+logStore, func(t *testing.T) {
				t.Parallel()
				dir := unpack(t, release, logStore)
				text, err := os.ReadFile(dir + recordingSuffix)
				check(t, err)
				var want recording
				check(t, json.Unmarshal(text, &want))
				test(t, release, dir, want)
			})
		}
	}
}

// unpack copies a data directory and its files out of an archive, and returns its path.
func unpack(t *testing.T, release releases.Release, logStore string) string {
	archive, err := zip.OpenReader(archivePath(release))
	if err != nil {
		t.Fatalf("%v; for a new release, run: go run ./test/stored %s", err, release.Name)
	}
	defer func() { check(t, archive.Close()) }()
	root := t.TempDir()
	for _, file := range archive.File {
		if !strings.HasPrefix(file.Name, logStore) {
			continue
		}
		path := filepath.Join(root, file.Name)
		if file.Mode().IsDir() {
			check(t, os.MkdirAll(path, 0o700))
			continue
		}
		content, err := fs.ReadFile(archive, file.Name)
		check(t, err)
		// The preallocated ends of all files would be half a gigabyte to write.
		check(t, os.WriteFile(path, bytes.TrimRight(content, "\x00"), 0o600))
		check(t, os.Truncate(path, int64(len(content))))
	}
	return filepath.Join(root, logStore)
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
