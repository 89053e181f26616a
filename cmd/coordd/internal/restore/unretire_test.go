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

func TestUnretireNamesTheDataThatRenameExistingKept(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	path := filepath.Join(t.TempDir(), "data[1]")
	startNode := func() {
		dir, err := datadir.Open(datadir.Options{Path: path, ClusterName: "test"})
		check(err)
		check(dir.Close())
	}
	unretire := func(dir string) string {
		var output strings.Builder
		_ = restore.RunUnretire(t.Context(), &cli.Env{Stdout: &output, Stderr: &output}, []string{dir})
		return output.String()
	}
	var backup bytes.Buffer
	_, err := fsm.New().Snapshot().WriteTo(&backup)
	check(err)
	startNode()
	check(restore.Run(t.Context(), &cli.Env{Stdin: &backup, Stdout: io.Discard, Stderr: io.Discard},
		[]string{"-", "--data-dir", path, "--replace", "--rename-existing", "--grant-after=0s"}))
	entries, err := os.ReadDir(filepath.Dir(path))
	check(err)
	beside := filepath.Join(filepath.Dir(path), entries[1].Name())
	inside := filepath.Join(path, "old-1")
	requireNamed := func(kept string, want bool) {
		t.Helper()
		if output := unretire(path + "/"); strings.Contains(output, filepath.Base(kept)) != want {
			t.Errorf("want %s named: %t, got %q", kept, want, output)
		}
	}
	requireNamed(beside, true)
	startNode()
	requireNamed(beside, true)
	check(os.Rename(beside, inside))
	requireNamed(inside, true)
	unretire(inside)
	requireNamed(inside, false)
}
