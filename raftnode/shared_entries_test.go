package raftnode

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport/resp/lua"
)

// proposeTogether submits parcels while an entry is under way, so that they fill the next ones, and
// returns their results and the entries that they took.
func proposeTogether(
	b *bench,
	gate chan struct{},
	submit func() []<-chan result,
) (results []result, entries []command.Entry) {
	before := len(b.log.sealed())
	first := b.propose(1, false, setOp("under way"))
	for len(b.log.sealed()) == before {
		time.Sleep(time.Millisecond)
	}
	came := submit()
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for _, one := range came {
			results = append(results, <-one)
		}
	}()
	gate <- struct{}{}
	<-first
	for {
		select {
		case gate <- struct{}{}:
		case <-ended:
			return results, b.log.sealed()[before+1:]
		}
	}
}

// Sessions that have nothing left to give back are closed as fast as keys are written.
func TestSessionsOfOnePipelineEndTogether(t *testing.T) {
	gate := make(chan struct{})
	b := newBench(t, 5, gate)
	const sessions = 500
	opened, entries := proposeTogether(b, gate, func() []<-chan result {
		open := command.SessionOpen{TTLMilliseconds: 60_000}
		return []<-chan result{b.propose(2, false, slices.Repeat([]command.Op{open}, sessions)...)}
	})
	if len(entries) > 2 {
		t.Fatalf("%d sessions were opened in %d entries", sessions, len(entries))
	}
	var closing []command.Op
	for _, reply := range opened[0].replies {
		id, err := sessionOf(reply)
		if err != nil {
			t.Fatal(err)
		}
		closing = append(closing, command.SessionClose{Session: id})
	}
	closed, entries := proposeTogether(b, gate, func() []<-chan result {
		return []<-chan result{b.propose(2, false, closing...)}
	})
	if left, _, _, _ := b.machine.Counts(); left != 0 || len(closed[0].replies) != sessions {
		t.Fatalf("%d sessions are left after %d answers", left, len(closed[0].replies))
	}
	if len(entries) > 5 {
		t.Errorf("%d sessions were closed in %d entries", sessions, len(entries))
	}
}

// A session that has much to give back still counts for what that costs.
func TestTheEndOfALargeSessionWeighsWhatItHolds(t *testing.T) {
	b := newBench(t, 5, nil)
	opened := <-b.propose(1, false, command.SessionOpen{TTLMilliseconds: 60_000})
	id, err := sessionOf(opened.replies[0])
	if err != nil {
		t.Fatal(err)
	}
	weight := func() int {
		one := newParcel([]command.Command{{Op: command.SessionClose{Session: id}}}, false, nil)
		one.weighEnds(b.machine)
		return one.weight
	}
	if weight() > lightWeight {
		t.Errorf("the end of an empty session weighs %d", weight())
	}
	var taking []command.Op
	for i := range command.ExpireSlice {
		taking = append(taking, command.LockAcquire{Name: fmt.Sprint("lock", i), Session: id})
	}
	<-b.propose(1, false, taking...)
	if weight() < command.ExpireSlice/4 {
		t.Errorf("the end of a session with %d locks weighs %d", len(taking), weight())
	}
}

// Renewals go first, but a pipeline of them does not keep a command out of the next entry.
func TestPipelinedRenewalsLeaveRoomForCommands(t *testing.T) {
	gate := make(chan struct{})
	b := newBench(t, 5, gate)
	_, entries := proposeTogether(b, gate, func() (came []<-chan result) {
		renewal := command.SessionKeepAlive{Session: command.SessionID{Index: 3}}
		for range 20 {
			came = append(came, b.propose(0, true, slices.Repeat([]command.Op{renewal}, maxJobOps)...))
		}
		return append(came, b.propose(2, false, setOp("k")))
	})
	next := entries[0].Commands
	if next[len(next)-1].Op.Kind() != command.KindSet || len(next) < command.MaxCommandsPerEntry/3 {
		t.Errorf("the next entry has %d commands and ends with kind %d", len(next),
			next[len(next)-1].Op.Kind())
	}
}

// Clients that race with WATCH and EXEC share entries: one wins in each, and the others learn so at
// once.
func TestRacingTransactionsShareAnEntry(t *testing.T) {
	gate := make(chan struct{})
	b := newBench(t, 5, gate)
	const clients = 300
	results, entries := proposeTogether(b, gate, func() (came []<-chan result) {
		for lane := range clients {
			came = append(came, b.propose(uint64(lane+2), false, watching("k", "k")))
		}
		return came
	})
	won := 0
	for _, r := range results {
		if !r.replies[0].IsNil() {
			won++
		}
	}
	if won != 1 || len(entries) > 5 {
		t.Errorf("%d of %d transactions were carried out, in %d entries", won, clients, len(entries))
	}
}

// Scripts on one name share entries. Those that each make a new owner cannot, and are run in vain
// once at most.
func TestScriptsOnOneName(t *testing.T) {
	const clients = 100
	for source, want := range map[string]struct{ owners, leastEntries, mostEntries int }{
		`return redis.call('set', KEYS[1], ARGV[1], 'NX')`: {1, 1, 5},
		`return redis.call('set', KEYS[1], ARGV[1])`:       {clients, clients, 2 * clients},
	} {
		program, err := lua.Compile([]byte(source))
		if err != nil {
			t.Fatal(err)
		}
		gate := make(chan struct{})
		b := newBench(t, 5, gate)
		results, entries := proposeTogether(b, gate, func() (came []<-chan result) {
			for lane := range clients {
				came = append(came, b.propose(uint64(lane+2), false, command.Script{
					Program: program.Encode(), Keys: [][]byte{[]byte("k")},
					Arguments: [][]byte{fmt.Append(nil, lane)},
				}))
			}
			return came
		})
		owners, runs := 0, 0
		for _, r := range results {
			if string(r.replies[0].Text) == "OK" {
				owners++
			}
		}
		for _, entry := range entries {
			runs += len(entry.Commands)
		}
		if owners != want.owners || len(entries) < want.leastEntries ||
			len(entries) > want.mostEntries || runs > 3*clients {
			t.Errorf("%s: %d owners, %d commands in %d entries", source, owners, runs, len(entries))
		}
	}
}
