package peer

import (
	"errors"
	"fmt"

	"github.com/hashicorp/raft"
)

// errSilent is what Raft is told instead of an answer.
var errSilent = errors.New("this leader's disk hangs, so it is silent and lets another lead")

// errDeposed is returned for a request that Raft built for a term that has ended.
var errDeposed = errors.New("this node is no longer the leader of the request's term")

// AppendEntries sends entries or a heartbeat. When a request other than a heartbeat fails, the call
// returns only once the follower responds again or Raft has stopped replicating to it.
func (t *RaftTransport) AppendEntries(
	id raft.ServerID, target raft.ServerAddress,
	request *raft.AppendEntriesRequest, response *raft.AppendEntriesResponse,
) error {
	heartbeat := request.PrevLogEntry == 0 && len(request.Entries) == 0
	err := t.sendAppend(id, target, request, response)
	switch {
	case heartbeat && err == nil:
		t.outages.end(id)
	case !heartbeat && err != nil:
		t.awaitFollower(id, request.Term)
	}
	return err
}

func (t *RaftTransport) sendAppend(
	id raft.ServerID, target raft.ServerAddress,
	request *raft.AppendEntriesRequest, response *raft.AppendEntriesResponse,
) error {
	if t.config.Silent != nil && t.config.Silent() {
		return errSilent
	}
	// Raft's replication goroutines outlive their term and read the log without a lock. A request
	// built while the next leader overwrites that log could join entries of two histories. The term
	// rises before the log changes, so a request that passes here was read from the leader's own log.
	if request.Term < t.config.CurrentTerm() {
		return errDeposed
	}
	// Raft sees what is left of the request, and sends the rest next.
	request.Entries = within(request.Entries, maxAppendBytes)
	limitCommit(request) // followers of older builds do not
	err := askRaft(t.streams, methodAppend, t.NetworkTransport.AppendEntries,
		id, target, request, response)
	if err == nil && response.Success {
		// Raft counts the leader too, whose own write may be under way.
		if err := t.config.Stored(lastCompared(request)); err != nil {
			return fmt.Errorf("this leader could not store what it has sent: %w", err)
		}
		t.config.Answered(NodeID(id), request.Term, request.LeaderCommitIndex)
		t.appended(id, target, request)
	}
	return errors.Join(err, t.judgeTerm(NodeID(id), response.Term))
}

// lastCompared is the index up to which a follower that accepts the request has the leader's log.
func lastCompared(request *raft.AppendEntriesRequest) uint64 {
	return request.PrevLogEntry + uint64(len(request.Entries))
}

// limitCommit lets a request commit only entries that it compares (Raft paper, Figure 2,
// AppendEntries rule 5). hashicorp/raft commits up to the end of the follower's log, which may hold
// uncommitted entries of an earlier leader.
func limitCommit(request *raft.AppendEntriesRequest) {
	request.LeaderCommitIndex = min(request.LeaderCommitIndex, lastCompared(request))
}

// within is the first entries that have so many bytes together, but at least one.
func within(entries []*raft.Log, most int) []*raft.Log {
	bytes := 0
	for i, entry := range entries {
		if bytes += len(entry.Data); bytes > most && i > 0 {
			return entries[:i]
		}
	}
	return entries
}
