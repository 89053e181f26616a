package command

import (
	"math"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
)

// opGenerator makes random ops. Numbers are usually those with the longest encoding.
type opGenerator struct{ *rand.Rand }

func (g opGenerator) op(sample Op) Op {
	value := reflect.New(reflect.TypeOf(sample)).Elem()
	g.fill(value, sample.Kind())
	return value.Interface().(Op)
}

// inner returns an op that is allowed inside an op of the given kind.
func (g opGenerator) inner(outer Kind) Op {
	allowed := slices.DeleteFunc(samples(), func(op Op) bool {
		switch outer {
		case KindNumbered:
			return !Numberable(op.Kind())
		case kindPoolIf:
			return !fitsPoolIf(op.Kind())
		case kindUnlessStale:
			return op.Kind() != KindHoldCancel && op.Kind() != KindSessionClose
		case KindConfined, KindGlobConfined:
			return op.Kind() != KindScript
		case KindPopWait:
			return op.Kind() != KindListPop && op.Kind() != KindListMove && op.Kind() != KindSortedPop
		case KindMovePut:
			return !Puttable(op.Kind())
		case kindLate:
			return !fitsLate(op.Kind())
		case kindHeldUp:
			return !fitsHeldUp(op.Kind())
		case KindRestricted:
			return !Nestable(op.Kind()) && op.Kind() != KindTransaction
		}
		return !Nestable(op.Kind())
	})
	return g.op(allowed[g.IntN(len(allowed))])
}

func (g opGenerator) fill(v reflect.Value, kind Kind) {
	text := func() string { return strings.Repeat("x", []int{0, 1, 130, 1000}[g.IntN(4)]) }
	switch v.Kind() {
	case reflect.Bool:
		v.SetBool(g.IntN(2) == 0)
	case reflect.Int64:
		v.SetInt([]int64{0, 1, math.MinInt64, math.MaxInt64, math.MaxInt64}[g.IntN(5)])
	case reflect.Uint8:
		v.SetUint(g.Uint64N(5))
	case reflect.Uint32, reflect.Uint64:
		v.SetUint(math.MaxUint64 >> (64 - v.Type().Bits()) * min(1, g.Uint64N(8)))
	case reflect.Float64:
		v.SetFloat(-math.MaxFloat64)
	case reflect.String:
		v.SetString(text())
	case reflect.Interface:
		v.Set(reflect.ValueOf(g.inner(kind)))
	case reflect.Struct:
		for i := range v.NumField() {
			g.fill(v.Field(i), kind)
		}
	case reflect.Slice:
		if v.Type() == reflect.TypeFor[[]byte]() {
			v.SetBytes([]byte(text()))
			return
		}
		length := []int{0, 1, 2, 30}[g.IntN(4)]
		v.Set(reflect.MakeSlice(v.Type(), length, length))
		for i := range length {
			g.fill(v.Index(i), kind)
		}
	}
}

func TestProfileBytesBoundsEncoding(t *testing.T) {
	const most = math.MaxUint64
	request := Request{Position{most, math.MaxUint32}, most, most}
	generator := opGenerator{rand.New(rand.NewPCG(1, 2))}
	var encoded []byte
	for _, sample := range samples() { // TestEveryKindSurvivesTheLog checks that no kind is missing
		for range 50 {
			op := generator.op(sample)
			encoded = AppendCommand(encoded[:0], Command{request, most, op})
			if bound := ProfileOf(op).Bytes; len(encoded) > bound {
				t.Errorf("%T encodes to %d bytes, above its bound of %d", op, len(encoded), bound)
				break
			}
		}
	}
}

func TestProfileWrites(t *testing.T) {
	a, b := Name{Key: "a"}, Name{Key: "b"}
	script := Script{Keys: [][]byte{[]byte("a"), []byte("b")}}
	acquire := HoldAcquire{Names: []string{"a", "b"}, WaitMilliseconds: 1}
	reentrant := HoldAcquire{Names: []string{"a"}, WaitMilliseconds: 1, Reentrant: true}
	session := SessionID{7, 1}
	ends := Profile{Cost: 129, EndsHolds: true, Ends: session}
	both := []Name{a, b}
	for i, test := range []struct {
		op   Op
		want Profile
	}{
		{Get{a}, Profile{Cost: 1}},
		{Malformed{KindSet}, Profile{Cost: 1}},
		{MultiGet{both}, Profile{Cost: 2}},
		{Persist{a}, Profile{Cost: 1}},
		{Set{Name: a}, Profile{Cost: 1, Writes: []Name{a}, Overwrites: true}},
		{Set{Name: a, Condition: IfAbsent}, Profile{Cost: 1, Writes: []Name{a}}},
		{Delete{both}, Profile{Cost: 2, Writes: both, Overwrites: true}},
		{MultiSet{[]Pair{{Name: a}, {Name: b}}, true}, Profile{Cost: 3, Writes: both}},
		{script, Profile{Cost: 4, Writes: both, MayOverwrite: true}},
		{Confined{Op: script}, Profile{Cost: 4, Writes: both, MayOverwrite: true}},
		{Restricted{Op: script}, Profile{Cost: 4, Writes: both, MayOverwrite: true}},
		{Script{}, Profile{Cost: 4, MayOverwrite: true, UnlistedWrites: true}},
		{Script{Keys: script.Keys, ReadsOnly: true}, Profile{Cost: 4}},
		{Transaction{Ops: []Op{Script{}}}, Profile{Cost: 5, MayOverwrite: true, UnlistedWrites: true}},
		{
			Transaction{[]Watch{{Name: a}}, []Op{Set{Name: a}, Get{b}}},
			Profile{Cost: 3, Writes: []Name{a}},
		},
		{
			Transaction{[]Watch{{Name: a}}, []Op{Set{Name: a}, Set{Name: b}}},
			Profile{Cost: 3, Writes: both, Overwrites: true},
		},
		{acquire, Profile{Cost: 6, Writes: both, Queues: true}},
		{Numbered{Op: acquire}, Profile{Cost: 6, Writes: both, Queues: true}},
		{Numbered{Op: reentrant}, Profile{Cost: 3, Writes: []Name{a}}},
		{Numbered{Op: HoldAcquire{Names: []string{"a"}}}, Profile{Cost: 3, Writes: []Name{a}}},
		{Numbered{Op: HoldRelease{Name: "a"}}, Profile{Cost: 3, Writes: []Name{a}}},
		{SessionOpen{}, Profile{Cost: 1, OpensSession: true}},
		{SessionOpenEarly{}, Profile{Cost: 1, OpensSession: true}},
		{PoolJoin{}, Profile{Cost: 32}},
		{PoolLeave{}, Profile{Cost: 32}},
		{SessionClose{Session: session}, ends},
		{SessionKill{Session: session}, ends},
		{SessionEndEarly{Session: session}, ends},
	} {
		got := ProfileOf(test.op)
		got.Bytes, got.Reply = 0, ReplyShape{}
		if !reflect.DeepEqual(got, test.want) {
			t.Errorf("case %d, %T:\n got %+v\nwant %+v", i, test.op, got, test.want)
		}
	}
}

func TestProfileClass(t *testing.T) {
	for want, ops := range map[Class][]Op{
		ClassPoint: {
			Get{}, Set{}, Scan{Count: MaxListCount}, SessionList{Count: 1, Nodes: true}, PoolExplain{},
			Transaction{Ops: []Op{ListRange{}}}, Restricted{Op: Transaction{Ops: []Op{Keys{}}}},
		},
		ClassKeepalive: {SessionKeepAlive{}, SessionRenew{}},
		ClassRange: {
			MemberList{}, ListRange{}, ListPosition{}, SetCombine{}, SortedCombine{}, SortedRange{},
		},
		ClassListing: {PoolList{}, PoolInfo{}, PoolAssignment{}, PoolTable{Since: 1}},
		ClassTable:   {PoolTable{}},
		ClassScan: {
			Keys{}, LockList{}, SessionInfo{}, Scan{Count: MaxListCount + 1}, SessionList{Count: 1},
			SessionList{Count: 2, Nodes: true}, SessionList{Match: "a", Nodes: true},
			Transaction{Ops: []Op{Keys{}, Set{}}},
		},
	} {
		for _, op := range ops {
			if got := ProfileOf(op).Class; got != want {
				t.Errorf("%#v has class %d, want %d", op, got, want)
			}
		}
	}
}

func TestProfileOversized(t *testing.T) {
	names := make([]Name, MaxNamesPerCommand+1)
	script := Script{Arguments: make([][]byte, MaxScriptArguments+1), ReadsOnly: true}
	acquire := HoldAcquire{Names: make([]string, len(names))}
	for want, ops := range map[bool][]Op{
		true: {
			Delete{names}, MultiSet{Pairs: make([]Pair, MaxNamesPerCommand)}, script,
			Confined{Op: script}, Transaction{Ops: []Op{Exists{names}, Set{}}},
		},
		false: {
			Delete{names[1:]}, Exists{names}, Script{Arguments: script.Arguments[1:]}, acquire,
			Numbered{Op: acquire}, Transaction{Ops: []Op{Exists{names}}},
		},
	} {
		for i, op := range ops {
			if got := ProfileOf(op).Oversized; got != want {
				t.Errorf("case %d, %T: Oversized is %t, want %t", i, op, got, want)
			}
		}
	}
}

func TestProfileReply(t *testing.T) {
	script := Script{Program: []byte("abc")}
	for want, ops := range map[ReplyShape][]Op{
		{KindSet, 0, false}:        {Set{}, Restricted{Op: Set{}}},
		{KindSet, 0, true}:         {Set{Reply: SetReplyOld}},
		{KindSetOwned, 0, true}:    {SetOwned{Reply: SetReplyOld}},
		{KindGetDelete, 0, true}:   {GetDelete{}},
		{KindGetExpire, 0, true}:   {GetExpire{}},
		{KindScript, 3, true}:      {script, Confined{Op: script}},
		{KindTransaction, 2, true}: {Transaction{Ops: []Op{Get{}, script}}},
		{KindNumbered, 0, false}:   {Numbered{Op: HoldAcquire{}}, Numbered{Op: HoldRelease{}}},
	} {
		for _, op := range ops {
			if got := ProfileOf(op).Reply; got != want {
				t.Errorf("%#v has the reply shape %+v, want %+v", op, got, want)
			}
		}
	}
}

func TestProfileAllocations(t *testing.T) {
	name := Name{Key: "name"}
	for want, ops := range [][]Op{
		0: {Get{name}, MultiGet{[]Name{name}}, ListRange{Name: name}, LockInfo{"a"}, SessionRenew{}},
		1: {Set{Name: name}, HashSet{Name: name}, Numbered{Op: HoldAcquire{Names: []string{"a"}}}},
		2: {Script{Keys: [][]byte{[]byte("one"), []byte("two")}}},
	} {
		for _, op := range ops {
			if got := testing.AllocsPerRun(10, func() { ProfileOf(op) }); got > float64(want) {
				t.Errorf("%T needs %v allocations, want at most %d", op, got, want)
			}
		}
	}
}

func TestSignatureOf(t *testing.T) {
	a, b := Name{Key: "a"}, Name{Key: "b"}
	script, other := Script{Program: []byte("p")}, Script{Program: []byte("q")}
	groups := [][]Op{
		{Set{Name: a}, Set{Name: a, Value: []byte("v")}, Restricted{Op: Set{Name: a}}},
		{Set{Name: b}},
		{Get{a}},
		{Delete{[]Name{a}}, Delete{[]Name{a, b}}},
		{script, Script{Program: script.Program, Keys: [][]byte{nil}}, Restricted{Op: script}},
		{other},
		{Transaction{Ops: []Op{script, other}}},
		{Transaction{Ops: []Op{other, script}}},
		{HoldRelease{Name: "a"}, Numbered{Op: HoldRelease{Name: "a"}}},
	}
	seen := map[uint64]int{}
	for i, group := range groups {
		want := SignatureOf(group[0])
		if earlier, found := seen[want]; found {
			t.Errorf("groups %d and %d have the same signature", earlier, i)
		}
		seen[want] = i
		for _, op := range group[1:] {
			if got := SignatureOf(op); got != want {
				t.Errorf("group %d: %T has the signature %x, want %x", i, op, got, want)
			}
		}
	}
}
