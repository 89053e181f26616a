package command

import (
	"testing"
)

// collectionSamples returns one op of each collection kind, with every field set.
func collectionSamples(name Name) []Op {
	texts := [][]byte{[]byte("a"), []byte("b")}
	names := []Name{name, {Key: "other"}}
	low, high := Bound{1, 2.5, []byte("x"), 1, true}, Bound{-1, -7, nil, -1, false}
	span := Span{ByScore, low, high, true, 3, -1}
	return []Op{
		CollectionSize{name, SortedSet}, Members{name, Hash, texts, MemberLength, true},
		MemberRemove{name, MemberSet, texts}, MemberList{name, Hash, MemberPairs},
		MemberScan{name, Hash, 7, "a*", 10, true}, MemberRandom{name, Hash, 9, -3, true, true},
		HashSet{name, []FieldValue{{texts[0], texts[1]}}, true, HashReplyStatus},
		HashIncrement{name, texts[0], -5}, HashIncrementBy{name, texts[0], "0.5"},
		ListPush{name, texts, Tail, true}, ListPop{names, Tail, 2, PopNamed},
		ListMove{name, names[1], Tail, Tail}, ListRange{name, -3, 4, true},
		ListPosition{name, texts[0], -1, 2, 3, true}, ListSet{name, -1, texts[0]},
		ListInsert{name, true, texts[0], texts[1]}, ListRemove{name, -2, texts[0]}, ListTrim{name, 1, -1},
		SetAdd{name, texts}, SetPop{name, 5, 2, true}, SetMove{name, names[1], texts[0]},
		SetCombine{names, Difference, true, 4}, SetStore{name, names, Difference},
		SortedAdd{name, []ScoredMember{{1.5, texts[0]}}, IfPresent, IfLess, SortedReplyScore},
		SortedRange{name, span, true, true}, SortedRank{name, texts[0], true, true},
		Publish{"channel", texts[0], true}, SortedCut{name, span}, SortedStore{name, names[1], span},
		SortedCombine{names, Union, []Score{2, -1}, ScoreMax, true, true, 9},
		SortedCombineStore{name, names, Difference, []Score{2, -1}, ScoreMin},

		SortedPop{names, true, 2, PopNamed},
	}
}

// Sized.Bytes, with the names and the fixed fields, bounds the encoded size.
func TestSizedBytesBoundEncoding(t *testing.T) {
	for _, op := range collectionSamples(Name{Key: "name"}) {
		const fixed = 60
		known := fixed
		names, _ := NamesOf(op)
		for _, name := range names {
			known += len(name.Key)
		}
		if sized, is := op.(Sized); is {
			known += sized.Bytes()
		}
		if size := len(AppendOp(nil, op)); size > known {
			t.Errorf("%s takes %d bytes, and %d were expected", op.Kind().Word(), size, known)
		}
	}
}

func TestSinceOfTransaction(t *testing.T) {
	name := Name{Key: "name"}
	for _, each := range []struct {
		op   Op
		want uint32
	}{
		{Get{name}, 1},
		{HashSet{Name: name}, 3},
		{Transaction{Ops: []Op{Get{name}}}, 1},
		{Transaction{Ops: []Op{Get{name}, SetAdd{Name: name}}}, 3},
	} {
		if got := SinceOf(each.op); got != each.want {
			t.Errorf("%+v needs version %d, want %d", each.op, got, each.want)
		}
	}
}
