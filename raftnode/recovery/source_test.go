package recovery_test

import (
	"bytes"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/raftnode/recovery"
	"github.com/coordd/coordd/raftnode/store"
	"github.com/hashicorp/raft"
)

// stoppedNode writes a data directory whose entries 1 to 10 each set a different key, except that
// entry bad cannot be applied. The entries up to compacted are deleted.
func stoppedNode(t *testing.T, bad, compacted uint64, snapshots ...uint64) string {
	t.Helper()
	unknown := encode(1, command.RaiseVersion{Version: fsm.NewestVersion + 1})
	return stoppedNodeWith(t, map[uint64][]byte{bad: unknown}, compacted, snapshots...)
}

func stoppedNodeWith(
	t *testing.T, replaced map[uint64][]byte, compacted uint64, snapshots ...uint64,
) string {
	t.Helper()
	dir := t.TempDir()
	stores, err := store.Open(store.Options{
		Dir: filepath.Join(dir, "raft"), OnFatal: func(err error) { t.Error(err) },
	})
	must(t, err)
	machine := fsm.New()
	for index := uint64(1); index <= 10; index++ {
		data := encode(1, set(fmt.Sprint("key", index), "value", 0))
		if other, found := replaced[index]; found {
			data = other
		}
		must(t, stores.Log.StoreLog(&raft.Log{Index: index, Term: 1, Data: data}))
		machine.Apply(index, 1, data)
		if slices.Contains(snapshots, index) {
			_, addresses := raft.NewInmemTransport("")
			sink, err := stores.Snapshots.Create(1, index, 1, raft.Configuration{}, 1, addresses)
			must(t, err)
			_, err = machine.Snapshot().WriteTo(sink)
			must(t, errors.Join(err, sink.Close()))
		}
	}
	if compacted > 0 {
		must(t, stores.Log.DeleteRange(1, compacted))
	}
	must(t, stores.Close())
	return dir
}

func TestReadNodeUntil(t *testing.T) {
	whole, compacted := stoppedNode(t, 0, 0, 7), stoppedNode(t, 0, 3, 4, 7)
	for _, test := range []struct {
		name, dir string
		until     uint64
		failure   string
	}{
		{"whole log", compacted, 10, ""},
		{"after the newest snapshot", compacted, 8, ""},
		{"at the newest snapshot", compacted, 7, ""},
		{"from the older snapshot", compacted, 5, ""},
		{"from the first entry", whole, 2, ""},
		{"compacted", compacted, 3, "have been compacted"},
		{"gap between the snapshots", stoppedNode(t, 0, 6, 4, 7), 5, "have been compacted"},
		{"beyond the end", whole, 11, "ends with log entry 10"},
		{"lost snapshot", stoppedNode(t, 0, 3), 8, "entries are missing"},
	} {
		survivor, err := new(recovery.Replay).ReadNodeUntil(test.dir, test.until)
		if test.failure != "" || err != nil {
			if test.failure == "" || err == nil || !strings.Contains(err.Error(), test.failure) {
				t.Errorf("%s: error %v, want %q", test.name, err, test.failure)
			}
			continue
		}
		if _, _, names, _ := survivor.State.Counts(); names != int(test.until) || survivor.Index != 10 {
			t.Errorf("%s: %d keys, log ends at %d; want %d, 10",
				test.name, names, survivor.Index, test.until)
		}
	}
}

func TestEntryThatCannotBeAppliedCanBeDropped(t *testing.T) {
	dir := stoppedNode(t, 6, 0)
	if _, err := new(recovery.Replay).ReadNode(dir); err == nil ||
		!strings.Contains(err.Error(), "--until 5") {
		t.Errorf("ReadNode() = %v, want the advice --until 5", err)
	}
	survivor, err := new(recovery.Replay).ReadNodeUntil(dir, 5)
	must(t, err)
	if index := survivor.State.AppliedIndex(); index != 5 {
		t.Errorf("the state is at entry %d, want 5", index)
	}
}

func TestIgnoreHashesKeepsAllEntries(t *testing.T) {
	dir := stoppedNodeWith(t, map[uint64][]byte{
		6: encode(1, command.Tick{HashIndex: 5, Hash: 1}, set("key6", "value", 0)),
		9: encode(1, command.Tick{HashIndex: 8, Hash: 1}, set("key9", "value", 0)),
	}, 2, 3)
	_, err := new(recovery.Replay).ReadNode(dir)
	if err == nil || !strings.Contains(err.Error(), "--ignore-hashes") {
		t.Errorf("ReadNode() = %v, want the advice --ignore-hashes", err)
	}
	replay := recovery.Replay{IgnoreHashes: true}
	survivor, err := replay.ReadNode(dir)
	must(t, err)
	if _, _, names, _ := survivor.State.Counts(); names != 10 {
		t.Errorf("%d keys, want 10", names)
	}
	if _, err := replay.ReadNode(stoppedNode(t, 6, 0)); err == nil {
		t.Error("an entry of an unknown version was ignored too")
	}
}

func TestReadBackupRefusesTruncatedFile(t *testing.T) {
	var backup bytes.Buffer
	_, err := formerState(set("config", "kept", 0)).Snapshot().WriteTo(&backup)
	must(t, err)
	for length := range backup.Len() + 1 {
		_, err := recovery.ReadBackup(bytes.NewReader(backup.Bytes()[:length]))
		if (err == nil) != (length == backup.Len()) {
			t.Errorf("%d of %d bytes: %v", length, backup.Len(), err)
		}
	}
}
