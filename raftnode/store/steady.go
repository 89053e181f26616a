package store

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/hashicorp/raft"
)

// steadyBytes is how much of a snapshot may be on its way to the disk.
const steadyBytes = 4 << 20

// steadySnapshots is a store of files that writes snapshots to the disk as they come. Left to its
// end, a snapshot would go there at once, and the entries of the log would wait for that.
type steadySnapshots struct {
	raft.SnapshotStore
	dir string
}

// Create begins a snapshot.
func (s *steadySnapshots) Create(
	version raft.SnapshotVersion,
	index, term uint64,
	configuration raft.Configuration,
	configurationIndex uint64,
	transport raft.Transport,
) (raft.SnapshotSink, error) {
	sink, err := s.SnapshotStore.Create(version, index, term, configuration, configurationIndex,
		transport)
	if err != nil {
		return nil, err
	}
	// The library gives the directory this name until the snapshot is complete.
	path := filepath.Join(s.dir, snapshotDir, sink.ID()+".tmp", "state.bin")
	// The library syncs both files of a snapshot, but not the directory that names them.
	var state *os.File
	if err = syncDirectory(filepath.Dir(path)); err == nil {
		state, err = os.OpenFile(path, os.O_WRONLY, 0)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("cannot write a snapshot: %w", err), sink.Cancel())
	}
	return &steadySink{SnapshotSink: sink, state: state}, nil
}

type steadySink struct {
	raft.SnapshotSink
	state    *os.File
	unsynced int
}

// Write takes the next part, and leaves the disk to others for as long as it needed itself.
func (s *steadySink) Write(part []byte) (int, error) {
	n, err := s.SnapshotSink.Write(part)
	if s.unsynced += n; err != nil || s.unsynced < steadyBytes {
		return n, err
	}
	s.unsynced = 0
	begun := time.Now()
	if err := s.state.Sync(); err != nil {
		return n, fmt.Errorf("cannot write a snapshot: %w", err)
	}
	time.Sleep(time.Since(begun))
	return n, nil
}

// Close makes the snapshot durable. Like that of the library it may be called again.
func (s *steadySink) Close() error { return errors.Join(s.closeState(), s.SnapshotSink.Close()) }

// Cancel removes what was written.
func (s *steadySink) Cancel() error { return errors.Join(s.closeState(), s.SnapshotSink.Cancel()) }

func (s *steadySink) closeState() error {
	if err := s.state.Close(); !errors.Is(err, os.ErrClosed) {
		return err
	}
	return nil
}
