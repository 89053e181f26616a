package raftnode

import (
	"context"
	"fmt"
	"time"

	"github.com/coordd/coordd/raftnode/datadir"
	"github.com/coordd/coordd/raftnode/internal/syncutil"
	"github.com/coordd/coordd/raftnode/store"
)

// markInterval is how often the data directory notes how far Raft has come. A store that is put
// back from a copy of before the last note, after a crash, is noticed by it; after a graceful stop
// every older copy is.
const markInterval = 30 * time.Second

// recall refuses stores that have forgotten what this node voted for or acknowledged.
func (n *Node) recall() error {
	known := datadir.RaftMark{}
	if noted := n.dir.Identity().Raft; noted != nil {
		known = *noted
	}
	return n.stores.Check(store.Mark(known))
}

// markGeneration begins a new generation of the stores: in each part first, then in the identity,
// so that a crash in between leaves no part behind. It must return before Raft's first vote and
// first acknowledgement, and may be called only while Raft does not run.
func (n *Node) markGeneration() error {
	generation, err := n.stores.Generation()
	if err != nil {
		return err
	}
	if noted := n.dir.Identity().Raft; noted != nil {
		generation = max(generation, noted.Generation)
	}
	mark := datadir.RaftMark{Generation: generation + 1}
	if engine := n.engine(); engine != nil {
		mark.Commit = engine.AppliedIndex()
	}
	if mark.Term, err = n.stores.CurrentTerm(); err != nil {
		return fmt.Errorf("read the term from the data directory: %w", err)
	}
	if err := n.stores.Stamp(mark.Generation); err != nil {
		return err
	}
	return n.dir.NoteRaft(mark)
}

// markEnd begins another generation after Raft's end, so that every copy made while it ran is
// older.
func (n *Node) markEnd() {
	if err := n.markGeneration(); err != nil {
		n.log.Warn("cannot record this node's progress in the data directory", "error", err)
	}
}

// keepMark notes from time to time how far Raft has come.
func (n *Node) keepMark(ctx context.Context) {
	for syncutil.Sleep(ctx, markInterval); ctx.Err() == nil; syncutil.Sleep(ctx, markInterval) {
		mark := datadir.RaftMark{Term: n.raft.CurrentTerm(), Commit: n.raft.AppliedIndex()}
		if err := n.dir.NoteRaft(mark); err != nil {
			n.log.Warn("cannot record this node's progress in the data directory", "error", err)
		}
	}
}
