package datadir_test

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/coordd/coordd/internal/durable"
	"github.com/coordd/coordd/internal/testkit/crashpoints"
	"github.com/coordd/coordd/internal/testkit/testsize"
	"github.com/coordd/coordd/raftnode/datadir"
)

func seedWith(text string) func(string) error {
	return func(dir string) error {
		return datadir.WriteSeed(dir, func(w io.Writer) error {
			_, err := io.WriteString(w, text)
			return err
		})
	}
}

// createPreviousData includes a seed, which an undo must not confuse with the new one.
func createPreviousData(path string) error {
	if err := seedWith("previous")(path); err != nil {
		return err
	}
	dir, err := datadir.Open(datadir.Options{Path: path, ClusterName: "test", NodeID: "previous"})
	if err != nil {
		return err
	}
	return errors.Join(os.Mkdir(dir.RaftDir(), 0o700),
		durable.WriteFile(filepath.Join(dir.RaftDir(), "log"), []byte("previous")),
		durable.SyncDirectory(dir.RaftDir()), durable.SyncDirectory(path), dir.Close())
}

// describeData returns the node ID, the log and the seed of a directory.
func describeData(path string) string {
	identity, _ := datadir.ReadIdentity(path)
	log, _ := os.ReadFile(filepath.Join(path, "raft", "log"))
	seed, _ := os.ReadFile(filepath.Join(path, "seed.snapshot"))
	return fmt.Sprintf("%s,%s,%s", identity.NodeID, log, seed)
}

// checkReseeded repeats an unfinished Reseed, and requires that only the new seed can start.
func checkReseeded(path string, finished bool) error {
	const previous, next = "previous,previous,previous", ",,next"
	if _, err := datadir.ReadIdentity(path); errors.Is(err, datadir.ErrInterrupted) {
		_, err = datadir.Open(datadir.Options{Path: path, ClusterName: "test"})
		if !errors.Is(err, datadir.ErrInterrupted) || seedWith("other")(path) == nil {
			return errors.New("a half replaced directory was accepted")
		}
		if err := datadir.UndoReseed(path); err != nil {
			return err
		}
	}
	if !finished && describeData(path) == previous {
		if _, err := datadir.Reseed(path, true, seedWith("next")); err != nil {
			return err
		}
	}
	beside, _ := filepath.Glob(path + ".old-*")
	inside, _ := filepath.Glob(path + "/old-*")
	kept := slices.Concat(beside, inside)
	if describeData(path) != next || len(kept) != 1 || describeData(kept[0]) != previous {
		return fmt.Errorf("the directory has %q, and these are kept: %v", describeData(path), kept)
	}
	if identity, _ := datadir.ReadIdentity(kept[0]); identity.Retired == "" {
		return errors.New("the previous data can start")
	}
	return nil
}

func TestCrashPointsOfReseed(t *testing.T) {
	testsize.Slow(t)
	if name, dir, ok := crashpoints.Workload(); ok {
		path := filepath.Join(dir, "data")
		if name == "first" {
			if err := createPreviousData(path); err != nil {
				t.Fatal(err)
			}
		}
		crashpoints.Note("begun")
		if _, err := datadir.Reseed(path, true, seedWith("next")); err != nil {
			t.Fatal(err)
		}
		crashpoints.Note("finished")
		return
	}
	var lastInterrupted *crashpoints.Point
	check := func(p crashpoints.Point, dir string) error {
		path := filepath.Join(dir, "data")
		if len(p.Notes) == 0 {
			return nil
		}
		return checkReseeded(path, slices.Contains(p.Notes, "finished"))
	}
	points := crashpoints.Record(t, "first", nil)
	images := crashpoints.Check(t, points, check)
	for _, p := range points {
		dir := crashpoints.TempDir(t)
		if err := p.Images(0)[0].Write(dir); err != nil {
			t.Fatal(err)
		}
		_, err := datadir.ReadIdentity(filepath.Join(dir, "data"))
		if errors.Is(err, datadir.ErrInterrupted) {
			lastInterrupted = &p
		}
	}
	if lastInterrupted == nil {
		t.Fatal("no crash has interrupted the exchange")
	}
	// The second run has the most to undo after that point, and can crash too.
	images += crashpoints.Check(t, crashpoints.Record(t, "again", lastInterrupted), check)
	t.Logf("%d images", images)
}

func TestReseedLeavesLostAndFoundInPlace(t *testing.T) {
	path := filepath.Join(t.TempDir(), "volume")
	if err := os.MkdirAll(filepath.Join(path, "lost+found"), 0o700); err != nil {
		t.Fatal(err)
	}
	for _, seed := range []string{"first", "second"} {
		_, err := datadir.Reseed(path, true, seedWith(seed))
		_, missing := os.Stat(filepath.Join(path, "lost+found"))
		if err != nil || missing != nil || describeData(path) != ",,"+seed {
			t.Errorf("the %s run left %q: %v, %v", seed, describeData(path), err, missing)
		}
	}
}
