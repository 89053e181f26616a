package peer

import (
	"errors"

	"github.com/hashicorp/raft"
)

// errDiverged is the response to a leader that lacks a committed entry.
var errDiverged = errors.New("the leader's log contradicts a committed entry of the follower")

// checkHistory rejects a leader that would overwrite a committed entry, for the rest of its term.
// Raft rules that out as long as no voter loses acknowledged data, so the library does not check
// it. It happens when a voter is restored from a machine snapshot. The caller must hold t.turn.
func (t *RaftTransport) checkHistory(request *raft.AppendEntriesRequest) error {
	if request.Term < t.config.CurrentTerm() {
		return nil // Raft rejects it and returns the current term
	}
	if t.divergedTerm != 0 && request.Term == t.divergedTerm {
		return errDiverged
	}
	committed := t.config.Committed()
	for _, entry := range request.Entries {
		if entry.Index > committed {
			break
		}
		if term := t.config.EntryTerm(entry.Index); term != 0 && term != entry.Term {
			t.divergedTerm = request.Term
			t.config.Logger.Error("the leader lacks a committed entry, so another node's data directory "+
				"was restored from an older copy and locks may have been granted twice; this node's data "+
				"is intact: stop all nodes and run coordd recover on this one",
				"leader", string(request.ID), "index", entry.Index,
				"committed_term", term, "leader_term", entry.Term)
			return errDiverged
		}
	}
	return nil
}
