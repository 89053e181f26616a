package fsm

import (
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/versions"
)

func (e *effects) setAdd(op command.SetAdd) command.Reply {
	key, record, problem := e.openCollection(op.Name, command.MemberSet)
	if problem == nil {
		problem = roomFor(record, len(op.Members))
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
		e.keepCollection(key, record)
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
	if problem := e.spend(s.weighed(int(count), rowsPerPopped)); problem != nil {
		return *problem
	}
	record = e.beginCollection(key, record, command.MemberSet)
	first := s.members.rank(memberKey{collection: record.parts.id})
	dice := dice(op.Seed ^ e.view().seed)
	members := make([]command.Reply, 0, count)
	for _, place := range dice.choose(int(record.parts.size), count) {
		member, _, _ := s.members.at(first + place)
		s.meter.count(effortOfLookup + effortOfBytes(len(member.member)))
		members = append(members, text(member.member))
	}
	for _, member := range members {
		e.removeMember(&record, member.Text)
	}
	if len(members) > 0 {
		e.keepCollection(key, record)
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
		problem = roomFor(to, 1)
	}
	if problem != nil {
		return *problem
	}
	there := e.m.state.members.has(memberKeyOf(from.parts.id, op.Member))
	if !there || fromKey == toKey {
		return command.Bool(there)
	}
	from = e.beginCollection(fromKey, from, command.MemberSet)
	e.removeMember(&from, op.Member)
	e.keepCollection(fromKey, from)
	to = e.beginCollection(toKey, to, command.MemberSet)
	e.putMember(&to, op.Member, nil)
	e.keepCollection(toKey, to)
	return command.Integer(1)
}

// combine lists the members of a combination of sets, at most so many unless that is 0, in an order
// that is the same on every machine.
func (v *view) combine(
	names []command.Name,
	how command.Combination,
	most int64,
) ([]string, *command.Reply) {
	sets := make([]parts, len(names))
	for i, name := range names {
		var problem *command.Reply
		if sets[i], problem = v.collection(name, command.MemberSet); problem != nil {
			return nil, problem
		}
	}
	if how == command.Intersection {
		for i := range sets { // the smallest set bounds what must be looked at
			if sets[i].size < sets[0].size {
				sets[0], sets[i] = sets[i], sets[0]
			}
		}
	}
	walked := sets[:1]
	if how == command.Union {
		walked = sets
	}
	var members []string
	for i, set := range walked {
		v.eachMember(memberKey{collection: set.id}, func(key memberKey, _ memberRecord) bool {
			others := sets[1:]
			if how == command.Union {
				others = sets[:i] // whose members are listed already
			}
			if v.belongs(key, others, how) {
				members = append(members, key.member)
			}
			return most == 0 || int64(len(members)) < most
		})
	}
	return members, nil
}

// belongs reports whether a member of one set is part of the combination, by the other sets.
func (v *view) belongs(key memberKey, others []parts, how command.Combination) bool {
	for _, other := range others {
		key.collection = other.id
		v.exert(effortOfLookup + effortOfBytes(len(key.member)))
		if v.s.members.has(key) != (how == command.Intersection) {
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
		if !v.adds(&replies[i]) || v.long {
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

// replace gives a name a new collection, in place of whatever it holds, and answers how many
// elements that has. Without elements the name is gone.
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
	switch {
	case problem != nil:
		return *problem
	case size == 0 && old.isRedis():
		e.end(key, old, ReasonOverwritten)
		return command.Integer(0)
	case size == 0:
		return command.Integer(0)
	}
	if old.isRedis() {
		e.ends(key, old, ReasonOverwritten)
		e.m.state.abandon(old)
		old.parts = nil
	}
	record := e.beginCollection(key, old, of)
	fill(&record)
	e.keepCollection(key, record)
	return command.Integer(int64(record.parts.size))
}

func (s *state) setCombineRows(op command.SetCombine) int { return 1 + s.sizeOfAll(op.Names) }
