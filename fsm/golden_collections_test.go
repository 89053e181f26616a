package fsm

import (
	"fmt"

	"github.com/coordd/coordd/fsm/command"
)

// goldenCollectionOps returns every collection op. They leave collections of each type in the
// state.
func goldenCollectionOps() []command.Op {
	hash, list, set, sorted := name("golden:h"), name("golden:q"), name("golden:t"), name("golden:z")
	texts := func(texts ...string) (bytes [][]byte) {
		for _, text := range texts {
			bytes = append(bytes, []byte(text))
		}
		return bytes
	}
	both := func(name command.Name, to string) []command.Name {
		return []command.Name{name, {Key: to}}
	}
	scored := []command.ScoredMember{
		{Score: 1.5, Member: []byte("a")}, {Score: -2, Member: []byte("b")},
		{Score: 7, Member: []byte("c")},
	}
	span := command.Span{By: command.ByScore, Max: command.Bound{Score: 9, Open: true}, Count: -1}
	first := command.Span{By: command.ByBytes, Max: command.Bound{Bytes: []byte("b")}, Reverse: true,
		Min: command.Bound{Beyond: -1}, Offset: 0, Count: 1}
	many := make([][]byte, smallCollection+1)
	for i := range many {
		many[i] = fmt.Append(nil, i)
	}
	return []command.Op{
		command.Publish{Channel: "golden", Message: []byte("m"), Shard: true},
		command.HashSet{Name: hash, Fields: []command.FieldValue{
			{Field: []byte("f"), Value: []byte("1")}, {Field: []byte("g"), Value: []byte("2")},
		}},
		command.HashSet{Name: hash, IfAbsent: true, Reply: command.HashReplyStatus,
			Fields: []command.FieldValue{{Field: []byte("f"), Value: []byte("3")}}},
		command.HashIncrement{Name: hash, Field: []byte("f"), Delta: -4},
		command.HashIncrementBy{Name: hash, Field: []byte("f"), Delta: "0.5"},
		command.Members{Name: hash, Type: command.Hash, Members: texts("f", "x"), Many: true},
		command.MemberList{Name: hash, Type: command.Hash, Part: command.MemberPairs},
		command.MemberScan{Name: hash, Type: command.Hash, Match: "f*", Count: 9, Bare: true},
		command.MemberRandom{Name: hash, Type: command.Hash, Seed: 5, Count: -3, Many: true, Pairs: true},
		command.ListPush{Name: list, Items: texts("a", "b", "c", "d")},
		command.ListPush{Name: list, Items: texts("e"), End: command.Tail, IfPresent: true},
		command.ListInsert{Name: list, After: true, Pivot: []byte("c"), Value: []byte("n")},
		command.ListSet{Name: list, Index: -1, Value: []byte("z")},
		command.ListRemove{Name: list, Count: -1, Value: []byte("b")},
		command.ListPop{
			Names: both(list, "golden:none"), End: command.Tail, Count: 1, Reply: command.PopNamed,
		},
		command.ListMove{From: list, To: name("golden:r"), FromEnd: command.Tail, ToEnd: command.Head},
		command.ListTrim{Name: list, Start: 0, End: -2},
		command.ListRange{Name: list, Start: 0, End: -1},
		command.ListRange{Name: list, Start: 1, One: true},
		command.ListPosition{Name: list, Value: []byte("n"), Rank: -1, Count: 2, Within: 9, Many: true},
		command.SetAdd{Name: set, Members: texts("a", "b", "c")},
		command.SetAdd{Name: name("golden:u"), Members: many},
		command.SetPop{Name: set, Seed: 6, Count: 1, Many: true},
		command.SetMove{From: name("golden:u"), To: set, Member: []byte("0")},
		command.SetCombine{Names: both(set, "golden:u"), How: command.Union, Counted: true, Limit: 9},
		command.SetStore{To: name("golden:v"), Names: both(set, "golden:u"), How: command.Difference},
		command.CollectionSize{Name: set, Type: command.MemberSet},
		command.MemberRemove{Name: set, Type: command.MemberSet, Members: texts("a")},
		command.SortedAdd{Name: sorted, Members: scored, Condition: command.IfAbsent},
		command.SortedAdd{
			Name: sorted, Members: scored[:1], Only: command.IfGreater, Reply: command.SortedReplyScore,
		},
		command.SortedRange{Name: sorted, Span: span, Scores: true},
		command.SortedRange{Name: sorted, Span: first, Counted: true},
		command.SortedRank{Name: sorted, Member: []byte("a"), Reverse: true, Score: true},
		command.SortedStore{To: name("golden:y"), From: sorted, Span: span},
		command.SortedCut{Name: sorted, Span: first},
		command.SortedPop{
			Names: both(sorted, "golden:none"), Max: true, Count: 1, Reply: command.PopNamedOne,
		},
		command.SortedCombine{
			Names: both(sorted, "golden:u"), Aggregate: command.ScoreMax, Scores: true,
			Weights: []command.Score{2, -1}, How: command.Union,
		},
		command.SortedCombineStore{
			To: name("golden:w"), Names: both(sorted, "golden:u"), How: command.Union,
		},
		command.SetAdd{Name: name("golden:large"), Members: append(many, []byte("more"))},
	}
}
