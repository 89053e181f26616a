package fsm

import (
	"slices"
	"strings"

	"github.com/coordd/coordd/fsm/command"
)

// stageMove replaces the pending prefixes. Redis serves their names, so no key changes its side.
func (e *effects) stageMove(op command.MoveStage) command.Reply {
	s := e.m.state
	record, problem := s.moveAt(op.Move, op.Attempt)
	if problem == nil && len(op.Prefixes) > 0 {
		problem = s.checkMove(
			command.MoveCreate{Move: op.Move, Redis: record.redis, Prefixes: op.Prefixes})
	}
	if problem != nil {
		return *problem
	}
	added := moveRecord{database: record.database, prefixes: op.Prefixes}
	if problem := firstProblem(
		tooMany("prefixes", len(record.prefixes)+len(op.Prefixes), s.maxMovePrefixes()),
		s.overlappingMove(op.Move, added),
	); problem != nil {
		return *problem
	}
	for _, prefix := range op.Prefixes {
		if StartsWithAny(prefix, record.prefixes) {
			return command.Errorf(command.CodeConflict,
				"move %s already covers the prefix %s", quote(op.Move), quote(prefix))
		}
	}
	if problem := s.nameInUse(added, record); problem != nil {
		return *problem
	}
	record.pending = slices.Clone(op.Prefixes)
	record.revision = max(record.revision+1, uint64(s.token()))
	record.attempt++ // the attempt has not copied the new prefixes
	s.moves.Put(op.Move, record)
	return record.reply(op.Move)
}

// takeMove makes coordd serve all prefixes, including the pending ones.
func (e *effects) takeMove(op command.MoveTake) command.Reply {
	s := e.m.state
	record, problem := s.moveAt(op.Move, op.Attempt)
	if problem != nil {
		return *problem
	}
	if record.side == command.SideUnknown || len(record.pending) == 0 {
		return command.Errorf(command.CodeConflict,
			"move %s has no side or no pending prefixes", quote(op.Move))
	}
	if problem := e.checkMoveHold(op.Move, op.Hold); problem != nil {
		return *problem
	}
	kept := slices.DeleteFunc(slices.Clone(record.prefixes), func(prefix string) bool {
		return StartsWithAny(prefix, record.pending)
	})
	record.prefixes, record.pending = append(kept, record.pending...), nil
	record.side, record.since = command.SideCoordd, s.token()
	s.moves.Put(op.Move, record)
	return record.reply(op.Move)
}

// secondMove refuses another move of the same Redis. The proxies of each would pass the other's
// names to Redis, which would then grant locks that are held in coordd.
func (s *state) secondMove(redis string) (problem *command.Reply) {
	s.moves.All(func(move string, old moveRecord) bool {
		if redisHost(old.redis) == redisHost(redis) {
			problem = new(command.Errorf(command.CodeConflict,
				"this Redis already has the move %s; add prefixes with coordd move add", quote(move)))
		}
		return problem == nil
	})
	return problem
}

// redisHost returns a Redis address without its scheme and database.
func redisHost(address string) string {
	if _, rest, found := strings.Cut(address, "://"); found {
		address = rest
	}
	host, _, _ := strings.Cut(address, "/")
	return host
}
