package raftnode_test

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cespare/xxhash/v2"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/testkit/testsize"
	"github.com/coordd/coordd/raftnode"
	"github.com/coordd/coordd/raftnode/clustertest"
	"github.com/coordd/coordd/raftnode/store"
	"github.com/hashicorp/raft"
)

// Two of three nodes hold an acknowledged lock. One of them loses its Raft directory and keeps its
// identity: with the third, which has not heard of the lock, it would grant it again.
func TestS1_VoterWithoutRaftDirectoryDoesNotStart(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.Start(t, clustertest.Options{Founded: true})
		c.Do(0, set("before", "v"))
		c.Kill(0)
		c.Do(c.AwaitLeader(-1), lease("job", "A", time.Hour))
		c.Kill(1)
		c.Kill(2)
		config := *c.Config(1)
		config.Network, config.OpenStores = c.Network.Host("n1"), store.NewMemory().Open
		node, err := raftnode.Open(config)
		if err == nil {
			_ = node.Stop(t.Context())
			t.Fatal("the node starts without the log that it had")
		}
		var forgotten *store.ForgottenError
		if !errors.As(err, &forgotten) ||
			!strings.Contains(err.Error(), "Put the whole data directory back") {
			t.Errorf("it does not start: %v", err)
		}
		c.Restart(1) // with its own disk it does
	})
}

// parts lists what can be lost from a data directory, or restored from a copy, by itself.
var parts = map[store.Kind][]string{
	store.Bolt: {"raft", "raft/raft.db", "raft/snapshots"},
	store.WAL:  {"raft", "raft/stable.db", "raft/wal", "raft/snapshots"},
}

func TestMissingOrStaleStorePreventsStart(t *testing.T) {
	testsize.Slow(t)
	for kind, names := range parts {
		t.Run(string(kind), func(t *testing.T) {
			t.Parallel()
			config, older := directoryWithACopy(t, kind)
			for _, name := range names {
				part := filepath.Join(config.DataDir, name)
				right := filepath.Join(t.TempDir(), "right")
				move(t, part, right)
				refuses(t, config, name, "gone")
				copyTree(t, filepath.Join(older, name), part)
				refuses(t, config, name, "older")
				if err := os.RemoveAll(part); err != nil {
					t.Fatal(err)
				}
				move(t, right, part)
			}
			reopen(t, config)
			forgetMark(t, config.DataDir)
			reopen(t, config)
			forgetMark(t, config.DataDir)
			move(t, filepath.Join(config.DataDir, names[1]), filepath.Join(t.TempDir(), "lost"))
			refuses(t, config, names[1], "gone, in a directory of an older version")
		})
	}
}

// directoryWithACopy is the directory of a stopped node, and a copy from before its last start.
func directoryWithACopy(t *testing.T, kind store.Kind) (config raftnode.Config, older string) {
	t.Helper()
	c := clustertest.Start(t, clustertest.Options{
		Nodes: 1, Loopback: true, Founded: true, LogStore: kind,
		Configure: func(_ int, config *raftnode.Config) {
			// The log must be too short to lead from one snapshot to the next.
			config.SnapshotThreshold, config.TrailingLogs = 20, 5
			config.SnapshotInterval = 10 * time.Millisecond
		},
	})
	snapshots := filepath.Join(c.Config(0).DataDir, "raft", "snapshots")
	writeUntilSnapshots(t, c, snapshots, 1)
	c.StopNode(0)
	older = filepath.Join(t.TempDir(), "older")
	copyTree(t, c.Config(0).DataDir, older)
	c.Restart(0)
	c.AwaitReady(0)
	writeUntilSnapshots(t, c, snapshots, 4)
	c.StopNode(0)
	return *c.Config(0), older
}

// writeUntilSnapshots writes until count new snapshots have been taken.
func writeUntilSnapshots(t *testing.T, c *clustertest.Cluster, dir string, count int) {
	t.Helper()
	seen := map[string]bool{}
	for _, entry := range list(t, dir) {
		seen[entry] = true
	}
	for before := len(seen); len(seen) < before+count; {
		c.Do(0, set("k", "v"))
		for _, entry := range list(t, dir) {
			if !strings.HasSuffix(entry, ".tmp") {
				seen[entry] = true
			}
		}
	}
}

func list(t *testing.T, dir string) (names []string) {
	t.Helper()
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		t.Fatal(err)
	}
	for _, entry := range entries {
		names = append(names, entry.Name())
	}
	return names
}

// refuses checks that two starts fail with the missing part: the first must not create anything
// that lets the second succeed.
func refuses(t *testing.T, config raftnode.Config, part, fault string) {
	t.Helper()
	for range 2 {
		node, err := raftnode.Open(config)
		if err == nil {
			_ = node.Stop(t.Context())
			t.Errorf("a node starts whose %s is %s", part, fault)
			return
		}
		var forgotten *store.ForgottenError
		if !errors.As(err, &forgotten) || !strings.Contains(forgotten.Part, filepath.Base(part)) {
			t.Errorf("%s is %s: %v", part, fault, err)
		}
	}
}

func reopen(t *testing.T, config raftnode.Config) {
	t.Helper()
	node, err := raftnode.Open(config)
	if err != nil {
		t.Fatal(err)
	}
	if err := node.WaitReady(t.Context()); err != nil {
		t.Error(err)
	}
	if err := node.Stop(t.Context()); err != nil {
		t.Error(err)
	}
}

// forgetMark removes the Raft mark and the checksum from an identity, as older versions wrote it.
func forgetMark(t *testing.T, dir string) {
	t.Helper()
	path := filepath.Join(dir, "identity.json")
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	marked := regexp.MustCompile(`(?s)\s*"raft": \{.*?\},|,\s*"checksum": "\w+"`)
	if !marked.Match(text) {
		t.Fatalf("there is no mark in %s", text)
	}
	if err := os.WriteFile(path, marked.ReplaceAll(text, nil), 0o600); err != nil {
		t.Fatal(err)
	}
}

func move(t *testing.T, from, to string) {
	t.Helper()
	if err := os.Rename(from, to); err != nil {
		t.Fatal(err)
	}
}

func copyTree(t *testing.T, from, to string) {
	t.Helper()
	info, err := os.Stat(from)
	if err != nil {
		t.Fatal(err)
	}
	if info.IsDir() {
		err = os.CopyFS(to, os.DirFS(from))
	} else {
		var content []byte
		if content, err = os.ReadFile(from); err == nil {
			err = os.WriteFile(to, content, 0o600)
		}
	}
	if err != nil {
		t.Fatal(fmt.Errorf("copy %s: %w", from, err))
	}
}

// One bit is flipped in the newest snapshot. Raft would take the one before, whose log is gone, and
// panic.
func TestCorruptSnapshotPreventsStart(t *testing.T) {
	config, _ := directoryWithACopy(t, store.Bolt)
	snapshots := filepath.Join(config.DataDir, "raft", "snapshots")
	newest, index := "", 0
	for _, name := range list(t, snapshots) {
		var term, at, milliseconds int
		if _, err := fmt.Sscanf(name, "%d-%d-%d", &term, &at, &milliseconds); err == nil && at > index {
			newest, index = name, at
		}
	}
	path := filepath.Join(snapshots, newest, "state.bin")
	state, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	state[len(state)/2] ^= 1
	if err := os.WriteFile(path, state, 0o600); err != nil {
		t.Fatal(err)
	}
	node, err := raftnode.Open(config)
	if err == nil {
		_ = node.Stop(t.Context())
		t.Fatal("the node starts without what its newest snapshot held")
	}
	if !store.IsDamage(err) || !strings.Contains(err.Error(), newest) {
		t.Errorf("it does not start: %v", err)
	}
}

// newerSnapshots gives each snapshot a format version that this build does not know.
type newerSnapshots struct{ raft.BatchingFSM }

func (m newerSnapshots) Restore(source io.ReadCloser) error {
	state, err := io.ReadAll(source)
	if err != nil {
		return err
	}
	state = state[:len(state)-8]
	state[len("coordd\x00s")] = 0xff
	state = binary.LittleEndian.AppendUint64(state, xxhash.Sum64(state))
	return m.BatchingFSM.Restore(io.NopCloser(strings.NewReader(string(state))))
}

func TestSnapshotOfNewerBuildIsNotReportedAsDamage(t *testing.T) {
	config, _ := directoryWithACopy(t, store.Bolt)
	config.AroundMachine = func(m raft.BatchingFSM) raft.BatchingFSM { return newerSnapshots{m} }
	node, err := raftnode.Open(config)
	if err == nil {
		_ = node.Stop(t.Context())
	}
	if _, newer := errors.AsType[*command.UnknownFormatError](err); !newer || store.IsDamage(err) {
		t.Errorf("Open() = %v, want an error that asks for a newer build", err)
	}
	config.AroundMachine = nil
	reopen(t, config)
}
