package failover

import (
	"slices"
	"testing"
	"time"

	"github.com/coordd/coordd/transport/peer"
	"github.com/hashicorp/raft"
)

func TestExactlyOneOfTwoPollsSucceeds(t *testing.T) {
	lost := peer.LostLeaderQuestion{Term: 4, Leader: "dead"}
	agrees := func(s *suspicion, fromLowerID bool) bool {
		s.setLost(lost)
		own := view{term: lost.Term, leader: lost.Leader}
		return s.verdict(lost, fromLowerID, own) == peer.LostLeaderYes
	}
	for _, lowerFirst := range []bool{false, true} {
		// The second poll runs before the request of the first, after it, or after the whole poll.
		for when := range 3 {
			first, second := newSuspicion(time.Second), newSuspicion(time.Second)
			secondWon := false
			step := func(now int) {
				if now == when {
					secondWon = second.claim(lost.Term, func() bool { return agrees(first, !lowerFirst) })
				}
			}
			firstWon := first.claim(lost.Term, func() bool {
				step(0)
				defer step(1)
				return agrees(second, lowerFirst)
			})
			step(2)
			if firstWon == secondWon {
				t.Errorf("lower ID first: %t, step %d: both polls return %t", lowerFirst, when, firstWon)
			}
		}
	}
}

func TestVoteIsExpectedOnlyForUpToDateLog(t *testing.T) {
	request := &raft.RequestVoteRequest{Term: 7, LastLogIndex: 10, LastLogTerm: 5}
	for _, c := range []struct {
		term, lastIndex, lastTerm uint64
		want                      bool
	}{
		{7, 10, 5, true}, {7, 9, 5, true}, {7, 99, 4, true},
		{7, 11, 5, false}, {7, 9, 6, false}, {7, 9, 0, false}, {8, 10, 5, false},
	} {
		if got := deservesVote(request, c.term, c.lastIndex, c.lastTerm); got != c.want {
			t.Errorf("%+v: got %t", c, got)
		}
	}
}

func TestReadyVotersCampaignFirstBeginningAfterTheLostLeader(t *testing.T) {
	for _, c := range []struct{ lost, unready, want peer.NodeID }{
		{"a", "", "bcde"}, {"c", "", "deab"}, {"e", "", "abcd"}, {"c", "d", "eabd"}, {"e", "a", "bcda"},
	} {
		var voters []Candidate
		for _, id := range []peer.NodeID{"e", "b", "d", "a", "c"} {
			if id != c.lost {
				voters = append(voters, Candidate{Target: peer.Target{NodeID: id}, Ready: id != c.unready})
			}
		}
		for rank, id := range c.want {
			at := slices.IndexFunc(voters, func(v Candidate) bool { return v.NodeID == peer.NodeID(id) })
			later := func(other Candidate) bool { return !precedes(other, voters[at], c.lost) }
			if before := slices.DeleteFunc(slices.Clone(voters), later); len(before) != rank {
				t.Errorf("%+v: %v campaign before %c", c, before, id)
			}
		}
	}
}
