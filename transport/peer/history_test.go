package peer_test

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"

	"github.com/coordd/coordd/transport/peer"
)

// laterTerm is the term of the leader in sendAppend and sendSnapshot.
const laterTerm = 9

// sender sends one request, and reports whether the follower acknowledged it.
type sender func(*follower) bool

func sendAppend(previous, previousTerm uint64, entries []*raft.Log) sender {
	return func(f *follower) bool {
		return f.appendUnchanged(raft.AppendEntriesRequest{
			Term: laterTerm, PrevLogEntry: previous, PrevLogTerm: previousTerm, Entries: entries,
		})
	}
}

func sendSnapshot(last, lastTerm uint64) sender {
	return func(f *follower) bool {
		id, address := f.address()
		members := raft.Configuration{Servers: []raft.Server{{ID: id, Address: address}}}
		state := strings.NewReader(strings.Join(dataOf(1, last), "\n"))
		request := &raft.InstallSnapshotRequest{
			RPCHeader: f.header(), SnapshotVersion: 1, Term: laterTerm, Size: state.Size(),
			LastLogIndex: last, LastLogTerm: lastTerm,
			Configuration: raft.EncodeConfiguration(members), ConfigurationIndex: 1,
		}
		var response raft.InstallSnapshotResponse
		err := f.transport.InstallSnapshot(id, address, request, &response, state)
		return err == nil && response.Success
	}
}

// The follower has a snapshot up to entry 10 of term 3. Entries 11 to 14 have term 4, and those up
// to 12 are committed.
func TestS34_FollowerRefusesOnlyProvenContradictions(t *testing.T) {
	for name, test := range map[string]struct {
		send       sender
		last, term uint64 // the leader's answer about entry 12
		refused    bool
	}{
		"covered entries":               {sendAppend(4, 2, logOf(3, 5, 6)), 12, 4, false},
		"covered entries, no answer":    {sendAppend(4, 2, logOf(3, 5, 6)), 0, 0, false},
		"covered entries, older build":  {sendAppend(4, 2, logOf(3, 5, 6)), 12, 0, false},
		"covered entries, short log":    {sendAppend(4, 2, logOf(3, 5, 6)), 11, 0, true},
		"covered entries, other log":    {sendAppend(4, 2, logOf(3, 5, 6)), 20, 3, true},
		"covered entries, later term":   {sendAppend(4, 2, logOf(4, 5, 6)), 0, 0, true},
		"no entries, later term":        {sendAppend(6, 4, nil), 0, 0, true},
		"snapshot's entry, other term":  {sendAppend(9, 2, logOf(2, 10, 10)), 0, 0, true},
		"repeated entries":              {sendAppend(10, 3, logOf(4, 11, 15)), 0, 0, false},
		"committed, other term":         {sendAppend(11, 4, logOf(5, 12, 12)), 0, 0, true},
		"uncommitted, other term":       {sendAppend(12, 4, strayOf(5, 13, 13)), 0, 0, false},
		"committed, other content":      {sendAppend(11, 4, strayOf(4, 12, 12)), 0, 0, true},
		"uncommitted, other content":    {sendAppend(12, 4, strayOf(4, 13, 13)), 0, 0, true},
		"old snapshot":                  {sendSnapshot(6, 3), 12, 4, false},
		"old snapshot, short log":       {sendSnapshot(6, 3), 8, 0, true},
		"old snapshot, later term":      {sendSnapshot(6, 4), 0, 0, true},
		"snapshot over committed entry": {sendSnapshot(12, 5), 0, 0, true},
		"snapshot over uncommitted end": {sendSnapshot(13, 5), 13, 4, false},
		"new snapshot":                  {sendSnapshot(20, 4), 20, 4, false},
		"new snapshot, no answer":       {sendSnapshot(20, 5), 0, 0, false},
		"new snapshot, earlier term":    {sendSnapshot(20, 3), 0, 0, true},
		"new snapshot, other log":       {sendSnapshot(20, 5), 20, 5, true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := startConfiguredFollower(t, func(f *follower, config *peer.RaftConfig) {
					config.AskLog = func(peer.Target, uint64) (uint64, uint64, bool) {
						return test.last, test.term, false
					}
					config.Entry = f.readEntry
				})
				f.install(4, 10, 3)
				f.append(4, 10, 3, 12, logOf(4, 11, 14)...)
				if accepted := test.send(f); accepted == test.refused {
					t.Errorf("the request was accepted: %t", accepted)
				}
				if accepted := sendAppend(0, 0, nil)(f); accepted == test.refused {
					t.Errorf("the next heartbeat was accepted: %t", accepted)
				}
				if term := f.raft.CurrentTerm(); term != laterTerm {
					t.Errorf("Raft is in term %d, want %d", term, laterTerm)
				}
				if test.refused {
					f.wants(12, slices.Repeat([]uint64{4}, 4)...)
				}
			})
		})
	}
}

func (f *follower) readEntry(index uint64) *raft.Log {
	entry := new(raft.Log)
	if f.stores.Log.GetLog(index, entry) != nil {
		return nil
	}
	return entry
}

func TestOrdinaryReplicationAsksLeaderNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := startConfiguredFollower(t, func(_ *follower, config *peer.RaftConfig) {
			config.AskLog = func(_ peer.Target, index uint64) (uint64, uint64, bool) {
				t.Errorf("the follower asked about entry %d", index)
				return 0, 0, false
			}
		})
		f.install(2, 5, 2)
		f.append(2, 5, 2, 6, logOf(2, 6, 6)...)
		f.append(2, 6, 2, 6)
		f.append(3, 0, 0, 0)
		f.append(3, 6, 2, 7, logOf(3, 7, 7)...)
		f.wants(7, 2, 3)
	})
}

func TestS34_SuccessorOfRefusedLeaderMustShowCommittedEntry(t *testing.T) {
	for name, test := range map[string]struct {
		term                   uint64 // of the successor's entry 3
		otherContent, accepted bool
	}{
		"same entry":    {term: 1, accepted: true},
		"compacted":     {term: 0},
		"other term":    {term: 2},
		"other content": {term: 1, otherContent: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			f := startConfiguredFollower(t, func(_ *follower, config *peer.RaftConfig) {
				config.AskLog = func(peer.Target, uint64) (uint64, uint64, bool) {
					return 20, test.term, test.otherContent
				}
			})
			f.append(1, 0, 0, 3, logOf(1, 1, 3)...)
			f.appendUnchanged(raft.AppendEntriesRequest{Term: 2, Entries: strayOf(2, 1, 3)})
			for i, send := range []sender{sendAppend(0, 0, nil), sendAppend(3, 1, nil), sendSnapshot(9, 2)} {
				if accepted := send(f); accepted != test.accepted {
					t.Errorf("%s: request %d was accepted: %t", name, i, accepted)
				}
			}
		})
	}
}
