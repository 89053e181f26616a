package fsm

import (
	"cmp"
	"fmt"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/canonical"
	"github.com/coordd/coordd/fsm/internal/table"
	"github.com/coordd/coordd/fsm/internal/versions"
)

// The range of machine versions. A machine version fixes what the commands in the log mean.
// internal/versions lists what each version changed.
const (
	// OldestVersion is the version of a log that was never raised.
	OldestVersion = versions.Initial
	// NewestVersion is the last version that this build knows.
	NewestVersion = versions.Newest
)

// Version returns the machine version of the applied state.
func (h *Machine) Version() uint32 {
	m := machineOf(h)
	s := m.read()
	defer s.close()
	return s.version
}

// atLeast reports whether the state has this version or a later one.
func (s *reader) atLeast(version uint32) bool { return s.version >= version }

// newVersionTable creates the table of the log index at which each version was raised. Builds that
// know only the first version reject a snapshot that contains this table.
func newVersionTable(s *state) *table.Map[uint32, uint64] {
	raises := table.NewMap(
		s.journal,
		22,
		cmp.Compare[uint32],
		func(c *canonical.Coder, version *uint32, index *uint64) {
			c.Uint32(version)
			c.Uint(index)
		},
	)
	raises.Watch = func(_ uint32, _, _ *uint64) {
		s.version = OldestVersion
		if newest, found := raises.LastKey(); found {
			s.version = newest
		}
	}
	return raises
}

// raiseVersion changes the meaning of the commands that follow in the log.
func (e *effects) raiseVersion(op command.RaiseVersion) command.Reply {
	s := e.m.state
	if op.Version > NewestVersion {
		e.m.entry.fatal = unknownVersion(op.Version)
		return command.OK()
	}
	if op.Version > s.version {
		if op.Version >= versions.CompactLocks && !s.atLeast(versions.CompactLocks) {
			s.markDeletions()
		}
		if op.Version >= versions.Capacity && !s.atLeast(versions.Capacity) {
			s.beginSweep()
		}
		if op.Version >= versions.Failures && !s.atLeast(versions.Failures) {
			s.endWaitsV16()
		}
		s.versions.Put(op.Version, s.index)
	}
	return command.OK()
}

// markDeletions makes every absent name appear changed, because the mapping from names to deletion
// marks is about to change. A transaction that watches such a name fails, and its client retries.
func (s *state) markDeletions() {
	revision := s.nextRevision()
	for bucket := range uint32(deletionBuckets) {
		s.deletions.Put(bucket, revision)
	}
}

func unknownVersion(version uint32) error {
	return &command.UnknownFormatError{
		What: fmt.Sprintf(
			"commands of machine version %d (this build knows %d at most)",
			version,
			NewestVersion,
		),
	}
}
