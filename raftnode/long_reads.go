package raftnode

import (
	"slices"

	"github.com/coordd/coordd/fsm/command"
)

// maxLoggedRows is the most rows of a collection that a read among writes may visit.
const maxLoggedRows = 512

// together is how many of the first ops take the same way. A read among writes goes through the log
// with them, where every node runs it while nothing else runs. So a long one goes alone, after the
// writes before it.
func (n *Node) together(ops []command.Op) int {
	write := slices.IndexFunc(ops, func(op command.Op) bool { return !op.ReadOnly() })
	if write < 0 {
		return len(ops)
	}
	if long := slices.IndexFunc(ops, n.readsLong); long >= 0 {
		return max(long, write)
	}
	return len(ops)
}

func (n *Node) readsLong(op command.Op) bool {
	if !op.ReadOnly() {
		return false
	}
	switch op.(type) {
	case command.PoolTable, command.PoolList, command.PoolInfo, command.PoolAssignment:
		return true
	case command.MemberList, command.ListRange, command.ListPosition, command.SetCombine,
		command.SortedCombine, command.SortedRange:
		return n.machine.Rows(op) > maxLoggedRows
	}
	return walks(op)
}
