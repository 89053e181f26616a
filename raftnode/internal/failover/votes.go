package failover

import (
	"sync"
	"time"

	"github.com/coordd/coordd/transport/peer"
	"github.com/hashicorp/raft"
)

// maxDoublings limits the backoff of elections. A vote takes four sequential syncs, and a cluster
// cannot keep a leader if one sync takes longer than the election timeout.
const maxDoublings = 2

// votes is the state of the elections since a leader was last known.
type votes struct {
	mu        sync.Mutex
	request   raft.RequestVoteRequest // the last one that Raft has received
	campaigns int                     // of this node
}

// VoteRequested is called by Raft before it decides about a vote. It never blocks.
func (f *Failover) VoteRequested(request raft.RequestVoteRequest) {
	f.votes.mu.Lock()
	f.votes.request = request
	f.votes.mu.Unlock()
	if !request.LeadershipTransfer || request.LastLogIndex >= f.raft.LastIndex() ||
		f.yielded.Load() == request.Term-1 {
		return
	}
	select {
	case f.suspicion.behind <- candidacy{request.Term, peer.NodeID(request.ID), time.Now()}:
	default:
	}
}

// EnteringTerm is called on Raft's main goroutine before it stores a higher term. It returns the
// candidate for which this node is about to vote, or nil; see store.Stores.ExpectVotes.
//
// Each campaign of this node doubles the timeout of the next one. Failed pre-votes do not count:
// they write nothing, so a longer timeout would only delay the recovery from a partition.
func (f *Failover) EnteringTerm(term uint64) (candidate []byte) {
	v := &f.votes
	v.mu.Lock()
	defer v.mu.Unlock()
	// Raft becomes a follower before it adopts the term of another node.
	if f.raft.State() == raft.Candidate {
		v.campaigns++
		f.config.SetElectionTimeout(f.config.ElectionTimeout << min(v.campaigns, maxDoublings))
		return f.transport.Header().Addr
	}
	if last := f.raft.LastIndex(); deservesVote(&v.request, term, last, f.config.EntryTerm(last)) {
		return v.request.Addr
	}
	return nil
}

// deservesVote is the election restriction of the Raft paper, section 5.4.1. lastTerm is 0 if the
// term of this node's last entry is not known.
func deservesVote(request *raft.RequestVoteRequest, term, lastIndex, lastTerm uint64) bool {
	return request.Term == term && lastTerm != 0 && (request.LastLogTerm > lastTerm ||
		request.LastLogTerm == lastTerm && request.LastLogIndex >= lastIndex)
}

// LeaderElected resets the backoff of elections. It is called when Raft learns of a leader.
func (f *Failover) LeaderElected() {
	f.votes.mu.Lock()
	defer f.votes.mu.Unlock()
	if f.votes.campaigns > 0 {
		f.votes.campaigns = 0
		f.config.SetElectionTimeout(f.config.ElectionTimeout)
	}
}
