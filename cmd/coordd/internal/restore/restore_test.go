package restore_test

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/coordd/coordd/cmd/coordd/internal/cli"
	"github.com/coordd/coordd/cmd/coordd/internal/restore"
	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/raftnode/store"
	"github.com/hashicorp/raft"
)

func TestRecoverReportsDroppedEntriesAndSkipsTheirTokens(t *testing.T) {
	old := t.TempDir()
	stores, err := store.Open(store.Options{
		Dir: filepath.Join(old, "raft"), OnFatal: func(err error) { t.Error(err) },
	})
	if err != nil {
		t.Fatal(err)
	}
	for i, data := range []string{"first", "second", "third", "fourth"} {
		entry := &raft.Log{Index: uint64(i + 1), Term: 1, Type: raft.LogNoop, Data: []byte(data)}
		err = errors.Join(err, stores.Log.StoreLog(entry))
	}
	segments, _ := filepath.Glob(filepath.Join(old, "raft", "wal", "*.wal"))
	content, unread := os.ReadFile(segments[0])
	content = bytes.Replace(content, []byte("third"), []byte("THIRD"), 1)
	err = errors.Join(err, unread, stores.Close(), os.WriteFile(segments[0], content, 0o600))
	if err != nil {
		t.Fatal(err)
	}

	var out bytes.Buffer
	env, target := &cli.Env{Stdout: &out, Stderr: &out}, t.TempDir()
	arguments := []string{old, "--data-dir", target, "--token-floor", "1"}
	err = restore.RunRecover(t.Context(), env, arguments)
	written, _ := os.ReadDir(target)
	if err == nil || !strings.Contains(err.Error(), "--grant-after") || len(written) > 0 {
		t.Fatalf("without --grant-after: error %v, and files %v", err, written)
	}
	out.Reset()
	err = restore.RunRecover(t.Context(), env, append(arguments, "--grant-after", "10m"))
	for _, want := range []string{segments[0], "entries 3 to 4 are dropped", "above 1000004"} {
		if err != nil || !strings.Contains(out.String(), want) {
			t.Errorf("error %v, and want %q in:\n%s", err, want, &out)
		}
	}
}

func TestRestoreWithoutGrantAfterShowsLongestTTLAndWritesNothing(t *testing.T) {
	session := command.Command{Op: command.SessionOpen{SecretHash: [32]byte{1}, TTLMilliseconds: 3e5}}
	key := func(milliseconds int64) command.Command {
		return command.Command{Op: command.Set{
			Name:   command.Name{Key: "export"},
			Expiry: command.Expiry{Mode: command.ExpiryRelative, Milliseconds: milliseconds},
		}}
	}
	for want, commands := range map[string][]command.Command{
		"no TTL":                     nil,
		"5m0s, of a session":         {session, key(299_000)},
		`10m0s, of the key "export"`: {session, key(599_001)},
	} {
		state, backup := fsm.New(), new(bytes.Buffer)
		state.Apply(1, 1, command.AppendEntry(nil, command.Entry{Term: 1, Commands: commands}))
		if _, err := state.Snapshot().WriteTo(backup); err != nil {
			t.Fatal(err)
		}
		var out bytes.Buffer
		env, parent := &cli.Env{Stdin: backup, Stdout: &out, Stderr: &out}, t.TempDir()
		err := restore.Run(t.Context(), env, []string{"-", "--data-dir", filepath.Join(parent, "new")})
		written, _ := os.ReadDir(parent)
		if err == nil || !strings.Contains(err.Error(), want) || len(written) > 0 {
			t.Errorf("got the error %v and the files %v, want %q", err, written, want)
		}
	}
}
