package peer

import (
	"sync"

	"github.com/hashicorp/raft"
)

// commits knows which followers have an entry and have not heard that it is committed.
type commits struct {
	mu        sync.Mutex
	term      uint64 // the last in which this node has led
	awaited   uint64 // the newest entry of that term which followers are to run at once
	followers map[raft.ServerID]*follower
}

// follower is what the requests of one term have shown of another node.
type follower struct {
	address raft.ServerAddress
	has     uint64 // its log is the leader's up to here
	told    uint64 // the commit index that it was sent
	telling bool   // a notice is under way
}

// TellCommitted tells each follower that an entry is committed, as soon as the follower has it.
// Raft tells that only with the next entry or after a pause, and a client that waits at a follower
// would get its lock so much later. The entry must be committed, and of this term. The call never
// blocks, and does nothing unless this node has led that term.
func (t *RaftTransport) TellCommitted(index, term uint64) {
	c := &t.commits
	c.mu.Lock()
	defer c.mu.Unlock()
	if term != c.term {
		return
	}
	c.awaited = max(c.awaited, index)
	for id, f := range c.followers {
		t.tell(id, f)
	}
}

// appended notes a request that a follower has accepted.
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
	f.address, f.has = address, max(f.has, lastCompared(request))
	f.told = max(f.told, request.LeaderCommitIndex)
	t.tell(id, f)
}

// tell sends a notice if one is due. It is the request without entries that Raft would send later:
// the follower compares its log with it, and commits no further than it has compared. A notice that
// is lost is not repeated. commits.mu is held.
func (t *RaftTransport) tell(id raft.ServerID, f *follower) {
	c := &t.commits
	if f.telling || f.told >= c.awaited || f.has < c.awaited {
		return
	}
	f.telling, f.told = true, c.awaited
	address, notice := f.address, &raft.AppendEntriesRequest{
		Term: c.term, PrevLogEntry: c.awaited, PrevLogTerm: c.term, LeaderCommitIndex: c.awaited,
	}
	go func() {
		notice.RPCHeader = t.Header()
		_ = t.sendAppend(id, address, notice, &raft.AppendEntriesResponse{})
		c.mu.Lock()
		defer c.mu.Unlock()
		if f.telling = false; c.followers[id] == f {
			t.tell(id, f)
		}
	}()
}
