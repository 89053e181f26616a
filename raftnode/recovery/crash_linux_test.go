package recovery_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/internal/testkit/crashpoints"
	"github.com/coordd/coordd/internal/testkit/testsize"
	"github.com/coordd/coordd/raftnode/recovery"
	"github.com/coordd/coordd/raftnode/store"
)

const crashFloor = 7773

func restore(dir string) error {
	_, err := recovery.WriteSeed(dir, formerState(set("config", "kept", 0)),
		recovery.Options{TokenFloor: crashFloor, Now: time.Now()})
	return err
}

func identityOf(n node) string {
	status := n.Status()
	return fmt.Sprint("node ", status.NodeID, " of cluster ", status.ClusterID)
}

// restoreAndServe exercises every write of identity.json, and the startup sequence in which the
// seed becomes the first snapshot.
func restoreAndServe(t *testing.T, dir string, kind store.Kind) {
	must(t, restore(dir))
	crashpoints.Note("restored")
	n, err := start(dir, kind)
	must(t, err)
	crashpoints.Note(identityOf(n))
	_, err = n.do(set("config", "changed", 0))
	must(t, err)
	crashpoints.Note("changed")
	must(t, n.stop())
}

func checkRestored(dir string, kind store.Kind, notes []string) (err error) {
	seed := filepath.Join(dir, "seed.snapshot")
	if _, missing := os.Stat(seed); len(notes) == 0 && missing != nil {
		if err := restore(dir); err != nil {
			return fmt.Errorf("repeat the restore: %w", err)
		}
	}
	n, err := start(dir, kind)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, n.stop()) }()
	if len(notes) > 1 && identityOf(n) != notes[1] {
		return fmt.Errorf("the identity changed to %s", identityOf(n))
	}
	old, changed := n.holds("config", "kept"), n.holds("config", "changed")
	switch {
	case len(notes) < 2 && old != nil:
		return old
	case changed != nil && (len(notes) > 2 || old != nil):
		return changed
	case n.Status().AppliedIndex <= crashFloor:
		return fmt.Errorf("tokens went back to %d", n.Status().AppliedIndex)
	}
	if _, err := os.Stat(seed); err == nil {
		return errors.New("the seed was not deleted")
	}
	_, err = n.do(set("job", "me", time.Second))
	return err
}

func TestCrashPointsOfRestoreAndFirstStart(t *testing.T) {
	testsize.Slow(t)
	for _, kind := range []store.Kind{store.Bolt, store.WAL} {
		t.Run(string(kind), func(t *testing.T) {
			if _, dir, ok := crashpoints.Workload(); ok {
				synctest.Test(t, func(t *testing.T) { restoreAndServe(t, filepath.Join(dir, "n"), kind) })
				return
			}
			points := crashpoints.Record(t, "restore", nil)
			images := crashpoints.Check(t, points, func(p crashpoints.Point, dir string) (err error) {
				synctest.Test(t, func(*testing.T) {
					time.Sleep(time.Hour) // later than the workload
					err = checkRestored(filepath.Join(dir, "n"), kind, p.Notes)
				})
				return err
			})
			t.Logf("%s: %d crash points, %d images", kind, len(points), images)
		})
	}
}
