package peer_test

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

func TestFollowerIsNotifiedOfCommitOnceItHasEntry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		// notice is a request's term, the index and term that it compares, and its commit index.
		type notice [4]uint64
		notices := make(chan notice, 10)
		from, _, a, b := pairOfTransports(t, func(rpc raft.RPC) {
			r := rpc.Command.(*raft.AppendEntriesRequest)
			if len(r.Entries) == 0 {
				notices <- notice{r.Term, r.PrevLogEntry, r.PrevLogTerm, r.LeaderCommitIndex}
			}
			rpc.Respond(&raft.AppendEntriesResponse{Term: r.Term, Success: true}, nil)
		})
		send := func(index, term, commit uint64) {
			err := from.AppendEntries(raft.ServerID(b.identity.NodeID),
				raft.ServerAddress(b.identity.Address), &raft.AppendEntriesRequest{
					RPCHeader: header(from, a), Term: term, PrevLogEntry: index - 1,
					Entries: []*raft.Log{{Index: index, Term: term}}, LeaderCommitIndex: commit,
				}, &raft.AppendEntriesResponse{})
			if err != nil {
				t.Fatal(err)
			}
		}
		for _, step := range []struct {
			what string
			do   func()
			want []notice
		}{
			{"the node was never the leader", func() { from.TellCommitted(4, 7) }, nil},
			{"the follower lacks the entry", func() { send(5, 7, 4); from.TellCommitted(6, 7) }, nil},
			{"the follower receives it", func() { send(6, 7, 5) }, []notice{{7, 6, 7, 6}}},
			{"it has later entries", func() { send(7, 7, 6); send(8, 7, 6); from.TellCommitted(7, 7) },
				[]notice{{7, 7, 7, 7}}},
			{"Raft sent the commit index", func() { send(9, 7, 8); from.TellCommitted(8, 7) }, nil},
			{"an entry of another leader", func() { from.TellCommitted(9, 8) }, nil},
			{"it had that index in an older term", func() { send(8, 9, 7); from.TellCommitted(9, 9) }, nil},
		} {
			step.do()
			time.Sleep(100 * time.Millisecond)
			var got []notice
			for len(notices) > 0 {
				got = append(got, <-notices)
			}
			if !slices.Equal(got, step.want) {
				t.Errorf("%s: notices %v, want %v", step.what, got, step.want)
			}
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
