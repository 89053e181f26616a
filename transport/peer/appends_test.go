package peer_test

import (
	"errors"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"
)

// appendUnchanged sends a request as older builds do, without the sender's checks.
func (f *follower) appendUnchanged(request raft.AppendEntriesRequest) (accepted bool) {
	request.RPCHeader = f.header()
	id, address := f.address()
	target := raft.ServerAddress(f.transport.EncodePeer(id, address))
	var response raft.AppendEntriesResponse
	err := f.transport.NetworkTransport.AppendEntries(id, target, &request, &response)
	return err == nil && response.Success
}

func TestFollowerCommitsOnlyComparedEntries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := startFollower(t, append(logOf(1, 1, 2), strayOf(1, 3, 4)...)...)
		request := raft.AppendEntriesRequest{
			Term: 2, PrevLogEntry: 2, PrevLogTerm: 1, LeaderCommitIndex: 4,
		}
		if !f.appendUnchanged(request) {
			t.Fatal("the request was refused")
		}
		f.wants(2, 1, 1, 1, 1)
		f.append(2, 2, 1, 4, logOf(2, 3, 4)...)
		f.wants(4, 1, 1, 2, 2)
	})
}

// Followers that run older builds trust the request's commit index.
func TestLeaderSendsNoCommitIndexBeyondTheRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		from, _, a, b := pairOfTransports(t, answerAll)
		id, address := serverOf(b)
		request := &raft.AppendEntriesRequest{
			RPCHeader: header(from, a), Term: 5, PrevLogEntry: 2, PrevLogTerm: 1,
			Entries: logOf(5, 3, 3), LeaderCommitIndex: 9,
		}
		if err := from.AppendEntries(id, address, request, &raft.AppendEntriesResponse{}); err != nil {
			t.Fatal(err)
		}
		if request.LeaderCommitIndex != 3 {
			t.Errorf("a request that ends with entry 3 committed up to %d", request.LeaderCommitIndex)
		}
	})
}

func TestDeposedLeaderSendsNoEntries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		from, _, a, b := pairOfTransports(t, func(rpc raft.RPC) {
			t.Error("a node in term 5 sent entries as the leader of term 4")
			answerAll(rpc)
		})
		id, address := serverOf(b)
		request := &raft.AppendEntriesRequest{
			RPCHeader: header(from, a), Term: 4, PrevLogEntry: 2, PrevLogTerm: 4, Entries: logOf(5, 3, 3),
		}
		if from.AppendEntries(id, address, request, &raft.AppendEntriesResponse{}) == nil {
			t.Error("the request succeeded")
		}
	})
}

func TestFollowerNeverOverwritesCommittedEntries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := startFollower(t)
		f.append(1, 0, 0, 3, logOf(1, 1, 4)...)
		overwrite := raft.AppendEntriesRequest{
			Term: 2, PrevLogEntry: 2, PrevLogTerm: 1, Entries: strayOf(2, 3, 5),
		}
		if f.appendUnchanged(overwrite) {
			t.Error("a request that overwrites committed entry 3 was accepted")
		}
		if f.appendUnchanged(raft.AppendEntriesRequest{Term: 2}) {
			t.Error("a heartbeat of the same leader was accepted")
		}
		f.wants(3, 1, 1, 1, 1)
		if !f.append(3, 2, 1, 4, append(logOf(1, 3, 3), logOf(3, 4, 4)...)...) {
			t.Error("a leader that overwrites only uncommitted entry 4 was refused")
		}
		f.wants(4, 1, 1, 1, 3)
	})
}

// The leader lost the acknowledgement of entries, compacted its log, and sends a snapshot instead.
func TestSnapshotOfUncommittedLogPrefixKeepsLaterMembers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := startFollower(t)
		id, address := f.address()
		servers := []raft.Server{{ID: id, Address: address}, {ID: "new", Address: "new:1"}}
		change := &raft.Log{
			Index: 6, Term: 2, Type: raft.LogConfiguration,
			Data: raft.EncodeConfiguration(raft.Configuration{Servers: servers}),
		}
		f.append(2, 0, 0, 0, append(logOf(2, 1, 5), change)...)
		f.install(2, 5, 2)
		f.append(2, 5, 2, 5, change)
		if got := f.raft.GetConfiguration().Configuration().Servers; len(got) != 2 {
			t.Errorf("the members are %v, although the follower has acknowledged %v", got, servers)
		}
		f.wants(5, 2, 2, 2, 2, 2, 2)
	})
}

func TestVoteRequestSurvivesDeadIdleConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		from, _, a, b := pairOfTransports(t, answerAll)
		id, address := serverOf(b)
		for _, when := range []string{"at first", "after the voter's restart"} {
			var vote raft.RequestVoteResponse
			request := &raft.RequestVoteRequest{RPCHeader: header(from, a), Term: 5}
			if err := from.RequestVote(id, address, request, &vote); err != nil || !vote.Granted {
				t.Errorf("%s: granted %t, error %v", when, vote.Granted, err)
			}
			b.port.DropConnections()
		}
	})
}

func TestEntryIsNotAcknowledgedUntilDurableOnBothSides(t *testing.T) {
	upToFive := func(index uint64) error {
		if index > 5 {
			return errors.New("the disk is full")
		}
		return nil
	}
	agree := func(rpc raft.RPC) { rpc.Respond(&raft.AppendEntriesResponse{Success: true}, nil) }
	for side, disks := range [][2]func(uint64) error{{upToFive, nil}, {nil, upToFive}} {
		synctest.Test(t, func(t *testing.T) {
			from, _, a, b := pairWithDisks(t, agree, disks[0], disks[1])
			for _, span := range [][2]uint64{{5, 5}, {6, 6}, {3, 5}, {3, 6}} {
				first, last := span[0], span[1]
				err := from.AppendEntries(raft.ServerID(b.identity.NodeID),
					raft.ServerAddress(b.identity.Address), &raft.AppendEntriesRequest{
						RPCHeader: header(from, a), Term: 5, PrevLogEntry: first - 1,
						Entries: logOf(5, first, last),
					}, &raft.AppendEntriesResponse{})
				if (err == nil) != (last == 5) {
					t.Errorf("side %d, entries %d to %d: got error %v", side, first, last, err)
				}
			}
		})
	}
}
