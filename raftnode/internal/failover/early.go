package failover

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/coordd/coordd/internal/syncutil"
	"github.com/coordd/coordd/raftnode/internal/peers"
	"github.com/coordd/coordd/transport/peer"
	"github.com/hashicorp/raft"
)

// A follower has lost its leader if their connection has ended and the leader's host refuses dials,
// or if the leader has been silent for an election timeout. It then campaigns without waiting for
// Raft's timer, if a majority of the voters has lost the leader too. Both signs are only hints, so
// one voter that still hears the leader is a veto.
const (
	refusedDials = 2
	rankStagger  = 25 * time.Millisecond
	pollInterval = 20 * time.Millisecond
	firstRedial  = 10 * time.Millisecond // after a dial that was not refused; it doubles
)

// RunEarlyElections watches for the death and the silence of the leader until ctx ends.
func (f *Failover) RunEarlyElections(ctx context.Context) {
	var watching sync.WaitGroup
	defer watching.Wait()
	watching.Go(func() { f.watchSilence(ctx) })
	var elections backoff
	for {
		select {
		case <-f.suspicion.wake:
			f.suspect(ctx, &elections)
		case rival := <-f.suspicion.behind:
			f.replaceCandidate(ctx, rival)
		case <-ctx.Done():
			return
		}
	}
}

// suspect campaigns if the connection that has ended shows that the leader is dead.
func (f *Failover) suspect(ctx context.Context, elections *backoff) {
	address, id := f.raft.LeaderWithID()
	leader := peer.Target{NodeID: peer.NodeID(id), Address: string(address)}
	lost := peer.LostLeaderQuestion{Term: f.raft.CurrentTerm(), Leader: leader.NodeID}
	if id == "" || !f.follows(lost.Term) || !f.suspicion.justEnded(lost.Leader) ||
		!f.portCloses(ctx, lost.Term, leader) {
		return
	}
	f.suspicion.setLost(lost)
	if f.sawSilence.Swap(false) {
		// The backoff is for a fault that repeats itself, and another fault has chosen this leader.
		*elections = backoff{}
	}
	if f.replaceLeader(ctx, lost, elections, func() bool { return f.follows(lost.Term) }) {
		f.config.Logger.Info("the leader's process has died; starting an election immediately",
			"leader", string(lost.Leader), "term", lost.Term)
	}
}

// replaceLeader campaigns when it is this node's turn, if a majority has lost the leader. It
// reports whether it has done so.
func (f *Failover) replaceLeader(
	ctx context.Context, lost peer.LostLeaderQuestion, elections *backoff, needed func() bool,
) bool {
	rank, voter := f.rank(lost.Leader)
	if !voter || !elections.due() {
		return false
	}
	syncutil.Sleep(ctx, time.Duration(rank)*rankStagger)
	voters, _ := f.config.Voters()
	if !f.campaign(ctx, lost, voters/2+1, needed) {
		return false
	}
	elections.record()
	return true
}

// candidacy is an early election of a node that has a shorter log than this one.
type candidacy struct {
	term  uint64
	node  peer.NodeID
	asked time.Time // for this node's vote
}

// replaceCandidate campaigns after a candidate that lacks the dead leader's last entries, and so
// has not won. Each candidate in such a sequence has a longer log than the one before, so it ends.
func (f *Failover) replaceCandidate(ctx context.Context, rival candidacy) {
	rank, voter := f.rank(rival.node)
	if !voter {
		return
	}
	for f.raft.CurrentTerm() < rival.term && time.Since(rival.asked) < f.config.EarlyWindow &&
		ctx.Err() == nil {
		syncutil.Sleep(ctx, time.Millisecond) // Raft still writes the term to its disk
	}
	// Other voters may elect it meanwhile.
	syncutil.Sleep(ctx, time.Duration(1+rank)*max(rankStagger, f.config.ElectionTimeout/12))
	// Raft records a contact when it hears a leader, and when it grants a vote.
	needed := func() bool { return f.follows(rival.term) && f.raft.LastContact().Before(rival.asked) }
	if f.campaign(ctx, peer.LostLeaderQuestion{Term: rival.term, Leader: rival.node}, 1, needed) {
		f.config.Logger.Info(
			"a candidate is missing log entries; starting an election on this node instead",
			"candidate", string(rival.node), "term", rival.term)
	}
}

// campaign polls the voters while an election is needed, and starts one as soon as quorum of them
// agree. It reports whether it has done so.
func (f *Failover) campaign(
	ctx context.Context, lost peer.LostLeaderQuestion, quorum int, needed func() bool,
) bool {
	deadline := time.Now().Add(f.config.EarlyWindow)
	for time.Now().Before(deadline) && ctx.Err() == nil && needed() {
		// A candidate would refuse the queued appends, and lose to a voter that has stored them.
		if f.transport.HasBacklog() {
			syncutil.Sleep(ctx, time.Millisecond)
			continue
		}
		if f.suspicion.claim(lost.Term, func() bool { return f.poll(ctx, lost, quorum) && needed() }) {
			f.config.Metrics.EarlyElections.Add(1)
			return f.transport.StandNow(ctx) == nil // it fails only when the node stops
		}
		syncutil.Sleep(ctx, pollInterval)
	}
	return false
}

// poll reports whether quorum voters, including this node, have lost the leader and none objects.
func (f *Failover) poll(ctx context.Context, lost peer.LostLeaderQuestion, quorum int) bool {
	_, others := f.config.Voters()
	others = slices.DeleteFunc(others, func(t peer.Target) bool { return t.NodeID == lost.Leader })
	ask := func(ctx context.Context, to peer.Target) (peer.LostLeaderVerdict, error) {
		return f.port.LostLeader(ctx, to, lost)
	}
	agreed := 1
	for reply := range peers.Ask(ctx, f.config.DialTimeout, others, ask) {
		switch reply.Value {
		case peer.LostLeaderVeto:
			return false
		case peer.LostLeaderYes:
			agreed++
		}
	}
	return agreed >= quorum
}

func (f *Failover) follows(term uint64) bool {
	return f.raft.State() == raft.Follower && f.term() == term
}

// term returns Raft's term, or the higher one that Raft is storing. On a slow disk, an election has
// begun long before Raft reports its term, and a second candidate would split the vote.
func (f *Failover) term() uint64 { return max(f.raft.CurrentTerm(), f.votes.entering.Load()) }

// portCloses reports whether the leader refuses dials, now or soon. The system closes the files of
// a dead process one by one; with many clients its port is open long after its connections ended.
func (f *Failover) portCloses(ctx context.Context, term uint64, leader peer.Target) bool {
	begun := time.Now()
	for wait := firstRedial; !f.RefusesDials(ctx, leader); wait *= 2 {
		syncutil.Sleep(ctx, wait)
		heard := f.raft.LastContact().Sub(begun) > f.config.DialTimeout // not a request in flight
		if heard || time.Since(begun) > f.config.EarlyWindow || !f.follows(term) || ctx.Err() != nil {
			return false
		}
	}
	return true
}

// RefusesDials reports whether a node's host refuses connections, as it does for a dead process.
func (f *Failover) RefusesDials(ctx context.Context, target peer.Target) bool {
	for range refusedDials {
		dial, cancel := context.WithTimeout(ctx, f.config.DialTimeout)
		err := f.port.CheckDial(dial, target)
		cancel()
		if !peer.IsRefused(err) {
			return false
		}
	}
	return true
}

// rank returns how many voters campaign before this node to replace the voter except.
func (f *Failover) rank(except peer.NodeID) (rank int, voter bool) {
	count, others := f.config.Voters()
	known := func(id peer.NodeID) Candidate {
		return Candidate{Target: peer.Target{NodeID: id}, Ready: f.config.Ready(id)}
	}
	for _, other := range others {
		if other.NodeID != except && precedes(known(other.NodeID), known(f.self), except) {
			rank++
		}
	}
	return rank, count > len(others)
}
