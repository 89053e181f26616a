package fsm

import (
	"math"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/coordd/coordd/fsm/command"
)

// A sorted set has each member twice: by name with its score, and by score.

// putScore gives a member a score. Only one that comes into being is granted to an owner.
func (e *effects) putScore(record *nameRecord, member []byte, score float64) (added, changed bool) {
	s := e.m.state
	key := memberKeyOf(record.parts.id, member)
	s.meter.count(effortOfWrite + effortOfBytes(len(member)))
	old, there := s.members.get(key)
	switch {
	case there && scoreOf(old) == score:
		return false, false
	case there:
		s.scores.remove(scoreKey{key.collection, scoreOf(old), key.member})
		e.alterMember(key, old, scoreValue(score))
	default:
		e.putMember(record, member, scoreValue(score))
	}
	s.scores.put(scoreKey{key.collection, score, key.member}, none{})
	return !there, there
}

func (e *effects) sortedAdd(op command.SortedAdd) command.Reply {
	key, record, problem := e.openCollection(op.Name, command.SortedSet)
	if problem == nil {
		problem = roomFor(record, len(op.Members))
	}
	switch {
	case problem != nil:
		return *problem
	case record.parts != nil || op.Condition != command.IfPresent:
	case op.Reply == command.SortedReplyScore:
		return command.Nil()
	default:
		return command.Integer(0)
	}
	record = e.beginCollection(key, record, command.SortedSet)
	var added, changed int64
	last := command.Nil()
	for _, each := range op.Members {
		score, admitted := e.admitScore(op, &record, each)
		switch {
		case math.IsNaN(score):
			return command.Errorf(command.CodeGeneric, "resulting score is not a number (NaN)")
		case !admitted:
			continue
		}
		isNew, isChanged := e.putScore(&record, each.Member, score)
		if isNew {
			added++
		}
		if isChanged {
			changed++
		}
		last = command.Double(spellScore(score))
	}
	if added+changed > 0 {
		e.keepCollection(key, record)
	}
	e.filled(key, added)
	switch op.Reply {
	case command.SortedReplyScore:
		return last
	case command.SortedReplyChanged:
		return command.Integer(added + changed)
	}
	return command.Integer(added)
}

// admitScore is the score that a member is to get, and whether the conditions allow it.
func (e *effects) admitScore(
	op command.SortedAdd,
	record *nameRecord,
	wanted command.ScoredMember,
) (score float64, admitted bool) {
	old, there := e.m.state.members.get(memberKeyOf(record.parts.id, wanted.Member))
	score = float64(wanted.Score)
	if !there {
		return score, op.Condition != command.IfPresent
	}
	present := scoreOf(old)
	if op.Condition == command.IfAbsent {
		return score, false
	}
	if op.Reply == command.SortedReplyScore {
		score += present
	}
	switch op.Only {
	case command.IfGreater:
		return score, score > present
	case command.IfLess:
		return score, score < present
	}
	return score, true
}

// resolve finds the part of a sorted set that a span means: the rank of its first member in the
// order of scores, and how many there are.
func (s *state) resolve(of parts, span command.Span) (first, count int) {
	size := int(of.size)
	if size == 0 {
		return 0, 0
	}
	if span.By == command.ByRank {
		first, count = rangeOf(span.Min.Rank, span.Max.Rank, size)
		if span.Reverse {
			first = size - first - count
		}
		return first, count
	}
	base := s.scores.rank(lowestScore(of.id))
	rank := func(score float64, member string) int {
		return s.scores.rank(scoreKey{of.id, score, member}) - base
	}
	low, high := 0, size
	if span.By == command.ByScore {
		low, high = scoreRanks(span, size, rank)
	} else {
		lowest, _, _ := s.scores.at(base)
		if span.Min.Beyond == 0 {
			low = rank(lowest.score, behindIf(span.Min.Open, span.Min.Bytes))
		}
		if span.Max.Beyond == 0 {
			high = rank(lowest.score, behindIf(!span.Max.Open, span.Max.Bytes))
		}
		if span.Min.Beyond > 0 || span.Max.Beyond < 0 {
			return 0, 0
		}
	}
	if low >= high {
		return 0, 0
	}
	return limited(span, low, high-low)
}

// scoreRanks are the ranks between which the members with the scores of a span lie.
func scoreRanks(span command.Span, size int, rank func(float64, string) int) (low, high int) {
	above := func(score float64) int {
		if math.IsInf(score, 1) {
			return size
		}
		return rank(math.Nextafter(score, math.Inf(1)), "")
	}
	lowest, highest := float64(span.Min.Score), float64(span.Max.Score)
	if low = rank(lowest, ""); span.Min.Open {
		low = above(lowest)
	}
	if high = above(highest); span.Max.Open {
		high = rank(highest, "")
	}
	return low, high
}

// behindIf is the text, or the next one in the order of bytes.
func behindIf(behind bool, text []byte) string {
	if behind {
		return string(text) + "\x00"
	}
	return string(text)
}

// limited applies the offset and the count of a span.
func limited(span command.Span, first, count int) (int, int) {
	if span.Offset < 0 || span.Offset >= int64(count) {
		return 0, 0
	}
	rest := count - int(span.Offset)
	if span.Count >= 0 {
		rest = int(min(int64(rest), span.Count))
	}
	if span.Reverse {
		return first + count - int(span.Offset) - rest, rest
	}
	return first + int(span.Offset), rest
}

// eachScored walks members by rank, in the order of scores or against it.
func (s *state) eachScored(
	of parts,
	first, count int,
	reverse bool,
	yield func(member string, score float64) bool,
) {
	if count == 0 {
		return
	}
	step := func(key scoreKey, _ none) bool {
		if key.collection != of.id || count == 0 {
			return false
		}
		count--
		s.meter.count(effortOfBytes(len(key.member)))
		return yield(key.member, key.score)
	}
	base := s.scores.rank(lowestScore(of.id))
	if reverse {
		from, _, _ := s.scores.at(base + first + count - 1)
		s.scores.before(from, step)
		return
	}
	from, _, _ := s.scores.at(base + first)
	s.scores.from(from, step)
}

func (v *view) sortedRange(op command.SortedRange) command.Reply {
	found, problem := v.collection(op.Name, command.SortedSet)
	if problem != nil {
		return *problem
	}
	first, count := v.s.resolve(found, op.Span)
	if op.Counted {
		return command.Integer(int64(count))
	}
	room := min(count, command.MaxRowsPerCommand)
	if op.Scores {
		room *= 2
	}
	replies, fits := slices.Grow([]command.Reply(nil), max(room, 0)), true
	v.s.eachScored(found, first, count, op.Span.Reverse, func(member string, score float64) bool {
		replies = append(replies, v.copied(member))
		fits = v.adds(&replies[len(replies)-1])
		if op.Scores {
			replies = append(replies, command.Double(spellScore(score)))
		}
		return fits && v.visit(1)
	})
	switch {
	case !fits:
		return answerTooLarge()
	case op.Scores:
		return command.Pairs(replies...)
	}
	return command.Array(replies...)
}

func (v *view) sortedRank(op command.SortedRank) command.Reply {
	found, problem := v.collection(op.Name, command.SortedSet)
	if problem != nil {
		return *problem
	}
	record, there := v.s.members.get(memberKeyOf(found.id, op.Member))
	switch {
	case !there && op.Score:
		return command.NilArray()
	case !there:
		return command.Nil()
	}
	score := scoreOf(record)
	rank := v.s.scores.rank(scoreKey{found.id, score, string(op.Member)}) -
		v.s.scores.rank(lowestScore(found.id))
	if op.Reverse {
		rank = int(found.size) - 1 - rank
	}
	if op.Score {
		return command.Array(command.Integer(int64(rank)), command.Double(spellScore(score)))
	}
	return command.Integer(int64(rank))
}

// takeScored takes members out by rank, and answers them with their scores.
func (e *effects) takeScored(
	record *nameRecord,
	first, count int,
	reverse bool,
) (taken []command.Reply) {
	taken = make([]command.Reply, 0, 2*count)
	e.m.state.eachScored(*record.parts, first, count, reverse,
		func(member string, score float64) bool {
			taken = append(taken, text(member), command.Double(spellScore(score)))
			return true
		})
	for i := 0; i < len(taken); i += 2 {
		e.removeMember(record, taken[i].Text)
	}
	return taken
}

// cutScored removes so many members of a sorted set, from a rank on.
func (s *state) cutScored(from *parts, first, count int) {
	s.meter.count(effort(count) * effortOfRemoval)
	keys := make([]scoreKey, 0, count)
	s.eachScored(*from, first, count, false, func(member string, score float64) bool {
		keys = append(keys, scoreKey{from.id, score, member})
		return true
	})
	s.scores.expect(count)
	s.members.expect(count)
	for _, key := range keys {
		s.scores.remove(key)
		s.members.remove(memberKey{from.id, xxhash.Sum64String(key.member), key.member})
	}
	from.size -= uint32(len(keys))
}

func (e *effects) sortedCut(op command.SortedCut) command.Reply {
	key, record, problem := e.openCollection(op.Name, command.SortedSet)
	switch {
	case problem != nil:
		return *problem
	case record.parts == nil:
		return command.Integer(0)
	}
	first, count := e.m.state.resolve(*record.parts, op.Span)
	switch {
	case count == 0:
		return command.Integer(0)
	case count == int(record.parts.size):
		e.end(key, record, ReasonDeleted)
		return command.Integer(int64(count))
	}
	if problem := e.spend(e.m.state.weighed(count, rowsPerCut)); problem != nil {
		return *problem
	}
	record = e.beginCollection(key, record, command.SortedSet)
	e.m.state.cutScored(record.parts, first, count)
	e.keepCollection(key, record)
	return command.Integer(int64(count))
}

func (e *effects) sortedStore(op command.SortedStore) command.Reply {
	e.touch(keyOf(op.From))
	found, problem := e.view().collection(op.From, command.SortedSet)
	if problem != nil {
		return *problem
	}
	first, count := e.m.state.resolve(found, op.Span)
	if problem := e.spend(count); problem != nil {
		return *problem
	}
	members := make([]command.ScoredMember, 0, count)
	e.m.state.eachScored(found, first, count, false, func(member string, score float64) bool {
		members = append(members, command.ScoredMember{
			Member: []byte(member), Score: command.Score(score),
		})
		return true
	})
	reply := e.replace(op.To, command.SortedSet, count, func(record *nameRecord) {
		for _, each := range members {
			e.putScore(record, each.Member, float64(each.Score))
		}
	})
	if !reply.IsError() {
		e.filled(keyOf(op.To), int64(count))
	}
	return reply
}

func (e *effects) sortedPop(op command.SortedPop) command.Reply {
	for _, name := range op.Names {
		key, record, problem := e.openCollection(name, command.SortedSet)
		switch {
		case problem != nil:
			return *problem
		case record.parts == nil:
			continue
		}
		size := int(record.parts.size)
		count := int(min(op.Count, int64(size)))
		if problem := e.spend(e.m.state.weighed(count, rowsPerPopped)); problem != nil {
			return *problem
		}
		if count == 0 {
			break
		}
		first := 0
		if op.Max {
			first = size - count
		}
		record = e.beginCollection(key, record, command.SortedSet)
		taken := e.takeScored(&record, first, count, op.Max)
		e.keepCollection(key, record)
		return poppedScores(op.Reply, name, taken)
	}
	if op.Reply == command.PopOne || op.Reply == command.PopMany {
		return command.Array()
	}
	return command.NilArray()
}

// poppedScores answers members that were taken out, each with its score behind it.
func poppedScores(shape command.PopReply, name command.Name, taken []command.Reply) command.Reply {
	switch shape {
	case command.PopMany:
		return command.Pairs(taken...)
	case command.PopNamedOne:
		return command.Array(text(name.Key), taken[0], taken[1])
	case command.PopNamed:
		pairs := make([]command.Reply, 0, len(taken)/2)
		for i := 0; i < len(taken); i += 2 {
			pairs = append(pairs, command.Array(taken[i], taken[i+1]))
		}
		return command.Array(text(name.Key), command.Array(pairs...))
	}
	return command.Array(taken...)
}

func (s *state) sortedRangeRows(op command.SortedRange) int {
	record, _ := s.names.get(keyOf(op.Name))
	if record.holding != holdingSortedSet || op.Counted {
		return 1
	}
	_, count := s.resolve(*record.parts, op.Span)
	if op.Scores {
		count = s.weighed(count, rowsPerScore)
	}
	return 1 + count
}
