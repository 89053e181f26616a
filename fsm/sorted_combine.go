package fsm

import (
	"cmp"
	"math"
	"slices"

	"github.com/coordd/coordd/fsm/command"
)

// source is an input of a combination: a sorted set or a set.
type source struct {
	parts
	weight float64
	plain  bool // a set, whose members have the score 1
}

func (s source) score(record memberRecord) float64 {
	if s.plain {
		return s.weight
	}
	return float64(s.weight * scoreOf(record))
}

// scored is a member of a combination.
type scored struct {
	member string
	score  float64
}

// sources looks up the inputs. Except for a difference, it sorts them by size: the smallest bounds
// the work, and Redis adds scores in this order.
func (v *view) sources(op command.SortedCombine) ([]source, *command.Reply) {
	all := make([]source, len(op.Names))
	for i, name := range op.Names {
		all[i].weight = 1
		if i < len(op.Weights) {
			all[i].weight = float64(op.Weights[i])
		}
		of := command.SortedSet
		if v.look(name).holding == holding(command.MemberSet) {
			of, all[i].plain = command.MemberSet, true
		}
		var problem *command.Reply
		if all[i].parts, problem = v.collection(name, of); problem != nil {
			return nil, problem
		}
	}
	if op.How != command.Difference {
		slices.SortStableFunc(all, func(a, b source) int { return cmp.Compare(a.size, b.size) })
	}
	return all, nil
}

// combineScores returns the members of a combination, ordered by score.
func (v *view) combineScores(op command.SortedCombine) ([]scored, *command.Reply) {
	all, problem := v.sources(op)
	if problem != nil || len(all) == 0 {
		return nil, problem
	}
	var members []scored
	if op.How == command.Union {
		members = v.unionScores(all, op.Aggregate)
	} else {
		members = v.filterFirst(all, op)
	}
	if !op.Counted {
		slices.SortFunc(members, func(a, b scored) int {
			return compareScores(scoreKey{0, a.score, a.member}, scoreKey{0, b.score, b.member})
		})
	}
	return members, nil
}

func (v *view) unionScores(all []source, how command.Aggregate) (members []scored) {
	indexes := map[string]int{}
	for _, from := range all {
		v.eachMember(memberKey{collection: from.id}, func(key memberKey, record memberRecord) bool {
			v.countEffort(effortOfCombining(key.member))
			score := zeroIfNaN(from.score(record))
			if index, exists := indexes[key.member]; exists {
				members[index].score = aggregate(how, members[index].score, score)
				return true
			}
			indexes[key.member] = len(members)
			members = append(members, scored{key.member, score})
			return true
		})
	}
	return members
}

// filterFirst returns the members of the first source that are in all other sources (intersection)
// or in none (difference).
func (v *view) filterFirst(all []source, op command.SortedCombine) (members []scored) {
	v.eachMember(memberKey{collection: all[0].id}, func(key memberKey, record memberRecord) bool {
		score := zeroIfNaN(all[0].score(record))
		for _, other := range all[1:] {
			key.collection = other.id
			v.countEffort(effortOfLookup + effortOfBytes(len(key.member)))
			record, exists := v.s.members.Get(key)
			if exists != (op.How == command.Intersection) {
				return true
			}
			if exists {
				score = aggregate(op.Aggregate, score, other.score(record))
			}
		}
		v.countEffort(effortOfCombining(key.member))
		members = append(members, scored{key.member, score})
		return op.Limit == 0 || int64(len(members)) < op.Limit
	})
	return members
}

// effortOfCombining returns the effort of sorting one member into a combination and returning it.
func effortOfCombining(member string) effort {
	return 2*effortOfLookup + 2*effortOfBytes(len(member))
}

// zeroIfNaN replaces NaN, which results from infinity times 0 or infinity minus infinity, by 0.
func zeroIfNaN(score float64) float64 {
	if math.IsNaN(score) {
		return 0
	}
	return score
}

func aggregate(how command.Aggregate, score, other float64) float64 {
	switch {
	case how == command.ScoreSum:
		return zeroIfNaN(score + other)
	case how == command.ScoreMin && other < score, how == command.ScoreMax && other > score:
		return other
	}
	return score
}

func (v *view) sortedCombine(op command.SortedCombine) command.Reply {
	members, problem := v.combineScores(op)
	switch {
	case problem != nil:
		return *problem
	case op.Counted:
		return command.Integer(int64(len(members)))
	}
	replies := make([]command.Reply, 0, 2*len(members))
	for _, each := range members {
		replies = append(replies, text(each.member))
		if !v.countReply(&replies[len(replies)-1]) {
			return answerTooLarge()
		}
		if op.Scores {
			replies = append(replies, command.Double(formatScore(each.score)))
		}
	}
	if op.Scores {
		return command.Pairs(replies...)
	}
	return command.Array(replies...)
}

func (e *effects) sortedCombineStore(op command.SortedCombineStore) command.Reply {
	if problem := e.spendOn(op.Names); problem != nil {
		return *problem
	}
	members, problem := e.view().combineScores(command.SortedCombine{
		Names: op.Names, How: op.How, Weights: op.Weights, Aggregate: op.Aggregate,
	})
	if problem != nil {
		return *problem
	}
	reply := e.replace(op.To, command.SortedSet, len(members), func(record *nameRecord) {
		for _, each := range members {
			e.putScore(record, []byte(each.member), each.score)
		}
	})
	if !reply.IsError() {
		e.notifyFilled(keyOf(op.To), int64(len(members)))
	}
	return reply
}

func (s *reader) sortedCombineRows(op command.SortedCombine) int {
	return 1 + s.weightedRows(s.sizeOfAll(op.Names), rowsPerCombined)
}
