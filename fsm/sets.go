package fsm

import (
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/versions"
)

func (e *effects) setAdd(op command.SetAdd) command.Reply {
	key, record, problem := e.openCollection(op.Name, command.MemberSet)
	if problem == nil {
		problem = checkCapacity(record, len(op.Members))
	}
	if problem != nil {
		return *problem
	}
	record = e.beginCollection(key, record, command.MemberSet)
	var added int64
	for _, member := range op.Members {
		if e.putMember(&record, member, nil) {
			added++
		}
	}
	if added > 0 {
		e.storeCollection(key, record)
	}
	return command.Integer(added)
}

func (e *effects) setPop(op command.SetPop) command.Reply {
	key, record, problem := e.openCollection(op.Name, command.MemberSet)
	switch {
	case problem != nil:
		return *problem
	case record.parts == nil && op.Many:
		return command.Distinct()
	case record.parts == nil:
		return command.Nil()
	}
	s := e.m.state
	count := min(op.Count, int64(record.parts.size))
	if problem := e.spend(s.weightedRows(int(count), rowsPerPopped)); problem != nil {
		return *problem
	}
	record = e.beginCollection(key, record, command.MemberSet)
	first := s.members.Rank(memberKey{collection: record.parts.id})
	random := prng(op.Seed ^ e.view().seed)
	members := make([]command.Reply, 0, count)
	for _, index := range random.sample(int(record.parts.size), count) {
		member, _, _ := s.members.At(first + index)
		s.meter.count(effortOfLookup + effortOfBytes(len(member.member)))
		members = append(members, text(member.member))
	}
	for _, member := range members {
		e.removeMember(&record, member.Text)
	}
	if len(members) > 0 {
		e.storeCollection(key, record)
	}
	if op.Many {
		return command.Distinct(members...)
	}
	return members[0]
}

func (e *effects) setMove(op command.SetMove) command.Reply {
	fromKey, from, problem := e.openCollection(op.From, command.MemberSet)
	switch {
	case problem != nil:
		return *problem
	case from.parts == nil:
		return command.Integer(0)
	}
	toKey, to, problem := e.openCollection(op.To, command.MemberSet)
	if problem == nil {
		problem = checkCapacity(to, 1)
	}
	if problem != nil {
		return *problem
	}
	exists := e.m.state.members.Has(memberKeyOf(from.parts.id, op.Member))
	if !exists || fromKey == toKey {
		return command.Bool(exists)
	}
	from = e.beginCollection(fromKey, from, command.MemberSet)
	e.removeMember(&from, op.Member)
	e.storeCollection(fromKey, from)
	to = e.beginCollection(toKey, to, command.MemberSet)
	// An unchanged destination must not fail a WATCH. Earlier versions gave it a new revision.
	if e.putMember(&to, op.Member, nil) || !e.m.state.atLeast(versions.Capacity) {
		e.storeCollection(toKey, to)
	}
	return command.Integer(1)
}

// combine returns the members of a combination of sets in a deterministic order. limit caps their
// number unless it is 0.
func (v *view) combine(
	names []command.Name,
	how command.Combination,
	limit int64,
) ([]string, *command.Reply) {
	sets := make([]parts, len(names))
	for i, name := range names {
		var problem *command.Reply
		if sets[i], problem = v.collection(name, command.MemberSet); problem != nil {
			return nil, problem
		}
	}
	if how == command.Intersection {
		for i := range sets { // iterate over the smallest set
			if sets[i].size < sets[0].size {
				sets[0], sets[i] = sets[i], sets[0]
			}
		}
	}
	iterated := sets[:1]
	if how == command.Union {
		iterated = sets
	}
	var members []string
	for i, set := range iterated {
		v.eachMember(memberKey{collection: set.id}, func(key memberKey, _ memberRecord) bool {
			others := sets[1:]
			if how == command.Union {
				others = sets[:i] // their members are already in the result
			}
			if v.inCombination(key, others, how) {
				members = append(members, key.member)
			}
			return limit == 0 || int64(len(members)) < limit
		})
	}
	return members, nil
}

// inCombination reports whether a member of one set is in the combination, given the other sets.
func (v *view) inCombination(key memberKey, others []parts, how command.Combination) bool {
	for _, other := range others {
		key.collection = other.id
		v.countEffort(effortOfLookup + effortOfBytes(len(key.member)))
		if v.s.members.Has(key) != (how == command.Intersection) {
			return false
		}
	}
	return true
}

func (v *view) setCombine(op command.SetCombine) command.Reply {
	members, problem := v.combine(op.Names, op.How, op.Limit)
	switch {
	case problem != nil:
		return *problem
	case op.Counted:
		return command.Integer(int64(len(members)))
	}
	replies := make([]command.Reply, len(members))
	for i, member := range members {
		replies[i] = v.copied(member)
		if !v.countReply(&replies[i]) || v.long {
			return answerTooLarge()
		}
	}
	return command.Distinct(replies...)
}

func (e *effects) setStore(op command.SetStore) command.Reply {
	if problem := e.spendOn(op.Names); problem != nil {
		return *problem
	}
	members, problem := e.view().combine(op.Names, op.How, 0)
	if problem != nil {
		return *problem
	}
	return e.replace(op.To, command.MemberSet, len(members), func(record *nameRecord) {
		for _, member := range members {
			e.putMember(record, []byte(member), nil)
		}
	})
}

// replace overwrites a name with a new collection and replies with its size. If the size is 0, it
// deletes the name.
func (e *effects) replace(
	name command.Name,
	of command.Collection,
	size int,
	fill func(*nameRecord),
) command.Reply {
	key, old, problem := e.openUnlocked(name)
	if problem == nil && e.m.state.atLeast(versions.WeightedRows) {
		problem = e.spend(size * rowsPerStored)
	}
	if problem != nil {
		return *problem
	}
	e.m.state.dropOrigins(key)
	switch {
	case size == 0 && old.isRedis():
		e.end(key, old, ReasonOverwritten)
		return command.Integer(0)
	case size == 0:
		return command.Integer(0)
	}
	if old.isRedis() {
		e.ends(key, old, ReasonOverwritten)
		e.m.state.dropElements(old)
		old.parts = nil
	}
	record := e.beginCollection(key, old, of)
	fill(&record)
	e.storeCollection(key, record)
	return command.Integer(int64(record.parts.size))
}

func (s *reader) setCombineRows(op command.SetCombine) int { return 1 + s.sizeOfAll(op.Names) }
