package fsm

import (
	"strconv"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/versions"
)

// collection looks up a name to read its elements. A name that is held natively or reserved appears
// empty, so a script that checks for ownership finds that it is not the holder.
func (v *view) collection(name command.Name, of command.Collection) (parts, *command.Reply) {
	record := v.look(name)
	switch {
	case record.holding == holding(of):
		return *record.parts, nil
	case record.isRedis():
		wrong := wrongType()
		return parts{}, &wrong
	}
	return parts{}, nil
}

func (v *view) collectionSize(op command.CollectionSize) command.Reply {
	found, problem := v.collection(op.Name, op.Type)
	if problem != nil {
		return *problem
	}
	return command.Integer(int64(found.size))
}

func (v *view) readMembers(op command.Members) command.Reply {
	found, problem := v.collection(op.Name, op.Type)
	if problem != nil {
		return *problem
	}
	replies := make([]command.Reply, len(op.Members))
	for i, member := range op.Members {
		v.countEffort(effortOfLookup)
		record, exists := v.s.members.Get(memberKeyOf(found.id, member))
		switch {
		case op.Form == command.MemberExists:
			replies[i] = command.Bool(exists)
		case op.Form == command.MemberLength:
			replies[i] = command.Integer(int64(len(record.value)))
		case exists:
			replies[i] = valueOf(op.Type, record)
		}
	}
	if !op.Many && len(replies) == 1 {
		return replies[0]
	}
	return v.array(replies)
}

// valueOf returns a member's value or score as a reply.
func valueOf(of command.Collection, record memberRecord) command.Reply {
	if of == command.SortedSet {
		return command.Double(formatScore(scoreOf(record)))
	}
	return command.Bulk(record.value)
}

// countReplyMember is countReply for a member and, optionally, its value.
func (v *view) countReplyMember(key memberKey, record memberRecord, withValue bool) bool {
	if withValue {
		return v.countReplyBytes(len(key.member) + len(record.value))
	}
	return v.countReplyBytes(len(key.member))
}

// eachMember iterates over the members of a collection, starting at from, until yield returns
// false.
func (v *view) eachMember(from memberKey, yield func(memberKey, memberRecord) bool) {
	v.s.members.From(from, func(key memberKey, record memberRecord) bool {
		return key.collection == from.collection && v.visit(1) && yield(key, record)
	})
}

func (v *view) listMembers(op command.MemberList) command.Reply {
	found, problem := v.collection(op.Name, op.Type)
	if problem != nil {
		return *problem
	}
	var replies []command.Reply
	fits := true
	add := func(reply command.Reply) {
		replies = append(replies, reply)
		fits = fits && v.countReply(&reply)
	}
	v.eachMember(memberKey{collection: found.id}, func(key memberKey, record memberRecord) bool {
		if op.Part != command.MemberValues {
			add(v.copied(key.member))
		}
		if op.Part != command.MemberNames {
			add(valueOf(op.Type, record))
		}
		return fits
	})
	switch {
	case !fits:
		return answerTooLarge()
	case op.Type == command.MemberSet:
		return command.Distinct(replies...)
	case op.Part == command.MemberPairs:
		return command.Map(replies...)
	}
	return command.Array(replies...)
}

// scanMembers is scan for the members of one name.
func (v *view) scanMembers(op command.MemberScan) command.Reply {
	found, problem := v.collection(op.Name, op.Type)
	if problem != nil {
		return *problem
	}
	if op.Cursor >= 1<<(64-cursorShift) {
		return command.Array(text("0"), command.Array())
	}
	limit := min(max(op.Count, 1), command.MaxScanCount)
	var replies []command.Reply
	var next, last uint64
	var visited int64
	fits := true
	from := memberKey{collection: found.id, hash: op.Cursor << cursorShift}
	v.eachMember(from, func(key memberKey, record memberRecord) bool {
		cursor := key.hash >> cursorShift
		if visited >= limit && cursor != last {
			next = cursor
			return false
		}
		visited, last = visited+1, cursor
		if op.Match != "" && !v.matches(op.Match, key.member) {
			return true
		}
		replies = append(replies, v.copied(key.member))
		if !op.Bare && op.Type != command.MemberSet {
			value := valueOf(op.Type, record)
			value.Type = command.ReplyBulk // Redis returns a string here, even in RESP3
			replies = append(replies, value)
		}
		fits = v.countReplyMember(key, record, !op.Bare)
		return fits
	})
	if !fits {
		return answerTooLarge()
	}
	return command.Array(text(strconv.FormatUint(next, 10)), command.Array(replies...))
}

func (v *view) randomMembers(op command.MemberRandom) command.Reply {
	found, problem := v.collection(op.Name, op.Type)
	if problem != nil {
		return *problem
	}
	first := v.s.members.Rank(memberKey{collection: found.id})
	random := prng(op.Seed ^ v.seed)
	if !op.Many {
		if found.size == 0 {
			return command.Nil()
		}
		key, _, _ := v.s.members.At(first + random.intN(int(found.size)))
		return v.copied(key.member)
	}
	var replies []command.Reply
	for _, index := range random.sample(int(found.size), op.Count) {
		if !v.visit(1) {
			break
		}
		key, record, _ := v.s.members.At(first + index)
		replies = append(replies, v.copied(key.member))
		if op.Pairs {
			replies = append(replies, valueOf(op.Type, record))
		}
		if !v.countReplyMember(key, record, op.Pairs) {
			return answerTooLarge()
		}
	}
	if op.Pairs {
		return command.Pairs(replies...)
	}
	return command.Array(replies...)
}

func (s *reader) memberListRows(op command.MemberList) int { return 1 + s.sizeOf(op.Name) }

func (s *reader) memberScanRows(op command.MemberScan) int {
	return s.scanPageRows(op.Count, s.sizeOf(op.Name))
}

func (s *reader) memberRandomRows(op command.MemberRandom) int {
	if op.Count > 0 && s.atLeast(versions.CompactLocks) {
		return int(min(op.Count, int64(1+s.sizeOf(op.Name)))) // each member at most once
	}
	return int(max(1, op.Count, -op.Count))
}
