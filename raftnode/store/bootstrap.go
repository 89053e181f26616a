package store

import (
	"errors"
	"fmt"
	"io"

	"github.com/hashicorp/raft"
)

// firstTerm is the term of a cluster's initial log entry or snapshot.
const firstTerm = 1

// Bootstrap writes the first configuration of a new cluster, unless a log or snapshot already
// exists. Unlike raft.BootstrapCluster, it can be repeated after a crash between writing the term
// and writing the entry.
func (s *Stores) Bootstrap(configuration raft.Configuration) error {
	if done, err := s.beginTerm(); done || err != nil {
		return err
	}
	first := &raft.Log{
		Index: 1,
		Term:  firstTerm,
		Type:  raft.LogConfiguration,
		Data:  raft.EncodeConfiguration(configuration),
	}
	if err := s.Log.StoreLog(first); err != nil {
		return fmt.Errorf("cannot write the first configuration: %w", err)
	}
	return nil
}

// BootstrapAt is like Bootstrap, but writes state as a snapshot at the given index, so that the log
// continues after it.
func (s *Stores) BootstrapAt(
	configuration raft.Configuration, index uint64, state io.WriterTo,
) error {
	if done, err := s.beginTerm(); done || err != nil {
		return err
	}
	_, addresses := raft.NewInmemTransport("") // encodes addresses like any other transport
	sink, err := s.Snapshots.Create(
		raft.SnapshotVersionMax, index, firstTerm, configuration, index, addresses,
	)
	if err != nil {
		return fmt.Errorf("cannot begin the first snapshot: %w", err)
	}
	if _, err := state.WriteTo(sink); err != nil {
		return fmt.Errorf("cannot write the first snapshot: %w", errors.Join(err, sink.Cancel()))
	}
	if err := sink.Close(); err != nil {
		return fmt.Errorf("cannot finish the first snapshot: %w", err)
	}
	return nil
}

// beginTerm writes the first term. done is true if a log or snapshot already exists.
func (s *Stores) beginTerm() (done bool, err error) {
	last, err := s.Log.LastIndex()
	if err != nil || last > 0 {
		return true, err
	}
	snapshots, err := s.Snapshots.List()
	if err != nil || len(snapshots) > 0 {
		return true, err
	}
	term, err := s.CurrentTerm()
	if err != nil || term > 0 {
		return false, err
	}
	if err := s.Stable.SetUint64([]byte(currentTermKey), firstTerm); err != nil {
		return false, fmt.Errorf("cannot write the first term: %w", err)
	}
	return false, nil
}
