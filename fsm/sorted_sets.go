package fsm

import (
	"math"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/coordd/coordd/fsm/command"
)

// A sorted set stores each member twice: in the members table with its score, and in the scores
// table.

// putScore sets a member's score. Only adding a member counts as a grant.
func (e *effects) putScore(record *nameRecord, member []byte, score float64) (added, changed bool) {
	s := e.m.state
	key := memberKeyOf(record.parts.id, member)
	s.meter.count(effortOfWrite + effortOfBytes(len(member)))
	old, exists := s.members.Get(key)
	switch {
	case exists && scoreOf(old) == score:
		e.restampMember(record, key, old)
		return false, false
	case exists:
		s.scores.Remove(scoreKey{key.collection, scoreOf(old), key.member})
		e.alterMember(key, old, scoreValue(score))
	default:
		e.putMember(record, member, scoreValue(score))
	}
	s.scores.Put(scoreKey{key.collection, score, key.member}, none{})
	return !exists, exists
}

func (e *effects) sortedAdd(op command.SortedAdd) command.Reply {
	key, record, problem := e.openCollection(op.Name, command.SortedSet)
	if problem == nil {
		problem = checkCapacity(record, len(op.Members))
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
		last = command.Double(formatScore(score))
	}
	if added+changed > 0 {
		e.storeCollection(key, record)
	}
	e.notifyFilled(key, added)
	switch op.Reply {
	case command.SortedReplyScore:
		return last
	case command.SortedReplyChanged:
		return command.Integer(added + changed)
	}
	return command.Integer(added)
}

// admitScore returns a member's new score and whether the op's conditions allow it.
func (e *effects) admitScore(
	op command.SortedAdd,
	record *nameRecord,
	wanted command.ScoredMember,
) (score float64, admitted bool) {
	old, exists := e.m.state.members.Get(memberKeyOf(record.parts.id, wanted.Member))
	score = float64(wanted.Score)
	if !exists {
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

// resolve returns the range that a span selects in a sorted set: the rank of its first member in
// ascending order, and the number of members.
func (s *reader) resolve(of parts, span command.Span) (first, count int) {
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
	base := s.scores.Rank(lowestScore(of.id))
	rank := func(score float64, member string) int {
		return s.scores.Rank(scoreKey{of.id, score, member}) - base
	}
	low, high := 0, size
	if span.By == command.ByScore {
		low, high = scoreRanks(span, size, rank)
	} else {
		lowest, _, _ := s.scores.At(base)
		if span.Min.Beyond == 0 {
			low = rank(lowest.score, successorIf(span.Min.Open, span.Min.Bytes))
		}
		if span.Max.Beyond == 0 {
			high = rank(lowest.score, successorIf(!span.Max.Open, span.Max.Bytes))
		}
		if span.Min.Beyond > 0 || span.Max.Beyond < 0 {
			return 0, 0
		}
	}
	if low >= high {
		return 0, 0
	}
	return applyLimit(span, low, high-low)
}

// scoreRanks returns the half-open range of ranks whose scores are in the span.
func scoreRanks(span command.Span, size int, rank func(float64, string) int) (low, high int) {
	above := func(score float64) int {
		if math.IsInf(score, 1) {
			return size
		}
		return rank(math.Nextafter(score, math.Inf(1)), "")
	}
	lowest, highest := float64(span.Min.Score), float64(span.Max.Score)
	low = rank(lowest, "")
	if span.Min.Open {
		low = above(lowest)
	}
	high = above(highest)
	if span.Max.Open {
		high = rank(highest, "")
	}
	return low, high
}

// successorIf returns text or, if next is set, the string that directly follows it in byte order.
func successorIf(next bool, text []byte) string {
	if next {
		return string(text) + "\x00"
	}
	return string(text)
}

// applyLimit applies the offset and the count of a span.
func applyLimit(span command.Span, first, count int) (int, int) {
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

// eachScored iterates over a range of ranks in ascending or descending order.
func (s *reader) eachScored(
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
	base := s.scores.Rank(lowestScore(of.id))
	if reverse {
		from, _, _ := s.scores.At(base + first + count - 1)
		s.scores.Before(from, step)
		return
	}
	from, _, _ := s.scores.At(base + first)
	s.scores.From(from, step)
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
	capacity := min(count, command.MaxRowsPerCommand)
	if op.Scores {
		capacity *= 2
	}
	replies, fits := slices.Grow([]command.Reply(nil), max(capacity, 0)), true
	add := func(member string, score float64) bool {
		replies = append(replies, v.copied(member))
		fits = v.countReply(&replies[len(replies)-1])
		if op.Scores {
			replies = append(replies, command.Double(formatScore(score)))
		}
		return fits && v.visit(1)
	}
	v.s.eachScored(found, first, count, op.Span.Reverse, add)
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
	record, exists := v.s.members.Get(memberKeyOf(found.id, op.Member))
	switch {
	case !exists && op.Score:
		return command.NilArray()
	case !exists:
		return command.Nil()
	}
	score := scoreOf(record)
	rank := v.s.scores.Rank(scoreKey{found.id, score, string(op.Member)}) -
		v.s.scores.Rank(lowestScore(found.id))
	if op.Reverse {
		rank = int(found.size) - 1 - rank
	}
	if op.Score {
		return command.Array(command.Integer(int64(rank)), command.Double(formatScore(score)))
	}
	return command.Integer(int64(rank))
}

// takeScored removes a range of ranks and returns the members with their scores.
func (e *effects) takeScored(
	record *nameRecord,
	first, count int,
	reverse bool,
) (taken []command.Reply) {
	taken = make([]command.Reply, 0, 2*count)
	e.m.state.eachScored(*record.parts, first, count, reverse,
		func(member string, score float64) bool {
			taken = append(taken, text(member), command.Double(formatScore(score)))
			return true
		})
	for i := 0; i < len(taken); i += 2 {
		e.removeMember(record, taken[i].Text)
	}
	return taken
}

// cutScored removes count members from a sorted set, starting at rank first.
func (s *state) cutScored(from *parts, first, count int) {
	s.meter.count(effort(count) * effortOfRemoval)
	keys := make([]scoreKey, 0, count)
	s.eachScored(*from, first, count, false, func(member string, score float64) bool {
		keys = append(keys, scoreKey{from.id, score, member})
		return true
	})
	s.scores.Expect(count)
	s.members.Expect(count)
	for _, key := range keys {
		s.scores.Remove(key)
		s.members.Remove(memberKey{from.id, xxhash.Sum64String(key.member), key.member})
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
	if problem := e.spend(e.m.state.weightedRows(count, rowsPerCut)); problem != nil {
		return *problem
	}
	record = e.beginCollection(key, record, command.SortedSet)
	e.m.state.cutScored(record.parts, first, count)
	e.storeCollection(key, record)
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
	s := e.m.state
	s.eachScored(found, first, count, false, func(member string, score float64) bool {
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
		e.notifyFilled(keyOf(op.To), int64(count))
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
		if problem := e.spend(e.m.state.weightedRows(count, rowsPerPopped)); problem != nil {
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
		e.storeCollection(key, record)
		return sortedPopReply(op.Reply, name, taken)
	}
	if op.Reply == command.PopOne || op.Reply == command.PopMany {
		return command.Array()
	}
	return command.NilArray()
}

// sortedPopReply builds the reply for popped members. In taken, each member is followed by its
// score.
func sortedPopReply(
	shape command.PopReply, name command.Name, taken []command.Reply,
) command.Reply {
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

func (s *reader) sortedRangeRows(op command.SortedRange) int {
	record, _ := s.names.Get(keyOf(op.Name))
	if record.holding != holdingSortedSet || op.Counted {
		return 1
	}
	_, count := s.resolve(*record.parts, op.Span)
	if op.Scores {
		count = s.weightedRows(count, rowsPerScore)
	}
	return 1 + count
}
