package fsm

import (
	"testing"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/testkit/testsize"
	"github.com/coordd/coordd/internal/testkit/testversion"
)

// machineAt returns an empty machine of the given version. It uses no log entry, so that the
// indexes and tokens of a test are the same at every version.
func machineAt(version uint32) *machine {
	m := newMachine()
	if version > OldestVersion {
		m.state.versions.Put(version, 0)
		m.state.journal.Settle()
	}
	return m
}

// newTestMachine returns an empty machine of the newest version, or that of -machine-version.
func newTestMachine() *machine { return machineAt(testversion.Or(NewestVersion)) }

// newTestLog returns an empty log of the newest version, or that of -machine-version.
func newTestLog(t testing.TB) *testLog { return logOn(t, newTestMachine()) }

func logOn(t testing.TB, m *machine) *testLog { return &testLog{t: t, m: m, now: 1000} }

// atVersion returns a log for a test of the rules of one version. Its first entry raises the
// version, unless that is the oldest.
func atVersion(t testing.TB, version uint32) *testLog {
	l := logOn(t, newMachine())
	if version > OldestVersion {
		l.must(command.RaiseVersion{Version: version})
	}
	return l
}

// raised returns a log whose first entry raises the version to the newest.
func raised(t testing.TB) *testLog { return atVersion(t, NewestVersion) }

// rejectLowering fails a test that asks for an older version than its log has. The machine would
// ignore that command, and the test would check other rules than it means to.
func (l *testLog) rejectLowering(commands []command.Command) {
	l.t.Helper()
	for _, c := range commands {
		if raise, ok := c.Op.(command.RaiseVersion); ok && raise.Version < l.m.Version() {
			l.t.Fatalf("the log has version %d; start with atVersion(t, %d)", l.m.Version(), raise.Version)
		}
	}
}

func TestSafetyAtReleasedVersions(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	testversion.RunSafetyTests(t, NewestVersion)
}
