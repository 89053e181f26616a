package fsm

import (
	"strings"

	"github.com/coordd/coordd/fsm/command"
)

// moveRefusal returns an error if op uses a name that coordd does not serve at present, or would
// end a proxy's permit before the proxy knows. Scripts and transactions pass here once more for
// each of their commands.
func (s *reader) moveRefusal(op command.Op) *command.Reply {
	if s.moves.Len() == 0 {
		return nil
	}
	switch op := op.(type) {
	case command.HoldAcquire:
		return s.nativeMoveRefusal(op.Names...)
	case command.HoldAcquireOwned:
		return s.nativeMoveRefusal(op.Names...)
	case command.JobAcquire:
		return s.nativeMoveRefusal(op.Acquire.Names...)
	case command.LockAcquire:
		return s.nativeMoveRefusal(op.Name)
	case command.SessionKill:
		return s.killRefusal(op)
	case command.ForceUnlockIf:
		return s.moveRefusal(op.Unlock)
	case command.ForceUnlock:
		move, isLock := strings.CutPrefix(op.Name, command.MoveLockPrefix)
		if isLock && op.Now && s.moves.Has(move) {
			return permitRefusal(move)
		}
	default:
		if kind := op.Kind(); kind != command.KindTransaction && !command.Nestable(kind) {
			return nil
		}
	}
	names, _ := command.NamesOf(op)
	for _, name := range names {
		name = underlying(name)
		move, record, moved := s.moveOf(name)
		switch {
		case !moved:
		case record.sideOf(name.Key) == command.SideRedis:
			return movedError(name.Key, move, "is served by Redis; connect through a proxy")
		case record.side == command.SideUnknown:
			return movedError(name.Key, move, "has no side since a restore; see coordd move resolve")
		case !op.ReadOnly() && s.lock(moveLock(move)).exclusive > 0:
			return movedError(name.Key, move, "is being switched; try again")
		}
	}
	return nil
}

// moveOf returns the move that a name belongs to.
func (s *reader) moveOf(name command.Name) (move string, record moveRecord, found bool) {
	s.moves.All(func(each string, r moveRecord) bool {
		s.meter.measureComparisons(r.prefixes)
		move, record, found = each, r, r.covers(name)
		return !found
	})
	return move, record, found
}

func movedError(name, move, state string) *command.Reply {
	return new(command.Errorf(command.CodeLocked, "%s belongs to move %s, which %s",
		quote(name), quote(move), state))
}

// nativeMoveRefusal keeps native locks off moved names, because they cannot be copied to Redis.
func (s *reader) nativeMoveRefusal(names ...string) *command.Reply {
	for _, name := range names {
		if move, _, moved := s.moveOf(command.Name{Key: name}); moved {
			return movedError(name, move, "must be finished before native locks can use its names")
		}
	}
	return nil
}

func (s *reader) killRefusal(op command.SessionKill) (problem *command.Reply) {
	if !op.Now {
		return nil
	}
	s.moves.All(func(move string, _ moveRecord) bool {
		s.eachHolder(moveLock(move), func(_ command.WaiterID, hold acquireRecord) bool {
			if hold.session == op.Session {
				problem = permitRefusal(move)
			}
			return problem == nil
		})
		return problem == nil
	})
	return problem
}

func permitRefusal(move string) *command.Reply {
	return new(command.Errorf(command.CodeConflict,
		"a hold of %s cannot be ended with NOW, because Redis and coordd could then grant the same "+
			"lock; leave NOW out", quote(command.MoveLockPrefix+move)))
}
