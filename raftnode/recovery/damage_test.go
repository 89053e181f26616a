package recovery_test

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/raftnode/recovery"
	"github.com/coordd/coordd/raftnode/store"
	"github.com/hashicorp/raft"
)

// damage changes the files of a node's stores.
type damage func(t *testing.T, dir string)

func onFiles(pattern string, change func(path string) error) damage {
	return func(t *testing.T, dir string) {
		t.Helper()
		paths, err := filepath.Glob(filepath.Join(dir, "raft", pattern))
		if err != nil || len(paths) == 0 {
			t.Fatalf("no file matches %s: %v", pattern, err)
		}
		for _, path := range paths {
			must(t, change(path))
		}
	}
}

func lose(pattern string) damage { return onFiles(pattern, os.RemoveAll) }

func edit(pattern string, change func([]byte) []byte) damage {
	return onFiles(pattern, func(path string) error {
		content, err := os.ReadFile(path)
		return errors.Join(err, os.WriteFile(path, change(content), 0o600))
	})
}

func garble(pattern string) damage {
	return edit(pattern, func(content []byte) []byte { return content[len(content)/2:] })
}

func corrupt(pattern, key string) damage {
	return edit(pattern, func(content []byte) []byte {
		return bytes.ReplaceAll(content, []byte(key), bytes.ToUpper([]byte(key)))
	})
}

// zero clears a segment from one key to another, including the frame headers between them.
func zero(from, to string) damage {
	return edit("wal/*.wal", func(content []byte) []byte {
		clear(content[bytes.Index(content, []byte(from)):bytes.Index(content, []byte(to))])
		return content
	})
}

func cutOff(key string) damage {
	return edit("wal/*.wal", func(content []byte) []byte {
		return content[:bytes.Index(content, []byte(key))]
	})
}

// write stores the entries from first to last, which each set a key.
func write(t *testing.T, stores *store.Stores, first, last, term uint64) {
	t.Helper()
	for index := first; index <= last; index++ {
		data := encode(1, set(fmt.Sprint("key", index), "value", 0))
		must(t, stores.Log.StoreLog(&raft.Log{Index: index, Term: term, Data: data}))
	}
}

func writeSnapshot(t *testing.T, stores *store.Stores, last, term uint64) {
	t.Helper()
	machine := fsm.New()
	for index := uint64(1); index <= last; index++ {
		machine.Apply(index, 1, encode(1, set(fmt.Sprint("key", index), "value", 0)))
	}
	_, addresses := raft.NewInmemTransport("")
	sink, err := stores.Snapshots.Create(1, last, term, raft.Configuration{}, 1, addresses)
	must(t, err)
	_, err = machine.Snapshot().WriteTo(sink)
	must(t, errors.Join(err, sink.Close()))
}

func openStores(t *testing.T, dir string, kind store.Kind) *store.Stores {
	t.Helper()
	stores, err := store.Open(store.Options{
		Dir: filepath.Join(dir, "raft"), Kind: kind, OnFatal: func(err error) { t.Error(err) },
	})
	must(t, err)
	return stores
}

func TestReadNodeGetsPastDamage(t *testing.T) {
	const segments, newest, older = "wal/*.wal", "snapshots/1-6-*/", "snapshots/1-3-*/"
	for name, test := range map[string]struct {
		kind   store.Kind
		damage []damage
		kept   uint64 // 0 if nothing is usable
	}{
		"none":                    {store.WAL, nil, 10},
		"lost page":               {store.WAL, []damage{zero("key8", "key9")}, 7},
		"lost page and bound":     {store.WAL, []damage{zero("key8", "key9"), lose("bound")}, 7},
		"lost page in a snapshot": {store.WAL, []damage{zero("key2", "key5")}, 10},
		"changed entry":           {store.WAL, []damage{corrupt(segments, "key9")}, 8},
		"log cut off":             {store.WAL, []damage{cutOff("key9")}, 8},
		"lost segment":            {store.WAL, []damage{lose(segments)}, 6},
		"lost log":                {store.WAL, []damage{lose("wal")}, 6},
		"lost vote":               {store.WAL, []damage{lose("stable.db")}, 10},
		"lost segment list":       {store.WAL, []damage{lose("wal/*.db")}, 10},
		"damaged segment list":    {store.WAL, []damage{garble("wal/*.db")}, 10},
		"damaged snapshot":        {store.WAL, []damage{garble(newest + "state.bin")}, 10},
		"damaged snapshot metadata": {store.WAL,
			[]damage{garble(newest + "meta.json"), lose(segments)}, 6},
		"damaged snapshot and log": {store.WAL,
			[]damage{garble(newest + "state.bin"), corrupt(segments, "key5")}, 4},
		"nothing usable": {store.WAL,
			[]damage{garble(newest + "state.bin"), lose(older + "state.bin")}, 0},
		"bolt: changed entry": {store.Bolt, []damage{corrupt("raft.db", "key9")}, 8},
		"bolt: damaged file":  {store.Bolt, []damage{garble("raft.db")}, 6},
		"bolt: lost file":     {store.Bolt, []damage{lose("raft.db")}, 6},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			stores := openStores(t, dir, test.kind)
			write(t, stores, 1, 10, 1)
			writeSnapshot(t, stores, 3, 1)
			writeSnapshot(t, stores, 6, 1)
			must(t, errors.Join(stores.Log.DeleteRange(1, 2), stores.RaiseBound(1, 7), stores.Close()))
			for _, damage := range test.damage {
				damage(t, dir)
			}
			survivor, err := new(recovery.Replay).ReadNode(dir)
			if text := fmt.Sprint(err, survivor.Damage); strings.Contains(text, "coordd recover") {
				t.Errorf("recover advises itself: %s", text)
			}
			if test.kept == 0 {
				if err == nil {
					t.Fatalf("recovered up to entry %d", survivor.Index)
				}
				return
			}
			must(t, err)
			_, _, names, _ := survivor.State.Counts()
			if names != int(test.kept) || survivor.Index != test.kept || survivor.Reached != 10 {
				t.Errorf("%d keys, entry %d of %d; want %d of 10",
					names, survivor.Index, survivor.Reached, test.kept)
			}
			if test.kept < 10 && survivor.Damage == nil {
				t.Error("no reason is given for the dropped entries")
			}
		})
	}
}

func TestReadNodeNeedsNoSegmentThatASnapshotCovers(t *testing.T) {
	dir := t.TempDir()
	stores := openStores(t, dir, store.WAL)
	write(t, stores, 1, 7, 1)
	must(t, stores.Log.DeleteRange(7, 7)) // starts a segment
	write(t, stores, 7, 10, 1)
	writeSnapshot(t, stores, 6, 1)
	must(t, stores.Close())
	lose("wal/*01-*.wal")(t, dir)
	survivor, err := new(recovery.Replay).ReadNode(dir)
	if err != nil || survivor.Index != 10 || survivor.Damage != nil {
		t.Errorf("recovered up to entry %d: %v, %v", survivor.Index, err, survivor.Damage)
	}
}

func TestReadNodeIgnoresSupersededEntries(t *testing.T) {
	for name, test := range map[string]struct {
		supersede   func(*testing.T, *store.Stores)
		index, term uint64
	}{
		"by entries": {func(t *testing.T, stores *store.Stores) {
			must(t, stores.Log.DeleteRange(6, 10))
			write(t, stores, 6, 7, 2)
		}, 7, 2},
		"by a snapshot": {func(t *testing.T, s *store.Stores) { writeSnapshot(t, s, 8, 2) }, 8, 2},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			stores := openStores(t, dir, store.WAL)
			write(t, stores, 1, 10, 1)
			test.supersede(t, stores)
			must(t, stores.Close())
			for _, damage := range []damage{func(*testing.T, string) {}, lose("wal/*.db")} {
				damage(t, dir)
				survivor, err := new(recovery.Replay).ReadNode(dir)
				must(t, err)
				if survivor.Index != test.index || survivor.Term != test.term {
					t.Errorf("the log ends with entry %d of term %d", survivor.Index, survivor.Term)
				}
			}
		})
	}
}

func TestReadNodeRefusesRunningNode(t *testing.T) {
	for _, kind := range []store.Kind{store.WAL, store.Bolt} {
		t.Run(string(kind), func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			stores := openStores(t, dir, kind)
			write(t, stores, 1, 2, 1)
			if _, err := new(recovery.Replay).ReadNode(dir); err == nil ||
				!strings.Contains(err.Error(), "in use") {
				t.Errorf("ReadNode() = %v, want an error that the files are in use", err)
			}
			must(t, stores.Close())
		})
	}
}

func TestReadingNeedsNoTemporaryDirectory(t *testing.T) {
	dir := stoppedNode(t, 0, 0)
	t.Setenv("TMPDIR", filepath.Join(dir, "missing"))
	_, err := new(recovery.Replay).ReadNode(dir)
	must(t, err)
	found, err := store.Verify(filepath.Join(dir, "raft"), store.Mark{})
	must(t, errors.Join(append(found, err)...))
}

func TestTokensStartAboveDroppedEntries(t *testing.T) {
	for _, floor := range []uint64{0, 1000} {
		for _, reached := range []uint64{5e6, 4e15} {
			plan, err := recovery.WriteSeed(t.TempDir(), formerState(),
				recovery.Options{TokenFloor: floor, Reached: reached, Now: time.Now()})
			if err != nil || plan.LastToken <= reached {
				t.Errorf("floor %d: tokens above %d, %v; want above %d",
					floor, plan.LastToken, err, reached)
			}
		}
	}
}

// The first snapshot of a log that starts at the clock has no keys, users or cluster ID.
func TestReadNodeRefusesInitialStateAfterLossOfLog(t *testing.T) {
	initial, err := fsm.New().Successor(22_000_000_000_000, 0)
	must(t, err)
	dir, start := t.TempDir(), initial.AppliedIndex()
	stores := openStores(t, dir, store.WAL)
	must(t, stores.BootstrapAt(raft.Configuration{}, start, initial.Snapshot()))
	write(t, stores, start+1, start+10, 1)
	must(t, errors.Join(stores.RaiseBound(1, start+7), stores.Close()))

	corrupt("wal/*.wal", fmt.Sprint("key", start+2))(t, dir)
	if survivor, err := new(recovery.Replay).ReadNode(dir); err != nil || survivor.Index != start+1 {
		t.Errorf("with one intact entry: recovered up to entry %d: %v", survivor.Index, err)
	}
	lose("wal/*.wal")(t, dir)
	if _, err := new(recovery.Replay).ReadNode(dir); err == nil ||
		!strings.Contains(fmt.Sprint(err), "use another node") {
		t.Errorf("without entries: got %v, want a refusal", err)
	}
}
