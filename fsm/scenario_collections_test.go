package fsm

import "github.com/coordd/coordd/fsm/command"

// collectionOp returns an op on any type of collection. Its names are also used for other types.
func (s *scenario) collectionOp() command.Op {
	name := s.name()
	switch s.pick(5) {
	case 0:
		return s.hashOp(name)
	case 1:
		return s.listOp(name)
	case 2:
		return s.setOp(name)
	case 3:
		return s.sortedOp(name)
	}
	return s.elementRead(name)
}

func (s *scenario) collection() command.Collection {
	return command.Hash + command.Collection(s.pick(4))
}

func (s *scenario) values() [][]byte { return [][]byte{s.value(), s.value()}[:1+s.pick(2)] }

func (s *scenario) hashOp(name command.Name) command.Op {
	switch s.pick(4) {
	case 0:
		return command.HashIncrement{Name: name, Field: s.value(), Delta: int64(s.pick(3))}
	case 1:
		return command.HashIncrementBy{Name: name, Field: s.value(), Delta: "0.5"}
	}
	return command.HashSet{
		Name:     name,
		Fields:   []command.FieldValue{{Field: s.value(), Value: s.value()}},
		IfAbsent: s.pick(3) == 0,
		Reply:    command.HashReply(s.pick(2)),
	}
}

func (s *scenario) listOp(name command.Name) command.Op {
	end := command.End(s.pick(2))
	switch s.pick(10) {
	case 0:
		return command.ListPop{
			Names: []command.Name{name, s.name()}, End: end, Count: 1, Reply: command.PopReply(s.pick(4)),
		}
	case 1:
		return command.ListMove{From: name, To: s.name(), FromEnd: end, ToEnd: command.End(s.pick(2))}
	case 2:
		return command.ListSet{Name: name, Index: int64(s.pick(5) - 2), Value: s.value()}
	case 3, 4:
		return command.ListInsert{Name: name, After: s.pick(2) == 0, Pivot: s.value(), Value: s.value()}
	case 5:
		return command.ListRemove{Name: name, Count: int64(s.pick(3) - 1), Value: s.value()}
	case 6:
		return command.ListTrim{Name: name, Start: int64(s.pick(3) - 1), End: int64(s.pick(5) - 2)}
	}
	return command.ListPush{Name: name, Items: s.values(), End: end, IfPresent: s.pick(3) == 0}
}

func (s *scenario) setOp(name command.Name) command.Op {
	switch s.pick(6) {
	case 0:
		return command.SetPop{Name: name, Seed: uint64(s.pick(9)), Count: 1, Many: s.pick(2) == 0}
	case 1:
		return command.SetMove{From: name, To: s.name(), Member: s.value()}
	case 2:
		return command.SetStore{
			To: name, Names: []command.Name{s.name(), s.name()}, How: command.Combination(s.pick(3)),
		}
	case 3:
		return command.MemberRemove{Name: name, Type: s.collection(), Members: s.values()}
	}
	return command.SetAdd{Name: name, Members: s.values()}
}

func (s *scenario) span() command.Span {
	bound := func() command.Bound {
		return command.Bound{
			Rank: int64(s.pick(5) - 2), Score: command.Score(s.pick(3)), Bytes: s.value(),
			Beyond: int64(s.pick(3) - 1), Open: s.pick(2) == 0,
		}
	}
	return command.Span{
		By: command.SortedBy(s.pick(3)), Min: bound(), Max: bound(), Reverse: s.pick(2) == 0,
		Offset: int64(s.pick(3) - 1), Count: int64(s.pick(4) - 1),
	}
}

func (s *scenario) sortedOp(name command.Name) command.Op {
	switch s.pick(8) {
	case 0:
		return command.SortedCut{Name: name, Span: s.span()}
	case 1:
		if s.pick(2) == 0 {
			return command.SortedCombineStore{
				To: name, Names: []command.Name{s.name(), s.name()}, Weights: []command.Score{2, 0.5},
				How: command.Combination(s.pick(3)), Aggregate: command.Aggregate(s.pick(3)),
			}
		}
		return command.SortedStore{To: name, From: s.name(), Span: s.span()}
	case 2:
		return command.SortedPop{
			Names: []command.Name{name, s.name()}, Max: s.pick(2) == 0, Count: 1,
			Reply: command.PopReply(s.pick(4)),
		}
	}
	return command.SortedAdd{
		Name:      name,
		Members:   []command.ScoredMember{{Score: command.Score(s.pick(3)), Member: s.value()}},
		Condition: []command.Condition{command.Always, command.IfAbsent, command.IfPresent}[s.pick(3)],
		Only:      []command.Condition{command.Always, command.IfGreater, command.IfLess}[s.pick(3)],
		Reply:     command.SortedReply(s.pick(3)),
	}
}

func (s *scenario) elementRead(name command.Name) command.Op {
	of := s.collection()
	switch s.pick(9) {
	case 0:
		return command.CollectionSize{Name: name, Type: of}
	case 1:
		return command.MemberList{Name: name, Type: of, Part: command.MemberPart(s.pick(3))}
	case 2:
		return command.MemberScan{Name: name, Type: of, Count: int64(s.pick(3))}
	case 3:
		return command.MemberRandom{
			Name: name, Type: of, Count: int64(s.pick(5) - 2), Many: s.pick(2) == 0,
		}
	case 4:
		return command.ListRange{Name: name, Start: int64(s.pick(5) - 2), End: int64(s.pick(5) - 2)}
	case 5:
		return command.SetCombine{
			Names: []command.Name{name, s.name()}, How: command.Combination(s.pick(3)),
		}
	case 6:
		return command.SortedRange{Name: name, Span: s.span(), Scores: s.pick(2) == 0}
	case 7:
		return command.SortedRank{Name: name, Member: s.value(), Reverse: s.pick(2) == 0}
	}
	return command.Members{Name: name, Type: of, Members: s.values(), Many: true}
}

// collections checks that the element rows agree with the names' records.
func (c *consistency) collections(s *state) {
	sizes := map[uint64]uint32{}
	s.members.All(func(key memberKey, record memberRecord) bool {
		sizes[key.collection]++
		if len(record.value) == 8 && s.scores.Has(scoreKey{key.collection, scoreOf(record), key.member}) {
			sizes[key.collection] += 1 << 16
		}
		return true
	})
	s.items.All(func(key itemKey, _ []byte) bool {
		sizes[key.collection]++
		return true
	})
	scores := 0
	s.names.All(func(key nameKey, record nameRecord) bool {
		if !record.isCollection() {
			c.expect(record.parts == nil, "%q has elements and is no collection", key.key)
			return true
		}
		want := record.parts.size
		if record.holding == holdingSortedSet {
			scores += int(want)
			want += want << 16
		}
		c.expect(want > 0 && sizes[record.parts.id] == want,
			"%q records %#x elements, but has %#x", key.key, want, sizes[record.parts.id])
		delete(sizes, record.parts.id)
		return true
	})
	for id := range sizes {
		c.expect(s.garbage.Has(id), "collection %d has no name and is not marked as garbage", id)
	}
	c.expect(s.garbage.Len() > 0 || scores == s.scores.Len(), "%d scores, %d expected",
		s.scores.Len(), scores)
}
