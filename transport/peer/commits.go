package peer

import (
	"sync"

	"github.com/hashicorp/raft"
)

// commits tracks which followers have an entry but do not know yet that it is committed.
type commits struct {
	mu        sync.Mutex
	term      uint64 // the last term in which this node was the leader
	awaited   uint64 // the newest entry of that term that followers should apply immediately
	followers map[raft.ServerID]*follower
}

// follower is a follower's progress in one term.
type follower struct {
	address    raft.ServerAddress
	matchIndex uint64 // its log matches the leader's up to this index
	sentCommit uint64 // the highest commit index sent to it
	notifying  bool   // a notification is in flight
}

// TellCommitted notifies each follower that an entry is committed, as soon as the follower has it.
// Raft would do so only with the next entry or after a timeout, which delays the grant for a client
// that waits at a follower. The entry must be committed and belong to the given term. The call
// never blocks, and does nothing unless this node was the leader in that term.
func (t *RaftTransport) TellCommitted(index, term uint64) {
	c := &t.commits
	c.mu.Lock()
	defer c.mu.Unlock()
	if term != c.term {
		return
	}
	c.awaited = max(c.awaited, index)
	for id, f := range c.followers {
		t.notify(id, f)
	}
}

// appended records that a follower accepted a request.
func (t *RaftTransport) appended(
	id raft.ServerID, address raft.ServerAddress, request *raft.AppendEntriesRequest,
) {
	c := &t.commits
	c.mu.Lock()
	defer c.mu.Unlock()
	if request.Term < c.term {
		return
	}
	if request.Term > c.term || c.followers == nil {
		c.term, c.awaited, c.followers = request.Term, 0, map[raft.ServerID]*follower{}
	}
	f := c.followers[id]
	if f == nil {
		f = &follower{}
		c.followers[id] = f
	}
	f.address, f.matchIndex = address, max(f.matchIndex, lastCompared(request))
	f.sentCommit = max(f.sentCommit, request.LeaderCommitIndex)
	t.notify(id, f)
}

// notify sends a commit notification if one is due. It is the empty AppendEntries request that Raft
// would send later: the follower checks its log against it and commits no further than the match. A
// lost notification is not resent. commits.mu must be held.
func (t *RaftTransport) notify(id raft.ServerID, f *follower) {
	c := &t.commits
	if f.notifying || f.sentCommit >= c.awaited || f.matchIndex < c.awaited {
		return
	}
	f.notifying, f.sentCommit = true, c.awaited
	address, notice := f.address, &raft.AppendEntriesRequest{
		Term: c.term, PrevLogEntry: c.awaited, PrevLogTerm: c.term, LeaderCommitIndex: c.awaited,
	}
	go func() {
		notice.RPCHeader = t.Header()
		_ = t.sendAppend(id, address, notice, &raft.AppendEntriesResponse{})
		c.mu.Lock()
		defer c.mu.Unlock()
		if f.notifying = false; c.followers[id] == f {
			t.notify(id, f)
		}
	}()
}
