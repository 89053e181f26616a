package fsm

import (
	"slices"
	"strings"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/canonical"
	"github.com/coordd/coordd/fsm/internal/table"
)

// moveRecord says which service serves the names with certain prefixes.
type moveRecord struct {
	redis    string
	database uint8
	prefixes []string
	side     command.MoveSide
	created  command.Token // distinguishes it from an earlier move of the same name
	since    command.Token // of the last change of side
	attempt  uint64        // 0 before the first
}

func newMoveTable(j *table.Journal) *table.Map[string, moveRecord] {
	return table.NewMap(j, 48, strings.Compare, func(c *canonical.Coder, name *string, r *moveRecord) {
		c.Text(name)
		c.Text(&r.redis)
		c.Byte(&r.database, command.MaxDatabases-1)
		canonical.List(c, &r.prefixes, func(c *canonical.Coder, prefix *string) { c.Text(prefix) })
		c.Byte((*byte)(&r.side), byte(command.SideCoordd))
		c.Uint((*uint64)(&r.created))
		c.Uint((*uint64)(&r.since))
		c.Uint(&r.attempt)
	})
}

func registerMoves() {
	writes((*effects).createMove)
	reads((*view).moveInfo, oneRow)
	writes((*effects).beginMove)
	writes((*effects).putMoved)
	writes((*effects).flipMove)
	writes((*effects).deleteMove)
}

func (r moveRecord) covers(name command.Name) bool {
	return name.Database == r.database && StartsWithAny(name.Key, r.prefixes)
}

func moveLock(move string) nameKey {
	return keyOf(command.Name{Key: command.MoveLockPrefix + move})
}

func (e *effects) createMove(op command.MoveCreate) command.Reply {
	s := e.m.state
	if problem := checkMove(op); problem != nil {
		return *problem
	}
	record := moveRecord{
		redis: op.Redis, database: op.Database, prefixes: slices.Clone(op.Prefixes),
		side: command.SideRedis, created: s.token(), since: s.token(),
	}
	if old, exists := s.moves.Get(op.Move); exists {
		if old.redis == op.Redis && old.database == op.Database &&
			slices.Equal(old.prefixes, op.Prefixes) {
			return old.reply(op.Move)
		}
		return command.Errorf(command.CodeConflict, "move %s exists with other settings", quote(op.Move))
	}
	if problem := firstProblem(
		tooMany("moves", s.moves.Len()+1, command.MaxMoves), s.overlappingMove(record),
	); problem != nil {
		return *problem
	}
	if name, found := s.firstNameOf(record); found {
		return command.Errorf(command.CodeConflict,
			"coordd already has the name %s; a move needs prefixes that coordd does not use",
			quote(name))
	}
	s.moves.Put(op.Move, record)
	return record.reply(op.Move)
}

// checkMove refuses settings that no move can have.
func checkMove(op command.MoveCreate) *command.Reply {
	refuse := func(format string, arguments ...any) *command.Reply {
		problem := command.Errorf(command.CodeGeneric, format, arguments...)
		return &problem
	}
	const allowed = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_."
	switch {
	case op.Move == "" || len(op.Move) > command.MaxMoveNameBytes ||
		strings.Trim(op.Move, allowed) != "":
		return refuse("the name of a move has 1 to %d letters, digits, '-', '_' or '.'",
			command.MaxMoveNameBytes)
	case op.Redis == "" || len(op.Redis) > command.MaxMovePrefixSize:
		return refuse("the Redis address has 1 to %d bytes", command.MaxMovePrefixSize)
	case len(op.Prefixes) == 0 || len(op.Prefixes) > command.MaxMovePrefixes:
		return refuse("a move has 1 to %d prefixes", command.MaxMovePrefixes)
	}
	reserved := []string{command.ReservedPrefix, command.MoveLockPrefix, command.MoveKeyPrefix}
	for i, prefix := range op.Prefixes {
		if prefix == "" || len(prefix) > command.MaxMovePrefixSize {
			return refuse("a prefix has 1 to %d bytes", command.MaxMovePrefixSize)
		}
		if other, found := overlapping(prefix, reserved); found {
			return refuse("the prefix %s overlaps %s, which is reserved", quote(prefix), quote(other))
		}
		if other, found := overlapping(prefix, op.Prefixes[:i]); found {
			return refuse("the prefixes %s and %s overlap", quote(other), quote(prefix))
		}
	}
	return nil
}

func overlapping(prefix string, others []string) (other string, found bool) {
	for _, other := range others {
		if strings.HasPrefix(prefix, other) || strings.HasPrefix(other, prefix) {
			return other, true
		}
	}
	return "", false
}

// overlappingMove ignores databases, because channels belong to none.
func (s *state) overlappingMove(record moveRecord) (problem *command.Reply) {
	s.moves.All(func(move string, old moveRecord) bool {
		for _, prefix := range record.prefixes {
			if other, found := overlapping(prefix, old.prefixes); found {
				problem = new(command.Errorf(command.CodeConflict,
					"the prefix %s overlaps %s of move %s", quote(prefix), quote(other), quote(move)))
				return false
			}
		}
		return true
	})
	return problem
}

// firstNameOf visits the whole database, because names are ordered by hash.
func (s *state) firstNameOf(record moveRecord) (name string, found bool) {
	s.names.From(nameKey{database: record.database}, func(key nameKey, _ nameRecord) bool {
		s.meter.count(effortOfVisit + effort(len(record.prefixes)))
		name, found = key.key, record.covers(key.name())
		return !found && key.database == record.database
	})
	return name, found
}

func (v *view) moveInfo(op command.MoveInfo) command.Reply {
	if op.Move != "" {
		if record, found := v.s.moves.Get(op.Move); found {
			return record.reply(op.Move)
		}
		return command.Nil()
	}
	var all []command.Reply
	v.s.moves.All(func(move string, record moveRecord) bool {
		all = append(all, record.reply(move))
		return true
	})
	return command.Array(all...)
}

func (r moveRecord) reply(move string) command.Reply {
	prefixes := make([]command.Reply, len(r.prefixes))
	for i, prefix := range r.prefixes {
		prefixes[i] = text(prefix)
	}
	return command.Map(
		text("move"), text(move), text("side"), text(r.side.String()), text("redis"), text(r.redis),
		text("database"), command.Integer(int64(r.database)),
		text("prefixes"), command.Array(prefixes...),
		text("created"), command.Integer(int64(r.created)),
		text("since"), command.Integer(int64(r.since)),
		text("attempt"), command.Integer(int64(r.attempt)))
}

func noSuchMove(move string) command.Reply {
	return command.Errorf(command.CodeGeneric, "there is no move %s", quote(move))
}

func (e *effects) beginMove(op command.MoveBegin) command.Reply {
	s := e.m.state
	record, found := s.moves.Get(op.Move)
	if !found {
		return noSuchMove(op.Move)
	}
	// The token keeps attempts distinct across restores; two may begin in one entry.
	record.attempt = max(record.attempt+1, uint64(s.token()))
	s.moves.Put(op.Move, record)
	return record.reply(op.Move)
}

// moveAt returns a move if attempt is its current attempt.
func (s *state) moveAt(move string, attempt uint64) (moveRecord, *command.Reply) {
	record, found := s.moves.Get(move)
	switch {
	case !found:
		return record, new(noSuchMove(move))
	case attempt == 0 || attempt != record.attempt:
		return record, new(command.Errorf(command.CodeConflict,
			"attempt %d of move %s is not the current one", attempt, quote(move)))
	}
	return record, nil
}

func (e *effects) putMoved(op command.MovePut) command.Reply {
	s := e.m.state
	record, problem := s.moveAt(op.Move, op.Attempt)
	if problem = firstProblem(problem, s.beyondLimits(op.Op)); problem != nil {
		return *problem
	}
	names, _ := command.NamesOf(op.Op)
	switch {
	case record.side != command.SideRedis:
		return command.Errorf(command.CodeConflict,
			"keys of move %s can be replaced only while Redis serves them", quote(op.Move))
	case len(names) != 1 || !record.covers(names[0]) || op.TTLMilliseconds < 0:
		return command.Errorf(command.CodeGeneric,
			"MOVE.PUT takes one key of move %s and a TTL of 0 or more", quote(op.Move))
	}
	steps := []command.Op{command.Delete{Names: names}, op.Op}
	if op.TTLMilliseconds > 0 {
		steps = append(steps, command.ExpireKey{Name: names[0], Expiry: command.Expiry{
			Mode: command.ExpiryRelative, Milliseconds: op.TTLMilliseconds,
		}})
	}
	before := e.savepoint()
	for _, step := range steps {
		e.op = step
		if reply := handlerOf(step).write(e, step); reply.IsError() {
			e.undoTo(before)
			return reply
		}
	}
	return command.OK()
}

func (e *effects) flipMove(op command.MoveFlip) command.Reply {
	s := e.m.state
	record, problem := s.moveAt(op.Move, op.Attempt)
	if problem != nil {
		return *problem
	}
	if op.Side == command.SideUnknown || op.Side == record.side {
		return command.Errorf(command.CodeConflict,
			"move %s cannot change its side from %s to %s", quote(op.Move), record.side, op.Side)
	}
	key := e.meet(command.MoveLockPrefix + op.Move)
	_, hold, held := s.holdOf(key, command.HoldRef{Token: op.Hold})
	if _, _, ended := s.endOf(hold); !held || ended || hold.mode != command.Exclusive {
		return command.Errorf(command.CodeNotHeld,
			"%s is not held exclusively with token %d", quote(key.key), op.Hold)
	}
	record.side, record.since = op.Side, s.token()
	s.moves.Put(op.Move, record)
	return record.reply(op.Move)
}

func (e *effects) deleteMove(op command.MoveDelete) command.Reply {
	s := e.m.state
	if _, problem := s.moveAt(op.Move, op.Attempt); problem != nil {
		return *problem
	}
	if key := e.meet(command.MoveLockPrefix + op.Move); s.nameAt(key).locked() {
		return command.Errorf(command.CodeConflict,
			"%s is in use; stop the proxies of move %s first", quote(key.key), quote(op.Move))
	}
	s.moves.Remove(op.Move)
	return command.OK()
}

// inheritMoves copies the moves of another state without their sides.
func (s *state) inheritMoves(old *state) {
	old.moves.All(func(move string, record moveRecord) bool {
		record.side, record.since, record.attempt = command.SideUnknown, s.token(), 0
		s.moves.Put(move, record)
		return true
	})
}
