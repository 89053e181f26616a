package restore_test

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/coordd/coordd/cmd/coordd/internal/cli"
	"github.com/coordd/coordd/cmd/coordd/internal/restore"
	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/raftnode/datadir"
)

func TestRenameExistingChangesNothingUnlessRestoreSucceeds(t *testing.T) {
	var backup bytes.Buffer
	if _, err := fsm.New().Snapshot().WriteTo(&backup); err != nil {
		t.Fatal(err)
	}
	volume := t.TempDir()
	path := filepath.Join(volume, "data")
	open := func(path string) *datadir.Dir {
		dir, err := datadir.Open(datadir.Options{Path: path, ClusterName: "test"})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = dir.Close() })
		return dir
	}
	run := func(input, dir string, flags ...string) error {
		env := &cli.Env{Stdin: strings.NewReader(input), Stdout: io.Discard, Stderr: io.Discard}
		return restore.Run(t.Context(), env, append(flags, "-", "--data-dir", dir, "--grant-after=1m"))
	}
	node := open(path)
	refused := func(want string, err error) {
		t.Helper()
		entries, _ := os.ReadDir(volume)
		if err == nil || !strings.Contains(err.Error(), want) || len(entries) != 1 || node.HasSeed() {
			t.Fatalf("got %v and the directories %v, want the error %q", err, entries, want)
		}
	}
	const rename = "--rename-existing"
	refused("another process", run(backup.String(), path, rename))
	if err := node.Close(); err != nil {
		t.Fatal(err)
	}
	refused("belongs to a node", run(backup.String(), path))
	refused("cannot be restored", run(backup.String()[:10], path, rename))
	refused("at most", run(backup.String(), path, rename, "--token-floor=9000000000000000"))
	refused("not a data directory", run(backup.String(), volume, rename))

	for _, dir := range []string{path + "/", filepath.Join(volume, "missing")} {
		if err := run(backup.String(), dir, rename); err != nil || !open(dir).HasSeed() {
			t.Fatalf("%s has no restored state: %v", dir, err)
		}
	}
	old, _ := filepath.Glob(filepath.Join(volume, "*.*"))
	if len(old) != 1 || open(old[0]).Identity().NodeID != node.Identity().NodeID {
		t.Errorf("the previous data is not in %v", old)
	}
}
