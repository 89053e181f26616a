package raftnode

import (
	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
)

// answerSizes knows how many bytes the cluster lately had to remember for an op of each sort, so
// that a node has no more under way than is remembered for it.
type answerSizes map[answerSort]int

// answerSort is what ops have in common whose answers have much the same size.
type answerSort struct {
	kind command.Kind
	size int // of a script's program, or commands of a transaction
	old  bool
}

func sortOf(op command.Op) answerSort {
	sort := answerSort{kind: op.Kind()}
	switch op := op.(type) {
	case command.Restricted:
		return sortOf(op.Op)
	case command.Confined:
		return sortOf(op.Op)
	case command.Script:
		sort.size = len(op.Program)
	case command.Transaction:
		sort.size = len(op.Ops)
	case command.Set:
		sort.old = op.Reply == command.SetReplyOld
	case command.SetOwned:
		sort.old = op.Reply == command.SetReplyOld
	}
	return sort
}

const (
	// plainAnswer is the size of most answers, and the least that is expected.
	plainAnswer = 48
	// valueAnswer is expected of an op that answers what a name held, before one was seen.
	valueAnswer = 4 << 10
)

// of is what is expected for the answer to an op.
func (s answerSizes) of(sort answerSort) int {
	if size, seen := s[sort]; seen {
		return size
	}
	switch {
	case sort.old,
		sort.kind == command.KindGetExpire,
		sort.kind == command.KindGetDelete,
		sort.kind == command.KindTransaction,
		sort.kind == command.KindScript:
		return valueAnswer
	}
	return plainAnswer
}

// sum is what is expected for ops together.
func (s answerSizes) sum(ops []command.Op) (bytes int) {
	for _, op := range ops {
		bytes += s.of(sortOf(op))
	}
	return bytes
}

// learn notes the answers to ops, and returns their bytes. A large one counts at once, and is
// forgotten slowly.
func (s answerSizes) learn(ops []command.Op, replies []command.Reply) (bytes int) {
	const forget = 64
	for i, reply := range replies {
		size := fsm.RememberedBytes(ops[i], reply)
		bytes += size
		sort := sortOf(ops[i])
		if known := s.of(sort); size > known {
			s[sort] = size
		} else if known > plainAnswer {
			s[sort] = max(plainAnswer, size, known-known/forget-1)
		}
	}
	return bytes
}
