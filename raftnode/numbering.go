package raftnode

import "github.com/coordd/coordd/fsm/command"

const (
	// maxNumberedCommands is how many numbers may lie above the low-water mark: what the cluster must remember for one node.
	maxNumberedCommands = 4096
	// maxRememberedBytes is how many bytes of answers, above the mark or expected, make commands wait
	// that expect much. The machine refuses at twice as much.
	maxRememberedBytes = command.MaxRememberedBytes / 2
	// maxExpectedBytes is the most that one job reserves. What it is answered beyond waits for a
	// further attempt.
	maxExpectedBytes = maxRememberedBytes / 2
	// fewBytes of expected answers are let through until three quarters of what the machine remembers
	// are taken: large answers hold up only each other.
	fewBytes = 16 << 10
)

// numbering gives the commands of one node session their numbers, and knows up to where all of them are finished. It is not safe for concurrent use.
type numbering struct {
	session  command.SessionID // zero while no session is open
	next     uint64
	lowWater uint64                     // every number up to here is finished
	finished map[uint64]int             // numbers above lowWater that are finished, with the bytes of their answers
	bytes    int                        // of those answers
	expected int                        // bytes reserved for answers that are under way
	dead     map[command.SessionID]bool // sessions of this node that have ended
}

// admission says whether commands got their numbers.
type admission uint8

const (
	admitted  admission = iota
	noNumbers           // there is no session, or all numbers are in use
	noRoom              // too much is under way for a job of this size, not for smaller ones
)

func newNumbering() *numbering {
	return &numbering{next: 1, finished: make(map[uint64]int), dead: make(map[command.SessionID]bool)}
}

// open starts a new session at number 1.
func (n *numbering) open(session command.SessionID) {
	n.session, n.next, n.lowWater, n.bytes, n.expected = session, 1, 0, 0, 0
	clear(n.finished)
}

// lose ends the present session, if it is this one: its numbers are never used again.
func (n *numbering) lose(session command.SessionID) {
	n.dead[session] = true
	if n.session == session {
		n.session = command.SessionID{}
	}
}

// assign gives out count consecutive numbers, and reserves so many bytes for the answers.
func (n *numbering) assign(count, bytes int) (first uint64, verdict admission) {
	if n.session.IsZero() {
		return 0, noNumbers
	}
	inUse := n.next - 1 - n.lowWater
	if count > smallJobOps && inUse+uint64(count) > maxNumberedCommands*3/4 {
		return 0, noRoom
	}
	if inUse+uint64(count) > maxNumberedCommands {
		return 0, noNumbers
	}
	most := maxRememberedBytes
	if bytes <= fewBytes {
		most += maxRememberedBytes / 2
	}
	taken := n.bytes + n.expected
	if taken > 0 && taken+bytes > most {
		return 0, noRoom
	}
	first = n.next
	n.next += uint64(count)
	n.expected += bytes
	return first, admitted
}

// settle gives back what assign reserved.
func (n *numbering) settle(session command.SessionID, bytes int) {
	if session == n.session {
		n.expected -= bytes
	}
}

// retire marks numbers as finished: their answers are here, or nobody asks for them any more. They are never sent again.
func (n *numbering) retire(session command.SessionID, first uint64, count, bytes int) {
	if session != n.session {
		return
	}
	for i := range uint64(count) {
		n.finished[first+i] = bytes / count
		n.bytes += bytes / count
	}
	for {
		size, done := n.finished[n.lowWater+1]
		if !done {
			return
		}
		n.lowWater++
		n.bytes -= size
		delete(n.finished, n.lowWater)
	}
}
