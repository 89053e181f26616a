package raftnode

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"

	"github.com/coordd/coordd/transport/peer"
)

// termStart says that, while this node leads in term, its entries after index belong to that term.
// Compaction does not remove this knowledge.
type termStart struct{ term, index uint64 }

// askLog implements peer.RaftConfig.AskLog.
func (n *Node) askLog(leader peer.Target, index uint64) (last, term uint64, otherContent bool) {
	ctx, cancel := context.WithTimeout(n.running, n.config.RaftTimeout)
	defer cancel()
	answer, err := n.ask(ctx, leader, classLastIndex, binary.AppendUvarint(nil, index))
	last, width := binary.Uvarint(answer)
	if err != nil || width <= 0 {
		return 0, 0, false
	}
	answer = answer[width:]
	if term, width = binary.Uvarint(answer); width <= 0 {
		return last, 0, false
	}
	theirs, own := answer[width:], n.hashEntry(index)
	return last, term, own != nil && len(theirs) >= len(own) && !bytes.HasPrefix(theirs, own)
}

// hashEntry returns a hash of an entry's data, or nil if the log does not have the entry.
func (n *Node) hashEntry(index uint64) []byte {
	entry := n.entry(index)
	if entry == nil {
		return nil
	}
	hash := sha256.Sum256(entry.Data)
	return hash[:]
}

// reportLog answers classLastIndex. If the body names an index, the term and the hash of that entry
// follow the last index.
func (n *Node) reportLog(m message) {
	index, width := binary.Uvarint(m.body)
	if width <= 0 || n.engine() == nil {
		m.respond(n.lastIndexAnswer())
		return
	}
	// The entry may have to be read from the disk, which must not delay forwarded commands.
	n.tasks.Go(func() {
		answer := binary.AppendUvarint(n.lastIndexAnswer(), n.findTerm(index))
		m.respond(append(answer, n.hashEntry(index)...))
	})
}

// findTerm is like entryTerm, but a leader also knows the compacted entries of its own term.
func (n *Node) findTerm(index uint64) uint64 {
	start := n.termStart.Load()
	if start != nil && start.index < index && index <= n.raft.LastIndex() {
		if _, leads := n.leads(start.term); leads {
			return start.term
		}
	}
	return n.entryTerm(index)
}
