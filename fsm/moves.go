package fsm

import (
	"slices"
	"strings"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/canonical"
	"github.com/coordd/coordd/fsm/internal/table"
	"github.com/coordd/coordd/fsm/internal/versions"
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
	// pending has added prefixes. Redis serves the names that only they cover.
	pending  []string
	revision uint64 // of the last change of pending; 0 before the first
}

// revisedMove is added to the encoded side of a record that has a revision. Other records keep the
// encoding of machine version 8.
const revisedMove = byte(command.SideCoordd) + 1

func newMoveTable(j *table.Journal) *table.Map[string, moveRecord] {
	return table.NewMap(j, 48, strings.Compare, func(c *canonical.Coder, name *string, r *moveRecord) {
		c.Text(name)
		c.Text(&r.redis)
		c.Byte(&r.database, command.MaxDatabases-1)
		canonical.List(c, &r.prefixes, func(c *canonical.Coder, prefix *string) { c.Text(prefix) })
		tag := byte(r.side)
		if r.revision != 0 {
			tag += revisedMove
		}
		c.Byte(&tag, 2*revisedMove-1)
		if !c.Writing {
			r.side = command.MoveSide(tag % revisedMove)
		}
		c.Uint((*uint64)(&r.created))
		c.Uint((*uint64)(&r.since))
		c.Uint(&r.attempt)
		if tag >= revisedMove {
			c.Texts(&r.pending)
			c.Uint(&r.revision)
			if r.revision == 0 {
				c.Fail()
			}
		}
	})
}

func registerMoves() {
	writes((*effects).createMove)
	reads((*view).moveInfo, oneRow)
	writes((*effects).beginMove)
	writes((*effects).putMoved)
	writes((*effects).flipMove)
	writes((*effects).deleteMove)
	writes((*effects).stageMove)
	writes((*effects).takeMove)
}

func (r moveRecord) covers(name command.Name) bool {
	return name.Database == r.database &&
		(StartsWithAny(name.Key, r.prefixes) || StartsWithAny(name.Key, r.pending))
}

// sideOf returns the service that serves one of the move's keys.
func (r moveRecord) sideOf(key string) command.MoveSide {
	if r.side == command.SideCoordd && StartsWithAny(key, r.pending) &&
		!StartsWithAny(key, r.prefixes) {
		return command.SideRedis
	}
	return r.side
}

func moveLock(move string) nameKey {
	return keyOf(command.Name{Key: command.MoveLockPrefix + move})
}

func (e *effects) createMove(op command.MoveCreate) command.Reply {
	s := e.m.state
	if problem := s.checkMove(op); problem != nil {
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
		tooMany("moves", s.moves.Len()+1, command.MaxMoves), s.overlappingMove(op.Move, record),
	); problem != nil {
		return *problem
	}
	if s.atLeast(versions.Isolation) {
		if problem := s.secondMove(op.Redis); problem != nil {
			return *problem
		}
	}
	if problem := s.nameInUse(record, moveRecord{}); problem != nil {
		return *problem
	}
	s.moves.Put(op.Move, record)
	return record.reply(op.Move)
}

// maxMovePrefixes returns how many prefixes one move may have at the state's version.
func (s *state) maxMovePrefixes() int {
	if s.atLeast(versions.Failures) {
		return command.MaxMovePrefixes
	}
	return 512
}

// checkMove refuses settings that no move can have.
func (s *state) checkMove(op command.MoveCreate) *command.Reply {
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
	case len(op.Prefixes) == 0 || len(op.Prefixes) > s.maxMovePrefixes():
		return refuse("a move has 1 to %d prefixes", s.maxMovePrefixes())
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
func (s *state) overlappingMove(own string, record moveRecord) (problem *command.Reply) {
	s.moves.All(func(move string, old moveRecord) bool {
		others := slices.Concat(old.prefixes, old.pending)
		for _, prefix := range record.prefixes {
			if other, found := overlapping(prefix, others); found && move != own {
				problem = new(command.Errorf(command.CodeConflict,
					"the prefix %s overlaps %s of move %s", quote(prefix), quote(other), quote(move)))
				return false
			}
		}
		return true
	})
	return problem
}

// nameInUse refuses a record that covers an existing name, unless old covers it too. It visits the
// whole database, because names are ordered by hash.
func (s *state) nameInUse(record, old moveRecord) (problem *command.Reply) {
	s.names.From(nameKey{database: record.database}, func(key nameKey, _ nameRecord) bool {
		s.meter.count(effortOfVisit + effort(len(record.prefixes)))
		if record.covers(key.name()) && !old.covers(key.name()) {
			problem = new(command.Errorf(command.CodeConflict,
				"coordd already has the name %s; a move needs prefixes that coordd does not use",
				quote(key.key)))
		}
		return problem == nil && key.database == record.database
	})
	return problem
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
	array := func(prefixes []string) command.Reply {
		replies := make([]command.Reply, len(prefixes))
		for i, prefix := range prefixes {
			replies[i] = text(prefix)
		}
		return command.Array(replies...)
	}
	fields := []command.Reply{
		text("move"), text(move), text("side"), text(r.side.String()), text("redis"), text(r.redis),
		text("database"), command.Integer(int64(r.database)),
		text("prefixes"), array(r.prefixes),
		text("created"), command.Integer(int64(r.created)),
		text("since"), command.Integer(int64(r.since)),
		text("attempt"), command.Integer(int64(r.attempt)),
	}
	if r.revision != 0 {
		fields = append(fields, text("pending"), array(r.pending),
			text("revision"), command.Integer(int64(r.revision)))
	}
	return command.Map(fields...)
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
	side := record.side
	if len(names) == 1 {
		side = record.sideOf(names[0].Key)
	}
	switch {
	case side != command.SideRedis:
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
	if problem := e.checkMoveHold(op.Move, op.Hold); problem != nil {
		return *problem
	}
	record.side, record.since = op.Side, s.token()
	s.moves.Put(op.Move, record)
	return record.reply(op.Move)
}

// checkMoveHold refuses a token that is not the current exclusive hold of the move's lock.
func (e *effects) checkMoveHold(move string, token command.Token) *command.Reply {
	s, key := e.m.state, e.meet(command.MoveLockPrefix+move)
	_, hold, held := s.holdOf(key, command.HoldRef{Token: token})
	if _, _, ended := s.endOf(hold); !held || ended || hold.mode != command.Exclusive {
		return new(command.Errorf(command.CodeNotHeld,
			"%s is not held exclusively with token %d", quote(key.key), token))
	}
	return nil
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
