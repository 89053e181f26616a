package fsm

import (
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/script"
	"github.com/coordd/coordd/internal/testkit/testsize"
)

// machineWithNames returns a machine with the given number of keys.
func machineWithNames(names int) *machine {
	m := newTestMachine()
	for index := uint64(1); names > 0; index++ {
		var commands []command.Command
		for range min(names, command.MaxCommandsPerEntry) {
			names--
			commands = append(
				commands,
				command.Command{Op: command.Set{Name: name(fmt.Sprint("name:", names)), Value: []byte("v")}},
			)
		}
		m.Apply(index, 1, command.AppendEntry(nil, command.Entry{Term: 1, Commands: commands}))
	}
	return m
}

// Entries are applied during a long read. The test pauses the read and applies an entry from
// another goroutine.
func TestLongReadsDoNotBlockApply(t *testing.T) {
	const names = 4 * briefRows
	pattern := script.Expression{Op: script.Text, Text: "none*"}
	call := script.Expression{
		Op:       script.CallBuiltin,
		Place:    uint32(script.RedisCall),
		Operands: []script.Expression{{Op: script.Text, Text: "keys"}, pattern},
	}
	program := script.Program{
		Main: []script.Statement{{Op: script.Return, Expressions: []script.Expression{call}}},
	}
	for title, ops := range map[string][]command.Op{
		"keys":            {command.Keys{Match: "*"}},
		"a list of locks": {command.LockList{Count: 1000, Match: "none*"}},
		"a long scan":     {command.Scan{Count: command.MaxScanCount}},
		"keys in a transaction": {command.Transaction{Ops: []command.Op{
			command.Get{Name: name("a")}, command.Keys{Match: "*"},
		}}},
		"keys in a script": {command.Script{Program: program.Encode(), ReadsOnly: true}},
		"many short ones":  make([]command.Op, 3*briefRows),
	} {
		t.Run(title, func(t *testing.T) {
			m := machineWithNames(names)
			for i, op := range ops {
				if op == nil {
					ops[i] = command.Exists{Names: []command.Name{name("a")}}
				}
			}
			applied := make(chan struct{})
			var yields atomic.Int32
			outcome := m.Answer(&Query{Ops: ops}, m.Now(), Manner{Yield: func() {
				if yields.Add(1) > 1 {
					return
				}
				go func() {
					m.Apply(
						1000,
						1,
						command.AppendEntry(
							nil,
							command.Entry{
								Term:     1,
								Commands: []command.Command{{Op: command.Set{Name: name("a"), Value: []byte("v")}}},
							},
						),
					)
					close(applied)
				}()
				select {
				case <-applied:
				case <-time.After(20 * time.Second):
					t.Error("a read blocks Apply")
				}
			}})
			if yields.Load() == 0 || len(outcome.Replies) != len(ops) {
				t.Fatalf("%d yields, %d replies", yields.Load(), len(outcome.Replies))
			}
			if keys, ok := ops[0].(command.Keys); ok && len(outcome.Replies[0].Elements) != names {
				t.Errorf(
					"KEYS %s returned %d names, so it saw a later state",
					keys.Match,
					len(outcome.Replies[0].Elements),
				)
			}
		})
	}
}

func TestBriefReadRejectsScans(t *testing.T) {
	m := machineWithNames(3 * briefRows)
	for _, op := range []command.Op{
		command.Keys{Match: "none"},
		command.Transaction{Ops: []command.Op{command.Keys{Match: "none"}}},
		command.Scan{Count: command.MaxScanCount},
	} {
		if outcome := m.Answer(&Query{Ops: []command.Op{op}}, 0, Manner{Brief: true}); !outcome.Long ||
			outcome.Replies != nil {
			t.Errorf("%T succeeded as a brief read: %v", op, outcome.Replies)
		}
	}
	for _, op := range []command.Op{
		command.DatabaseSize{}, command.Get{Name: name("a")}, command.Scan{Count: 100},
	} {
		if outcome := m.Answer(&Query{Ops: []command.Op{op}}, 0, Manner{Brief: true}); outcome.Long ||
			len(outcome.Replies) != 1 {
			t.Errorf("%T failed as a brief read", op)
		}
	}
}

func TestReadAttemptStopsAtByteLimit(t *testing.T) {
	m := machineWithNames(1000)
	ops := make([]command.Op, 200)
	for i := range ops {
		ops[i] = command.Keys{Match: "*"}
	}
	answered := 0
	for len(ops) > 0 {
		outcome := m.Answer(&Query{Ops: ops}, 0, Manner{Bytes: 1 << 20})
		if n := len(outcome.Replies); n == 0 || n > 20 {
			t.Fatalf("%d replies of 1000 names each came at once", n)
		}
		for _, reply := range outcome.Replies {
			if len(reply.Elements) != 1000 {
				t.Fatalf("KEYS returned %d names", len(reply.Elements))
			}
		}
		answered, ops = answered+len(outcome.Replies), ops[len(outcome.Replies):]
	}
	if answered != 200 {
		t.Fatalf("%d answers", answered)
	}
}

// A pipeline of long reads takes several attempts, so other clients can read in between.
func TestReadAttemptStopsAtRowLimit(t *testing.T) {
	t.Parallel()
	m := machineWithNames(attemptRows/2 + 1)
	ops := []command.Op{
		command.Keys{Match: "none"}, command.Keys{Match: "none"}, command.Keys{Match: "none"},
	}
	for _, want := range []int{2, 1} {
		outcome := m.Answer(&Query{Ops: ops}, 0, Manner{Bytes: 1 << 20})
		if len(outcome.Replies) != want {
			t.Fatalf("%d of %d scans ran in one attempt, want %d", len(outcome.Replies), len(ops), want)
		}
		ops = ops[want:]
	}
	if all := m.Answer(&Query{Ops: []command.Op{
		command.Keys{Match: "none"}, command.Keys{Match: "none"}, command.Keys{Match: "none"},
	}}, 0, Manner{}); len(all.Replies) != 3 {
		t.Errorf("without a limit %d of 3 are answered", len(all.Replies))
	}
}

// DBSIZE uses counters. They must match a full iteration, even while expired names are not removed
// yet.
func TestDatabaseSizeMatchesKeys(t *testing.T) {
	t.Parallel()
	for seed := range testsize.Pick[uint64](6, 30) {
		s := newScenario(rand.New(rand.NewPCG(seed, 5)).IntN)
		due := 0
		for range 400 {
			s.step()
			m := s.machine
			replies, wait := m.Read(m.Now(), []command.Op{command.DatabaseSize{}, command.Keys{Match: "*"}})
			if wait != 0 || replies[0].Integer != int64(len(replies[1].Elements)) {
				t.Fatalf(
					"seed %d: DBSIZE returned %d, KEYS lists %d",
					seed,
					replies[0].Integer,
					len(replies[1].Elements),
				)
			}
			if replies[0].Integer != int64(m.state.counts.names[0]) {
				due++
			}
		}
		if seed == 0 && due == 0 {
			t.Error("nothing was ever due: the scenario does not test this")
		}
	}
}

// If names expire continuously, a read of many names must not wait for those that expired during
// its own wait, or it would never finish.
func TestScanWaitsForExpiryOnlyOnce(t *testing.T) {
	m := newTestMachine()
	apply := func(now command.Instant, ops ...command.Op) {
		var commands []command.Command
		for _, op := range ops {
			commands = append(commands, command.Command{Op: op})
		}
		m.Apply(
			m.AppliedIndex()+1,
			1,
			command.AppendEntry(nil, command.Entry{Term: 1, Now: now, Commands: commands}),
		)
	}
	brief := func(key string) command.Op {
		return command.Set{
			Name:   name(key),
			Value:  []byte("v"),
			Expiry: command.Expiry{Mode: command.ExpiryRelative, Milliseconds: 5},
		}
	}
	for _, op := range []command.Op{
		command.DatabaseSize{}, command.Keys{Match: "*"}, command.Scan{Count: 10},
		command.LockList{Count: 10, Redis: true}, command.SessionList{Count: 10},
	} {
		m = newTestMachine()
		apply(100, brief("a"))
		q := &Query{Ops: []command.Op{op}}
		if outcome := m.Answer(q, 106, Manner{}); outcome.Wait != 105 {
			t.Fatalf("%T does not wait for an expiry: %+v", op, outcome)
		}
		apply(106, brief("b"), command.Expire{})
		if outcome := m.Answer(q, 112, Manner{}); outcome.Wait != 0 || len(outcome.Replies) != 1 {
			t.Errorf("%T waits for an expiry after its first attempt: %+v", op, outcome)
		}
	}
}
