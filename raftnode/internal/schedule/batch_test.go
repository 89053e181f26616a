package schedule

import (
	"slices"
	"testing"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/raftnode/internal/optest"
)

type ops = []command.Op

func newItem(lane uint64, ops ...command.Op) *item {
	return &item{Request: optest.Numbered(lane, ops...)}
}

// pack offers one request of each connection, and returns how many commands of each were taken.
func pack(requests ...ops) (taken []int, b *Batch) {
	p := newPacker(nil, command.EntrySize{})
	for i, one := range requests {
		taken = append(taken, p.offer(newItem(uint64(i+1), one...)))
	}
	return taken, p.batch(false)
}

func TestS07_NameGetsOneOwnerPerBatch(t *testing.T) {
	set, setNX, del, script := optest.Set, optest.SetNX, optest.Delete, optest.Script
	closing := command.SessionClose{Session: command.SessionID{Index: 7}}
	acquire := command.LockAcquire{Name: "k"}
	deleteIf := command.DeleteIf{Name: optest.Name("k"), Condition: command.IfEqual}
	deleteTwo := command.Delete{Names: []command.Name{optest.Name("a"), optest.Name("b")}}
	otherDatabase := command.Set{Name: command.Name{Database: 1, Key: "k"}}
	transaction := command.Transaction{Ops: ops{optest.Get("x"), del("k")}}
	watching := optest.Watching("k", "k")
	for _, c := range []struct {
		name     string
		requests []ops
		want     []int
	}{
		{"SET NX shares", []ops{{setNX("k")}, {setNX("k")}, {setNX("k")}}, []int{1, 1, 1}},
		{"acquires share", []ops{{acquire}, {acquire}}, []int{1, 1}},
		{"an overwrite waits", []ops{{setNX("k")}, {set("k")}, {set("other")}}, []int{1, 0, 1}},
		{"a delete waits", []ops{{set("k")}, {del("k")}}, []int{1, 0}},
		{"SET NX follows a delete", []ops{{del("k")}, {setNX("k")}}, []int{1, 1}},
		{"compare-and-delete shares", []ops{{setNX("k")}, {deleteIf}}, []int{1, 1}},
		{"the rest of a pipeline waits", []ops{{setNX("k"), set("k"), setNX("x")}}, []int{1}},
		{"any of several keys conflicts", []ops{{set("b")}, {deleteTwo}}, []int{1, 0}},
		{"databases are separate", []ops{{set("k")}, {otherDatabase}}, []int{1, 1}},
		{"a script with keys shares", []ops{{setNX("k")}, {script("", "k")}}, []int{1, 1}},
		{"a script without keys waits", []ops{{setNX("k")}, {script("")}}, []int{1, 0}},
		{"a script without keys is alone", []ops{{script("")}, {setNX("k")}}, []int{1, 0}},
		{"a reading script shares", []ops{{set("k")}, {command.Script{ReadsOnly: true}}}, []int{1, 1}},
		{"a transaction counts its commands", []ops{{setNX("k")}, {transaction}}, []int{1, 0}},
		{"a watched overwrite shares", []ops{{watching}, {watching}}, []int{1, 1}},
		{"an unwatched overwrite waits", []ops{{set("k")}, {optest.Watching("x", "k")}}, []int{1, 0}},
		{"nothing follows a session's end", []ops{{closing, closing, setNX("k")}}, []int{2}},
	} {
		if taken, _ := pack(c.requests...); !slices.Equal(taken, c.want) {
			t.Errorf("%s: taken %v, want %v", c.name, taken, c.want)
		}
	}
}

func TestS07_CommandsThatEndSessionsComeLast(t *testing.T) {
	closing := command.SessionClose{Session: command.SessionID{Index: 7}}
	_, b := pack(ops{optest.SetNX("a"), closing, optest.SetNX("after")}, ops{optest.SetNX("b")})
	var kinds []command.Kind
	for i := range b.Len() {
		kinds = append(kinds, b.Op(i).Kind())
	}
	want := []command.Kind{command.KindSet, command.KindSet, command.KindSessionClose}
	if !slices.Equal(kinds, want) {
		t.Errorf("kinds %v, want %v", kinds, want)
	}
}

func TestS07_ConnectionIsInOneBatchAtATime(t *testing.T) {
	inFlight := []*Batch{{items: []*item{newItem(1, optest.SetNX("a"))}}}
	p := newPacker(inFlight, command.EntrySize{})
	for i, c := range []struct {
		lane uint64
		want int
	}{{1, 0}, {2, 1}, {2, 0}} {
		if taken := p.offer(newItem(c.lane, optest.SetNX("a"))); taken != c.want {
			t.Errorf("request %d: %d commands taken, want %d", i, taken, c.want)
		}
	}
}

// The leader's own commands count against the same limits as those of clients.
func TestBatchEndsAtEntryLimits(t *testing.T) {
	for reserved := range 4 {
		p := newPacker(nil, command.EntrySize{Commands: reserved})
		p.budget = 2 * command.MaxCommandsPerEntry
		taken := p.offer(newItem(1, slices.Repeat(ops{optest.Get("k")}, p.budget)...))
		if taken+reserved != command.MaxCommandsPerEntry {
			t.Errorf("%d commands were taken beside %d of the leader", taken, reserved)
		}
	}
	for extra, want := range map[int]int{-1: 1, 0: 1, 1: 0} {
		it := newItem(1, optest.Get("k"))
		it.Encoded[0] = make([]byte, 1000+extra)
		p := newPacker(nil, command.EntrySize{
			Commands: 1, Bytes: command.MaxEntryBytes - EntryOverhead - 1000,
		})
		if taken := p.offer(it); taken != want {
			t.Errorf("%d bytes beyond the limit: %d commands taken", extra, taken)
		}
	}
}

func TestCostEndsBatchButExcludesNoCommand(t *testing.T) {
	heavy := command.MultiSet{IfAbsent: true, Pairs: make([]command.Pair, maxBatchCost)}
	taken, _ := pack(ops{optest.Get("k")}, ops{heavy}, ops{optest.Get("k")})
	if !slices.Equal(taken, []int{1, 1, 0}) {
		t.Errorf("taken %v", taken)
	}
}

func TestSessionEndCostsWhatTheSessionHolds(t *testing.T) {
	for resources, want := range map[int]int{0: 500, 4 * maxBatchCost: 1} {
		s := Scheduler{SessionResources: func(command.SessionID) int { return resources }}
		closing := command.SessionClose{Session: command.SessionID{Index: 7}}
		r := optest.Numbered(1, slices.Repeat(ops{closing}, 500)...)
		s.Add(r, 0)
		if got := s.Next(0, command.EntrySize{}).Len(); got != want || r.Profiles[0].Cost != 1 {
			t.Errorf("with %d resources: %d commands, want %d; the shared profile costs %d",
				resources, got, want, r.Profiles[0].Cost)
		}
	}
}
