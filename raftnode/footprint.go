package raftnode

import (
	"slices"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
)

// footprint is what the proposer must know of a command to choose its entry. The machine never lets a name get two owners in one entry; these rules only
// keep it from having to answer "again".
type footprint struct {
	writes     []command.Name // names that may get an owner, or lose one
	overwrites bool           // it replaces or deletes what stands there, whoever owns it
	unsure     bool           // it is a script: few of them overwrite, and only running it tells
	alone      bool           // which names it touches cannot be told, so it shares an entry with nobody
	endsHolds  bool           // it ends a session, and with it holds on names nobody can list
	weight     int            // about how long the machine is busy with it, in plain commands

	set map[command.Name]struct{} // see nameSet
}

// replaces reports whether the command overwrites one of the names that an entry has written.
func (f *footprint) replaces(written map[command.Name]struct{}) bool {
	return f.overwrites && f.writesAny(written)
}

// writtenNames are those of the commands in an entry. Most entries have no command that overwrites,
// so the set is made only when one asks.
type writtenNames struct {
	set    map[command.Name]struct{}
	newest []command.Name // not in the set yet
}

func (w *writtenNames) add(f *footprint) { w.newest = append(w.newest, f.writes...) }

// replacedBy reports whether a command overwrites one of them.
func (w *writtenNames) replacedBy(f *footprint) bool {
	if !f.overwrites {
		return false
	}
	if w.set == nil {
		w.set = make(map[command.Name]struct{}, cap(w.newest))
	}
	for _, name := range w.newest {
		w.set[name] = struct{}{}
	}
	w.newest = w.newest[:0]
	return f.writesAny(w.set)
}

func (f *footprint) writesAny(names map[command.Name]struct{}) bool {
	return slices.ContainsFunc(f.writes, func(name command.Name) bool {
		_, among := names[name]
		return among
	})
}

// nameSet has the names that it writes. It is made once: a command may wait for many entries.
func (f *footprint) nameSet() map[command.Name]struct{} {
	if f.set == nil {
		f.set = make(map[command.Name]struct{}, len(f.writes))
		for _, name := range f.writes {
			f.set[name] = struct{}{}
		}
	}
	return f.set
}

// distrust takes a script for one that overwrites. The proposer does so once the machine has
// answered it "again": a crowd of scripts that each grant would else be run in every entry.
func (f *footprint) distrust() { f.overwrites = f.overwrites || f.unsure }

// maxUnsure is how many scripts on one name a job may have. At worst each needs an entry.
const maxUnsure = 16

// sharing is how many of the first ops may share an entry by the names that they write.
func sharing(ops []command.Op) int {
	if len(ops) == 1 {
		return 1
	}
	written := writtenNames{newest: make([]command.Name, 0, len(ops))}
	for i, op := range ops {
		one := ownersOf(op)
		if i >= maxUnsure {
			one.distrust()
		}
		if i > 0 && (one.alone || written.replacedBy(&one)) {
			return i
		}
		if one.alone {
			return 1
		}
		written.add(&one)
	}
	return len(ops)
}

// maxJobWeight is the most that one job brings, unless a single op does. While a job is under way,
// the numbers of all that came after it are in use.
const maxJobWeight = 1024

// bearable is the first ops that make one job by their weight, at least one. What the end of a
// session gives back is not known here, and mostly nothing.
func bearable(ops []command.Op) []command.Op {
	weight := 0
	for i, op := range ops {
		if endedBy(op).IsZero() {
			weight += weightOf(op)
		}
		if weight > maxJobWeight && i > 0 {
			return ops[:i]
		}
	}
	return ops
}

// scriptWeight is the weight of a script, since nobody knows what it does. Most are short.
const scriptWeight = 4

// holdWeight is the weight of taking or giving back a native hold, which has rows in many tables.
const holdWeight = 3

// poolWeight is the weight of a change of workers, which looks at each partition of a usual pool.
const poolWeight = 32

// footprintOf looks at one op.
func footprintOf(op command.Op) footprint {
	f := ownersOf(op)
	f.weight = weightOf(op)
	return f
}

// weightOf is 1 for a plain command.
func weightOf(op command.Op) int {
	switch op := op.(type) {
	case command.Transaction:
		weight := 1
		for _, inner := range op.Ops {
			weight += weightOf(inner)
		}
		return weight
	case command.Numbered:
		return weightOf(op.Op)
	case command.Restricted:
		return weightOf(op.Op)
	case command.Confined:
		return weightOf(op.Op)
	case command.MultiSet:
		return 1 + len(op.Pairs)
	case command.Script:
		return scriptWeight
	case command.HoldAcquire:
		return holdWeight * len(op.Names)
	case command.HoldRelease:
		return holdWeight
	case command.PoolJoin, command.PoolLeave:
		return poolWeight
	case command.SessionClose, command.SessionKill, command.SessionEndEarly:
		return endWeight(command.ExpireSlice) // until weighEnds knows better
	}
	names, _ := command.NamesOf(op)
	return max(1, len(names))
}

// endWeight is the weight of the end of a session that gives back so much.
func endWeight(belongings int) int { return 1 + belongings/4 }

// weighEnds looks up what the sessions have that the parcel's commands end. Most have nothing left.
func (p *parcel) weighEnds(machine *fsm.Machine) {
	for i := range p.prints {
		if !p.prints[i].endsHolds {
			continue
		}
		weight := endWeight(machine.Belongings(endedBy(p.commands[i].Op)))
		p.weight += weight - p.prints[i].weight
		p.prints[i].weight = weight
	}
}

// endedBy is the session that a command ends.
func endedBy(op command.Op) command.SessionID {
	switch op := op.(type) {
	case command.SessionClose:
		return op.Session
	case command.SessionKill:
		return op.Session
	case command.SessionEndEarly:
		return op.Session
	case command.Numbered:
		return endedBy(op.Op)
	}
	return command.SessionID{}
}

// ownersOf looks for the names that may change their owner.
func ownersOf(op command.Op) footprint {
	switch op := op.(type) {
	case command.Numbered:
		return ownersOf(op.Op)
	case command.Restricted:
		return ownersOf(op.Op)
	case command.Confined:
		return ownersOf(op.Op)
	case command.Script:
		return scriptFootprint(op)
	case command.Transaction:
		return transactionFootprint(op)
	}
	claim := command.ClaimOf(op)
	switch claim {
	case command.Keeps:
		return footprint{}
	case command.EndsHolds:
		return footprint{endsHolds: true}
	}
	names, _ := command.NamesOf(op)
	return footprint{writes: names, overwrites: claim == command.Replaces}
}

// scriptFootprint believes a script's declared keys. One that declares none and writes could touch anything.
func scriptFootprint(op command.Script) footprint {
	if op.ReadsOnly {
		return footprint{}
	}
	f := footprint{unsure: true, alone: len(op.Keys) == 0}
	for _, key := range op.Keys {
		f.writes = append(f.writes, command.Name{Database: op.Database, Key: string(key)})
	}
	return f
}

// transactionFootprint is the sum of the ops inside. A name that the transaction watches is not
// overwritten: had another command of the entry written it, the transaction would be discarded.
func transactionFootprint(op command.Transaction) footprint {
	var sum footprint
	watched := make(map[command.Name]bool, len(op.Watches))
	for _, watch := range op.Watches {
		watched[watch.Name] = true
	}
	unwatched := func(name command.Name) bool { return !watched[name] }
	for _, inner := range op.Ops {
		f := ownersOf(inner)
		sum.writes = append(sum.writes, f.writes...)
		sum.overwrites = sum.overwrites ||
			f.overwrites && slices.ContainsFunc(f.writes, unwatched)
		sum.unsure = sum.unsure || f.unsure
		sum.alone = sum.alone || f.alone
	}
	return sum
}
