package clustertest

import (
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/coordd/coordd/raftnode/store"
	"github.com/hashicorp/raft"
)

// entryID identifies a log entry.
type entryID struct{ index, term uint64 }

// olderThan is the order of logs in the election restriction (Raft paper, section 5.4.1).
func (e entryID) olderThan(other entryID) bool {
	return e.term < other.term || e.term == other.term && e.index < other.index
}

// diskHistory is what a disk has ever stored. What it lost later still counts, because tests take
// data away on purpose.
type diskHistory struct {
	highest  map[uint64]uint64  // by term, the highest index of an entry
	snapshot uint64             // the highest index that a snapshot covers
	logAt    map[uint64]entryID // by term, the last entry when the node entered that term
	votes    []string           // each with its term, in the order of the writes
}

func (d *diskHistory) has(e entryID) bool {
	return d.highest[e.term] >= e.index || d.snapshot >= e.index
}

// membership is a configuration that some disk has stored.
type membership struct {
	index  uint64
	voters []raft.ServerID
}

// diskChecker checks the two promises of Raft about disks: an applied entry is stored by a majority
// of the voters, and a vote goes to a candidate whose log is at least as new as the voter's. It
// sees the writes below all wrappers of the stores.
type diskChecker struct {
	report func(problem string)

	mu          sync.Mutex
	disks       map[raft.ServerID][]*diskHistory // a nil element is a disk that is not observed
	memberships []membership
}

// newDisk returns an empty history, and the observer that fills it.
func (c *diskChecker) newDisk() (*diskHistory, func(store.MemoryWrite)) {
	d := &diskHistory{highest: map[uint64]uint64{}, logAt: map[uint64]entryID{}}
	return d, func(w store.MemoryWrite) { c.written(d, w) }
}

// assign records that a node runs on a disk, which is nil if its writes are not observed. Every
// promise of a node with such a disk, or with none, is assumed to hold.
func (c *diskChecker) assign(id raft.ServerID, d *diskHistory) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.disks == nil {
		c.disks = map[raft.ServerID][]*diskHistory{}
	}
	if !slices.Contains(c.disks[id], d) {
		c.disks[id] = append(c.disks[id], d)
	}
}

// holds reports whether a condition is true for a disk of the node, or cannot be checked.
func (c *diskChecker) holds(id raft.ServerID, condition func(*diskHistory) bool) bool {
	return len(c.disks[id]) == 0 ||
		slices.ContainsFunc(c.disks[id], func(d *diskHistory) bool { return d == nil || condition(d) })
}

func (c *diskChecker) written(d *diskHistory, w store.MemoryWrite) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, entry := range w.Entries {
		d.highest[entry.Term] = max(d.highest[entry.Term], entry.Index)
		if entry.Type == raft.LogConfiguration {
			c.addMembership(entry.Index, raft.DecodeConfiguration(entry.Data))
		}
	}
	if w.Snapshot != nil {
		d.snapshot = max(d.snapshot, w.Snapshot.Index)
		c.addMembership(w.Snapshot.ConfigurationIndex, w.Snapshot.Configuration)
	}
	last := entryID{w.LastIndex, w.LastTerm}
	if w.Term != 0 && !last.olderThan(d.logAt[w.Term]) { // after a crash it may enter a term again
		d.logAt[w.Term] = last
	}
	if w.VoteTerm != 0 && d.recordVote(w) {
		c.checkVote(w, last)
	}
}

// recordVote reports whether a write casts its vote. The store repeats the previous vote with each
// new term, for their common checksum. That is not the last observed one if a crash has undone it.
func (d *diskHistory) recordVote(w store.MemoryWrite) (cast bool) {
	vote := fmt.Sprint(w.VoteTerm, " ", string(w.Candidate))
	if n := len(d.votes); n > 0 && d.votes[n-1] == vote {
		return false
	}
	repeated := w.VoteTerm < w.Term && slices.Contains(d.votes, vote)
	d.votes = append(d.votes, vote)
	return !repeated
}

func (c *diskChecker) addMembership(index uint64, configuration raft.Configuration) {
	m := membership{index: index}
	for _, server := range configuration.Servers {
		if server.Suffrage == raft.Voter {
			m.voters = append(m.voters, server.ID)
		}
	}
	if !slices.ContainsFunc(c.memberships, func(known membership) bool {
		return known.index == index && slices.Equal(known.voters, m.voters)
	}) {
		c.memberships = append(c.memberships, m)
	}
}

// checkVote relies on a candidate storing its term before it asks for votes.
func (c *diskChecker) checkVote(w store.MemoryWrite, own entryID) {
	candidate, _, _ := strings.Cut(string(w.Candidate), "@")
	if !c.holds(raft.ServerID(candidate), func(d *diskHistory) bool {
		log, entered := d.logAt[w.VoteTerm]
		return entered && !log.olderThan(own)
	}) {
		c.report(fmt.Sprintf("a node whose log ends at entry %d of term %d stored a vote in term %d "+
			"for %s, which has an older log or has not stored that term",
			own.index, own.term, w.VoteTerm, candidate))
	}
}

// checkApplied checks an entry that a node is about to apply. since is the index of the last
// configuration that the node has applied. A leader counts with its newest configuration, so any
// later one may have committed the entry too.
func (c *diskChecker) checkApplied(e entryID, since uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, m := range c.memberships {
		stored := 0
		for _, voter := range m.voters {
			if c.holds(voter, func(d *diskHistory) bool { return d.has(e) }) {
				stored++
			}
		}
		if m.index >= since && stored > len(m.voters)/2 {
			return
		}
	}
	c.report(fmt.Sprintf("entry %d of term %d was applied before a majority had stored it",
		e.index, e.term))
}
