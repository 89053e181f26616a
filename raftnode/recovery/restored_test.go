package recovery_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/raftnode/recovery"
)

func oneMinute() recovery.Options { return recovery.Options{Quiet: time.Minute, Now: time.Now()} }

func wantRefusal(t *testing.T, n node, when string) {
	t.Helper()
	_, err := n.do(set("free", "new", time.Second))
	if err == nil || !strings.Contains(err.Error(), "may still hold locks") {
		t.Errorf("%s, SET returned %v; want a rejection", when, err)
	}
}

func TestRestoredNodeGrantsNothingDuringItsQuietTime(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		plan, err := recovery.WriteSeed(dir, formerState(set("config", "kept", 0)), oneMinute())
		must(t, err)
		time.Sleep(time.Hour) // the minute counts from the start of the node
		n, err := start(dir, "")
		must(t, err)
		defer func() { must(t, n.stop()) }()
		wantRefusal(t, n, "at the start")
		must(t, n.holds("config", "kept"))
		time.Sleep(30 * time.Second)

		must(t, n.stop())
		time.Sleep(time.Hour) // and only while the cluster runs
		restarted, err := start(dir, "")
		must(t, err)
		n = restarted
		wantRefusal(t, n, "after a restart")
		time.Sleep(25 * time.Second)
		wantRefusal(t, n, "after 55 s")
		time.Sleep(8 * time.Second)
		_, err = n.do(set("free", "new", time.Second))
		must(t, err)
		if index := n.Status().AppliedIndex; index <= plan.LastToken || plan.LastToken <= 500 {
			t.Errorf("the log is at %d; want tokens above %d", index, plan.LastToken)
		}
	})
}

func TestRestoredKeyKeepsItsRemainingTime(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		_, err := recovery.WriteSeed(dir, formerState(set("job", "former", 20*time.Second)), oneMinute())
		must(t, err)
		time.Sleep(24 * time.Hour)
		n, err := start(dir, "")
		must(t, err)
		defer func() { must(t, n.stop()) }()
		time.Sleep(17 * time.Second)
		must(t, n.holds("job", "former"))
		time.Sleep(5 * time.Second)
		must(t, n.holds("job", ""))
	})
}

// An absolute expiry is converted with the current Unix time, not with the time of the backup.
func TestRestoredNodeUsesCurrentUnixTime(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		_, err := recovery.WriteSeed(dir, formerState(), recovery.Options{Now: time.Now()})
		must(t, err)
		time.Sleep(24 * time.Hour)
		n, err := start(dir, "")
		must(t, err)
		defer func() { must(t, n.stop()) }()
		op := set("job", "new", 0)
		op.Expiry = command.Expiry{
			Mode: command.ExpiryAbsolute, Milliseconds: time.Now().Add(5 * time.Second).UnixMilli(),
		}
		_, err = n.do(op)
		must(t, err)
		time.Sleep(4 * time.Second)
		must(t, n.holds("job", "new"))
		time.Sleep(2 * time.Second)
		must(t, n.holds("job", ""))
	})
}

func TestRefusedRestoreWritesNothing(t *testing.T) {
	late := fsm.New()
	late.Apply(5_000_000, 1, encode(command.Instant(time.Hour.Milliseconds())))
	for name, options := range map[string]recovery.Options{
		"clock behind the state": {Now: time.UnixMilli(0).Add(58 * time.Minute)},
		"floor below the tokens": {Now: time.Now(), TokenFloor: 1},
		"floor too large":        {Now: time.Now(), TokenFloor: recovery.MaxTokenFloor + 1},
	} {
		dir := filepath.Join(t.TempDir(), "new")
		if _, err := recovery.WriteSeed(dir, late, options); err == nil {
			t.Errorf("%s: no error", name)
		}
		if _, err := os.Stat(dir); err == nil {
			t.Errorf("%s: the directory was created", name)
		}
	}
}
