package peer

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"

	"github.com/hashicorp/raft"
)

// Raft guarantees that a leader has every committed entry, as long as no voter loses acknowledged
// data, so the library does not check it. Voters that were restored from disk snapshots break that
// assumption. The checks in this file refuse leaders only after proof that a history differs.

// errDiverged is the response to a leader that lacks a committed entry.
var errDiverged = errors.New("the leader's log contradicts a committed entry of the follower")

// leaderReport is a leader's answer about an entry that this node knows to be committed.
type leaderReport struct {
	index uint64 // of that entry
	term  uint64 // of the leader's entry at index, or 0 if it is unknown
	last  uint64 // the leader's last index, or 0 if it is unknown

	otherContent bool // both nodes have an entry at index, and their data differs
}

// askLeader asks the sender about this node's newest committed entry, unless the request is an
// ordinary one. The caller must not hold t.turn, or heartbeats would wait.
func (t *RaftTransport) askLeader(rpc raft.RPC) leaderReport {
	report := leaderReport{index: t.config.Committed()}
	if t.config.AskLog == nil || !t.needsReport(rpc, report.index) {
		return report
	}
	if report.index == 0 || t.judge(rpc) != nil {
		return report
	}
	if leader, err := parseTarget(string(headerOf(rpc).Addr)); err == nil {
		report.last, report.term, report.otherContent = t.config.AskLog(leader, report.index)
	}
	return report
}

// needsReport is true of requests that cannot show whether their sender has the committed entry:
// snapshots, and appends that end before it. It is also true of the first append after a start,
// because other nodes may have been restored meanwhile, and of leaders that follow a refused one.
func (t *RaftTransport) needsReport(rpc raft.RPC, committed uint64) bool {
	term, election := termOf(rpc.Command)
	if election || term < t.config.CurrentTerm() {
		return false
	}
	if diverged := t.divergedTerm.Load(); diverged != 0 {
		return term != diverged
	}
	request, isAppend := rpc.Command.(*raft.AppendEntriesRequest)
	if isAppend && isHeartbeat(request) {
		return false
	}
	first := !t.replicated.Swap(true)
	return first || !isAppend || lastCompared(request) < committed
}

// headerOf returns the header of a request that judge has accepted.
func headerOf(rpc raft.RPC) raft.RPCHeader {
	return rpc.Command.(raft.WithRPCHeader).GetRPCHeader()
}

// checkHistory rejects a leader whose log contradicts this node's, for the rest of its term. Later
// leaders probably share that log, so they must show that they have the committed entry. The caller
// must hold t.turn.
func (t *RaftTransport) checkHistory(rpc raft.RPC, report leaderReport) error {
	term, election := termOf(rpc.Command)
	if election || term < t.config.CurrentTerm() {
		return nil // Raft rejects a past term, and returns the current one
	}
	diverged := t.divergedTerm.Load()
	if diverged != 0 && term == diverged {
		return errDiverged
	}
	committed := t.config.Committed()
	var conflict error
	switch request := rpc.Command.(type) {
	case *raft.AppendEntriesRequest:
		conflict = t.compareAppend(request, committed)
	case *raft.InstallSnapshotRequest:
		conflict = t.compareSnapshot(request, committed)
	}
	if conflict = cmp.Or(conflict, t.compareReport(report)); conflict != nil {
		t.divergedTerm.Store(term)
		t.config.Logger.Error("the leader lacks a committed entry, so a data directory was restored "+
			"from an older copy and locks may have been granted twice; this node keeps its data: "+
			"stop all nodes and run coordd recover on one that was not restored",
			"leader", string(headerOf(rpc).ID), "term", term, "conflict", conflict.Error())
	} else if diverged == 0 || report.term != 0 || t.config.AskLog == nil {
		t.divergedTerm.Store(0)
		return nil
	}
	if term > t.config.CurrentTerm() {
		// The node uses the leader that Heard has reported until Raft reaches its term. After this
		// single heartbeat, Raft times out, and the node reports that it has no leader.
		t.pass(raft.RPC{Command: &raft.AppendEntriesRequest{RPCHeader: headerOf(rpc), Term: term}})
	}
	return errDiverged
}

// compareAppend returns the first contradiction between a request and this node's log or snapshot.
func (t *RaftTransport) compareAppend(request *raft.AppendEntriesRequest, committed uint64) error {
	// Raft compares the previous entry too, but not if a snapshot covers it.
	if request.PrevLogEntry > 0 && request.PrevLogEntry < committed {
		if err := t.compareCommitted(request.PrevLogEntry, request.PrevLogTerm); err != nil {
			return err
		}
	}
	for _, entry := range request.Entries {
		if entry.Index <= committed {
			if err := t.compareCommitted(entry.Index, entry.Term); err != nil {
				return err
			}
		}
		if err := t.compareContent(entry); err != nil {
			return err
		}
	}
	return nil
}

// compareContent detects two different entries with one index and term. Restored voters have
// forgotten their votes, so they can use a term again. Raft would skip the entry as a duplicate.
func (t *RaftTransport) compareContent(entry *raft.Log) error {
	if t.config.Entry == nil {
		return nil
	}
	own := t.config.Entry(entry.Index)
	if own == nil || own.Term != entry.Term {
		return nil
	}
	if own.Type != entry.Type || !bytes.Equal(own.Data, entry.Data) {
		return fmt.Errorf("entry %d of term %d has other content at the leader", own.Index, own.Term)
	}
	return nil
}

// compareSnapshot checks the last entry of a leader's snapshot.
func (t *RaftTransport) compareSnapshot(
	request *raft.InstallSnapshotRequest, committed uint64,
) error {
	index, term := request.LastLogIndex, request.LastLogTerm
	if index <= committed {
		return t.compareCommitted(index, term)
	}
	if own, exact := t.findTerm(committed); committed > 0 && exact && term < own {
		return fmt.Errorf("entry %d has term %d at the leader, but the earlier entry %d has term %d here",
			index, term, committed, own)
	}
	return nil
}

// compareReport checks the result of askLeader.
func (t *RaftTransport) compareReport(report leaderReport) error {
	if report.last != 0 && report.last < report.index {
		return fmt.Errorf("the leader's log ends with entry %d, but entry %d is committed here",
			report.last, report.index)
	}
	if report.otherContent {
		return fmt.Errorf("entry %d has other content at the leader", report.index)
	}
	if report.term == 0 {
		return nil
	}
	return t.compareCommitted(report.index, report.term)
}

// compareCommitted checks the term that the leader has at a committed index.
func (t *RaftTransport) compareCommitted(index, term uint64) error {
	switch own, exact := t.findTerm(index); {
	case exact && term != own:
		return fmt.Errorf("entry %d has term %d at the leader, but term %d here", index, term, own)
	case own != 0 && term > own:
		return fmt.Errorf("entry %d has term %d at the leader, but a snapshot of term %d covers it here",
			index, term, own)
	}
	return nil
}

// findTerm returns the term of this node's entry at an index, or 0 if it is unknown. For an entry
// that was compacted, it returns the snapshot's term as an upper bound, and exact is false.
func (t *RaftTransport) findTerm(index uint64) (term uint64, exact bool) {
	if term = t.config.EntryTerm(index); term != 0 {
		return term, true
	}
	if t.config.Covered == nil {
		return 0, false
	}
	last, term := t.config.Covered()
	if index > last {
		return 0, false
	}
	return term, index == last
}
