package raftnode

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
	"pgregory.net/rapid"
)

// Housekeeping takes room in an entry as clients do: with it, as without it, an entry is full
// exactly where its readers say so.
func TestAnEntryIsFullWhereItsReadersSaySo(t *testing.T) {
	for reserved := range 4 {
		for _, clients := range []int{-1, 0, 1} {
			clients += command.MaxCommandsPerEntry - reserved
			p := newPacker(nil, 0, reserved)
			for lane := range clients {
				p.offer(laneParcel(uint64(lane+1), get("k")))
			}
			if want := min(clients, command.MaxCommandsPerEntry-reserved); p.len() != want {
				t.Errorf(
					"beside %d commands of the housekeeping an entry takes %d of %d, want %d",
					reserved,
					p.len(),
					clients,
					want,
				)
			}
			entry := command.Entry{
				Commands: slices.Repeat([]command.Command{{Op: command.Expire{}}}, reserved+p.len()),
			}
			if err := command.CheckEntry(command.AppendEntry(nil, entry)); err != nil {
				t.Errorf("%d commands and %d of the housekeeping: %v", p.len(), reserved, err)
			}
		}
	}
	for _, extra := range []int{-1, 0, 1} {
		room := command.MaxEntryBytes - entryFrameBytes - 100
		one := &parcel{
			commands: make([]command.Command, 1),
			encoded:  [][]byte{make([]byte, room+extra)},
			prints:   make([]footprint, 1),
		}
		if taken := newPacker(nil, 100, 1).offer(one); taken != 1 && extra <= 0 ||
			taken != 0 && extra > 0 {
			t.Errorf("%d bytes more than there is room for: %d taken", extra, taken)
		}
	}
}

// sealAll submits one parcel for each op on a lane of its own while an entry is under way, so that
// they fill the next ones, and returns the results.
func sealAll(b *bench, gate chan struct{}, ops []command.Op) []result {
	results := make([]result, len(ops))
	came := make(chan struct{}, len(ops))
	parcels := make([]*parcel, len(ops))
	for i, op := range ops {
		parcels[i] = newParcel(
			[]command.Command{{Op: op, Lane: uint64(i + 1)}},
			false,
			func(r result) { results[i] = r; came <- struct{}{} },
		)
	}
	b.submit(parcels)
	close(gate)
	for range ops {
		<-came
	}
	return results
}

func TestAFullEntryBesideATickIsAnswered(t *testing.T) {
	for name, op := range map[string]command.Op{
		"keepalives": command.SessionKeepAlive{Session: command.SessionID{Index: 5}},
		"increments": command.Increment{Name: keyed("k"), Delta: 1},
	} {
		t.Run(name, func(t *testing.T) {
			gate := make(chan struct{})
			b := newBench(t, 5, gate)
			ops := slices.Repeat([]command.Op{op}, 3*command.MaxCommandsPerEntry)
			for i, r := range sealAll(b, gate, ops) {
				if r.fate != fateDone {
					t.Fatalf("command %d has fate %d", i, r.fate)
				}
			}
			if b.log.unreadable() > 0 {
				t.Fatal("an entry was proposed that no machine reads")
			}
		})
	}
}

// growing are ops with one field of a given size, and the most that the machine takes there.
var growing = map[string]struct {
	most int
	op   func(size int) command.Op
}{
	"value": {
		command.MaxValueBytes,
		func(n int) command.Op { return command.Set{Name: keyed("k"), Value: make([]byte, n)} },
	},
	"name": {command.MaxNameBytes, func(n int) command.Op { return setOp(strings.Repeat("k", n)) }},
	"lock name": {command.MaxNameBytes, func(n int) command.Op {
		return command.HoldAcquire{Names: []string{strings.Repeat("k", n)}, TTLMilliseconds: 5000}
	}},
	"pairs": {
		command.MaxElementsPerRequest,
		func(n int) command.Op { return command.MultiSet{Pairs: make([]command.Pair, n)} },
	},
	"deletions": {
		command.MaxElementsPerRequest,
		func(n int) command.Op { return command.Delete{Names: make([]command.Name, n)} },
	},
	"transaction": {
		command.MaxElementsPerRequest,
		func(n int) command.Op {
			return command.Transaction{Ops: slices.Repeat([]command.Op{setOp("k")}, n)}
		},
	},
	"watched names": {command.MaxElementsPerRequest, func(n int) command.Op {
		return command.Transaction{Watches: make([]command.Watch, n), Ops: []command.Op{setOp("k")}}
	}},
	"client name": {command.MaxClientNameBytes, func(n int) command.Op {
		return command.SessionOpen{TTLMilliseconds: 5000, ClientName: strings.Repeat("c", n)}
	}},
	"metadata": {
		command.MaxMetadataBytes,
		func(n int) command.Op {
			return command.SessionOpen{TTLMilliseconds: 5000, Metadata: make([]byte, n)}
		},
	},
	"script": {
		command.MaxScriptBytes,
		func(n int) command.Op { return command.ScriptLoad{Source: bytes.Repeat([]byte(" "), n)} },
	},
}

// What a field may hold at most is for the machine to say, and it says so with an answer: whatever
// the size, the entry is read.
func TestEachFieldThatGrowsIsAnsweredAroundItsLimit(t *testing.T) {
	for name, field := range growing {
		for _, size := range []int{field.most - 1, field.most, field.most + 1} {
			t.Run(fmt.Sprintf("%s of %d", name, size), func(t *testing.T) {
				bench := newBench(t, 5, nil)
				<-bench.propose(1, false, command.RaiseVersion{Version: fsm.NewestVersion})
				r := <-bench.propose(1, false, field.op(size))
				if r.fate != fateDone || len(r.replies) != 1 {
					t.Fatalf("fate %d, %d replies", r.fate, len(r.replies))
				}
				if refused := r.replies[0].Code == command.CodeLimit; refused != (size > field.most) {
					t.Errorf("answered with code %d: %.200s", r.replies[0].Code, r.replies[0].Text)
				}
			})
		}
	}
}

func TestWhateverIsSealedIsRead(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		gate := make(chan struct{})
		b := newBusyBench(t, 5, gate, rapid.IntRange(1, 4).Draw(r, "entries in flight"))
		var ops []command.Op
		for range rapid.IntRange(1, 6).Draw(r, "groups") {
			small := command.Op(command.Increment{Name: keyed("n"), Delta: 1})
			if rapid.Bool().Draw(r, "large") {
				value := make([]byte, rapid.IntRange(0, command.MaxValueBytes).Draw(r, "bytes"))
				ops = append(
					ops,
					slices.Repeat(
						[]command.Op{command.Set{Name: keyed("v"), Value: value, Condition: command.IfAbsent}},
						rapid.IntRange(0, 10).Draw(r, "values"),
					)...)
			}
			ops = append(
				ops,
				slices.Repeat([]command.Op{small}, rapid.IntRange(0, 2500).Draw(r, "increments"))...)
		}
		b.monotonic.advance(rapid.SampledFrom([]time.Duration{0, hashInterval}).Draw(r, "since a tick"))
		for i, one := range sealAll(b, gate, ops) {
			if one.fate != fateDone {
				r.Fatalf("command %d has fate %d", i, one.fate)
			}
		}
		if n := b.log.unreadable(); n > 0 {
			r.Fatalf("%d entries were proposed that no machine reads", n)
		}
	})
}

// A command whose bytes spoil every entry is refused alone.
func TestACommandThatNoEntryCanHoldIsRefusedAlone(t *testing.T) {
	gate := make(chan struct{})
	b := newBench(t, 5, gate)
	spoilt := make(chan result, 1)
	twice := slices.Repeat(command.AppendCommand(nil, command.Command{Op: setOp("x")}), 2)
	b.submit(
		[]*parcel{
			newEncodedParcel(
				[]command.Command{{Op: setOp("x")}},
				[][]byte{twice},
				false,
				func(r result) { spoilt <- r },
			),
		},
	)
	for i, r := range sealAll(b, gate, slices.Repeat([]command.Op{setAbsent("k")}, 100)) {
		if r.fate != fateDone {
			t.Fatalf("command %d has fate %d", i, r.fate)
		}
	}
	if r := <-spoilt; r.fate != fateTooLarge || b.log.unreadable() > 0 {
		t.Fatalf("fate %d; %d entries were proposed that no machine reads", r.fate, b.log.unreadable())
	}
}
