package fsm

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/testkit/testsize"
)

const treeNode = 31 // keys in a full node of package ordered

var thresholds = []int{
	smallCollection, treeNode, command.MaxHistoryPerLock, leafRows, command.MaxListed,
	command.MaxLossesAnswered, chunkPartitions, poolAllowance, holdSlice, scriptRows, yieldRows,
	command.ExpireSlice, command.ExpireSlice / holdCost, briefRows,
}

// thresholdSizes returns the sizes at which the machine switches algorithms, and their neighbours.
// Halves are included because a member of a sorted set has two rows. The other property tests stay
// far below most of these sizes. Limits that reject commands are tested in limits_test.go.
func thresholdSizes() (sizes []int) {
	for _, threshold := range thresholds {
		sizes = append(sizes, threshold/2, threshold/2+1, threshold-1, threshold, threshold+1)
	}
	slices.Sort(sizes)
	return slices.Compact(sizes)
}

// thresholdFills add one element, to the name "a" that scenarios use or to one session.
var thresholdFills = map[string]func(text string, by command.Credentials) command.Op{
	"hash": func(text string, _ command.Credentials) command.Op {
		return command.HashSet{Name: name("a"), Fields: []command.FieldValue{{Field: []byte(text)}}}
	},
	"list": func(text string, _ command.Credentials) command.Op {
		return command.ListPush{Name: name("a"), Items: bytesOf(text)}
	},
	"set": func(text string, _ command.Credentials) command.Op {
		return command.SetAdd{Name: name("a"), Members: bytesOf(text)}
	},
	"sorted set": func(text string, _ command.Credentials) command.Op {
		member := command.ScoredMember{Score: command.Score(len(text)), Member: []byte(text)}
		return command.SortedAdd{Name: name("a"), Members: []command.ScoredMember{member}}
	},
	"keys": func(text string, _ command.Credentials) command.Op { return setNX(text, "v", 900) },
	"readers": func(string, command.Credentials) command.Op {
		return command.HoldAcquire{Names: []string{"a"}, Mode: command.Shared, TTLMilliseconds: 900}
	},
	"waiters": func(string, command.Credentials) command.Op {
		return command.HoldAcquire{Names: []string{"a"}, TTLMilliseconds: 900, WaitMilliseconds: 2000}
	},
	"locks of a session": func(text string, by command.Credentials) command.Op {
		return command.HoldAcquire{Names: []string{text}, By: by}
	},
}

// thresholdEnds run after the fill. Random commands cover the other ways to change or delete.
var thresholdEnds = []func(s *scenario){
	func(s *scenario) { s.seal(command.Delete{Names: []command.Name{name("a")}}) },
	func(s *scenario) { s.seal(command.Set{Name: name("a"), Value: []byte("v")}) },
	func(s *scenario) {
		soon := command.Expiry{Mode: command.ExpiryRelative, Milliseconds: 1}
		s.seal(command.ExpireKey{Name: name("a"), Expiry: soon})
	},
	func(s *scenario) {
		for range 12 {
			s.step()
		}
	},
}

// At every threshold, a machine agrees with one restored from its snapshot, its tables are
// consistent, and no row is left after everything has expired.
func TestInvariantsAtEveryThreshold(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for what, fill := range thresholdFills {
		t.Run(what, func(t *testing.T) {
			t.Parallel()
			for _, size := range thresholdSizes() {
				for i, end := range thresholdEnds {
					if size > smallCollection+1 && i != size%len(thresholdEnds) {
						continue // rotate the ends over the larger sizes, to keep the test cheap
					}
					if err := checkThreshold(size, fill, end); err != nil {
						t.Fatalf("size %d, end %d: %v", size, i, err)
					}
				}
			}
		})
	}
}

func checkThreshold(
	size int, fill func(string, command.Credentials) command.Op, end func(*scenario),
) error {
	s := newScenario(rand.New(rand.NewPCG(uint64(size), 0)).IntN)
	s.seal(command.RaiseVersion{Version: NewestVersion})
	s.seal(command.SessionOpen{SecretHash: scenarioSecret, TTLMilliseconds: 900})
	by := command.Credentials{Session: s.sessions[0], Secret: scenarioSecret}
	commands := make([]command.Command, size)
	for i := range commands {
		commands[i].Op = fill(fmt.Sprint(i), by)
	}
	for _, reply := range s.sealCommands(commands...).Replies {
		if reply.IsError() || reply.Type == command.ReplyAgain {
			return fmt.Errorf("the fill returned %s", shown(reply))
		}
	}
	restored, filled := newMachine(), len(s.entries)
	if err := restored.Restore(bytes.NewReader(snapshotOf(s.machine))); err != nil {
		return err
	}
	for _, op := range []command.Op{
		command.Keys{Match: "*"}, command.ListRange{Name: name("a"), End: -1},
		command.MemberList{Name: name("a"), Type: command.Hash, Part: command.MemberPairs},
	} {
		read, _ := restored.Read(s.now, []command.Op{op})
		if shown(read[0]) != shown(s.sealCommands(command.Command{Op: op}).Replies[0]) {
			return fmt.Errorf("%T outside the log differs from the one in it", op)
		}
	}
	end(s)
	if err := checkInvariants(s.machine); err != nil {
		return err
	}
	if err := s.endEverything(); err != nil {
		return err
	}
	for i := filled; i < len(s.entries); i++ {
		restored.Apply(uint64(i+1), s.term, s.entries[i])
	}
	if restored.state.chain != s.machine.state.chain {
		return fmt.Errorf("a restored machine ends with a different hash")
	}
	return checkInvariants(s.machine)
}

// endEverything lets near deadlines pass, deletes the other names, and checks for leaked rows.
func (s *scenario) endEverything() error {
	state := s.machine.state
	for entries := 0; ; entries++ {
		var names []command.Name
		state.names.All(func(key nameKey, record nameRecord) bool {
			if record.isRedis() && (record.deadline == 0 || record.deadline > s.now+100_000) {
				names = append(names, key.name())
			}
			return len(names) < 500
		})
		if len(names) == 0 && state.deadlines.Len()+state.popDeadlines.Len() == 0 &&
			state.jobDeadlines.Len() == 0 && !s.machine.HasWork() {
			break
		}
		if entries > 1000 {
			return fmt.Errorf("the machine still has work after %d entries", entries)
		}
		s.now += 100_000
		if due, found := state.jobDeadlines.FirstKey(); found && state.deadlines.Len() == 0 {
			s.now = max(s.now, due.at) // the room of a lost run lasts for a day
		}
		s.seal(command.Expire{}, command.Delete{Names: names})
	}
	for _, table := range append(state.collectionTables.list(), state.names, state.waiters,
		state.sessions, state.results, state.belongings, state.locks, state.acquires, state.holders,
		state.owners, state.losses, state.pops, state.popQueues, state.origins, state.originKeys,
		state.marks, state.jobs, state.runs, state.skipped) {
		if rows := table.Snapshot().Rows; rows > 0 {
			return fmt.Errorf("table %d keeps %d rows", table.ID(), rows)
		}
	}
	return nil
}

// leafRows is the number of rows in a full leaf of package paged.
const leafRows = 60
