package fsm

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/testkit/testsize"
)

// pops checks the indexes of the blocking pops, and that no pop waits for a key with elements.
func (c *consistency) pops(s *state) {
	waiting := 0
	s.pops.All(func(id command.WaiterID, pop popRecord) bool {
		if pop.served() {
			c.expect(s.popDeadlines.Has(popDeadlineKey{pop.deadline, id}), "pop %s has no deadline", id)
			return true
		}
		waiting++
		c.expect(s.sessionPops.Has(sessionPopKey{pop.session, id}), "pop %s has no session row", id)
		names, of := popSources(pop.decodedOp())
		for _, name := range names {
			if pop.session.IsZero() || s.alive(pop.session) {
				record, _ := s.names.Get(keyOf(name))
				c.expect(record.holding != of, "pop %s waits although %v has elements", id, name)
				c.expect(s.popQueues.Has(popQueueKey{keyOf(name), of, id}), "pop %s is not queued", id)
			}
		}
		return true
	})
	c.expect(waiting == s.sessionPops.Len() && s.pops.Len()-waiting == s.popDeadlines.Len(),
		"the indexes of the pops have extra rows")
	s.originKeys.All(func(id command.WaiterID, _ originKey) bool {
		pop, _ := s.pops.Get(id)
		c.expect(pop.served(), "pop %s has an origin but is not served", id)
		return true
	})
	s.origins.All(func(key originKey, origin originRecord) bool {
		indexed, _ := s.originKeys.Get(origin.pop)
		c.expect(indexed == key, "the origin of pop %s is not indexed", origin.pop)
		return true
	})
	s.popQueues.All(func(key popQueueKey, _ none) bool {
		c.expect(s.pops.Has(key.id), "pop %s is queued but does not exist", key.id)
		return true
	})
}

func namesOfKeys(keys []string) (names []command.Name) {
	for _, key := range keys {
		names = append(names, name(key))
	}
	return names
}

func blockingPop(keys ...string) command.Op {
	pop := command.ListPop{Names: namesOfKeys(keys), Count: 1, Reply: command.PopNamedOne}
	return command.PopWait{Op: pop}
}

func push(key string, items ...string) command.Op {
	return command.ListPush{Name: name(key), Items: bytesOf(items...), End: command.Tail}
}

// queuePop runs a pop that must wait.
func (l *testLog) queuePop(op command.Op) command.WaiterID {
	l.t.Helper()
	if _, queued := l.must(op)[0].Lookup("queued"); !queued {
		l.t.Fatalf("%+v does not wait", op)
	}
	return command.WaiterID{Index: l.index}
}

func (l *testLog) wantReply(op command.Op, want string) {
	l.t.Helper()
	if got := shown(l.do(op)[0]); got != want {
		l.t.Errorf("%+v: got %s, want %s", op, got, want)
	}
	if err := checkInvariants(l.m); err != nil {
		l.t.Fatal(err)
	}
}

func items(key string) command.Op { return command.ListRange{Name: name(key), End: -1} }

func TestPushServesOldestPopBeforeNextCommand(t *testing.T) {
	l := raised(t)
	first, second := l.queuePop(blockingPop("q")), l.queuePop(blockingPop("other", "q"))
	third := l.queuePop(blockingPop("q"))
	pop := command.ListPop{Names: namesOfKeys([]string{"q"}), Count: 1}
	replies := l.must(push("q", "a", "b"), pop)
	if got := shown(replies[0]) + " " + shown(replies[1]); got != "2 nil" {
		t.Errorf("RPUSH and LPOP returned %s", got)
	}
	l.wantReply(push("other", "c"), "1") // a served pop takes no second element
	l.wantReply(command.PopFinish{Waiter: second}, `["q", "b"]`)
	l.wantReply(command.PopFinish{Waiter: first}, `["q", "a"]`)
	l.wantReply(command.PopFinish{Waiter: first}, "nil array")
	l.wantReply(command.PopFinish{Waiter: third}, "nil array")
	l.wantReply(items("other"), `["c"]`)
	if l.m.state.pops.Len() != 0 {
		t.Error("a finished pop is still stored")
	}
}

func TestBlockedMovesAreChained(t *testing.T) {
	l := raised(t)
	move := func(from, to string) command.Op {
		return command.PopWait{Op: command.ListMove{From: name(from), To: name(to)}}
	}
	l.must(setNX("text", "v", 90_000))
	wrong, first := l.queuePop(move("a", "text")), l.queuePop(move("a", "b"))
	l.queuePop(move("b", "c"))
	l.wantReply(push("a", "x"), "1")
	l.wantReply(items("c"), `["x"]`)
	l.wantReply(command.PopFinish{Waiter: first}, `"x"`)
	l.wantReply(command.PopFinish{Waiter: wrong}, shown(wrongType()))
}

func TestUnclaimedElementsReturnInOrder(t *testing.T) {
	l := raised(t)
	l.queuePop(blockingPop("q"))
	l.queuePop(command.PopWait{Op: command.ListPop{
		Names: namesOfKeys([]string{"q"}), Count: 2, Reply: command.PopNamed,
	}})
	l.must(push("q", "a", "b", "c", "d"))
	if at, _ := l.m.NextDeadline(); at != l.now.Add(command.PopClaimMilliseconds) {
		t.Errorf("the next deadline is %d at %d", at, l.now)
	}
	l.now = l.now.Add(command.PopClaimMilliseconds - 1)
	l.wantReply(items("q"), `["d"]`)
	l.now++
	l.wantReply(items("q"), `["a", "b", "c", "d"]`)
}

func TestDiscardedMemberGoesToNextPop(t *testing.T) {
	for _, shape := range []command.PopReply{command.PopNamedOne, command.PopNamed} {
		l := raised(t)
		pop := command.SortedPop{Names: namesOfKeys([]string{"z"}), Count: 1, Reply: shape}
		list, gone := l.queuePop(blockingPop("z")), l.queuePop(command.PopWait{Op: pop})
		pop.Reply = command.PopNamedOne
		next := l.queuePop(command.PopWait{Op: pop})
		members := []command.ScoredMember{{Score: 0.1, Member: []byte("m")}}
		l.must(command.SortedAdd{Name: name("z"), Members: members})
		l.wantReply(command.PopFinish{Waiter: gone, Discard: true}, "nil array")
		l.wantReply(command.PopFinish{Waiter: next}, `["z", "m", 0.1]`)
		l.wantReply(command.PopFinish{Waiter: list}, "nil array")
	}
}

// Every pushed item is delivered once or is still in a list, whatever happens to the waiters.
func TestBlockingPopsConserveItems(t *testing.T) {
	testsize.Slow(t)
	for seed := range uint64(100) {
		l, random := raised(t), rand.New(rand.NewPCG(seed, 1))
		key := func() string { return fmt.Sprint("q", random.IntN(3)) }
		var session command.SessionID
		var waiters []command.WaiterID
		left := map[string]bool{}
		deliver := func(item command.Reply) {
			if !left[string(item.Text)] {
				t.Fatalf("seed %d: item %s is delivered twice", seed, item.Text)
			}
			delete(left, string(item.Text))
		}
		for step := range 200 {
			l.now = l.now.Add(random.Int64N(400))
			c := command.Command{Op: command.Expire{}}
			switch choice := random.IntN(20); {
			case choice == 0:
				l.must(command.SessionClose{Session: session}, command.SessionOpen{TTLMilliseconds: 9000})
				session = command.SessionID{Index: l.index, Offset: 1}
			case choice < 7:
				c.Op = blockingPop(key(), key())
				if !session.IsZero() {
					c.Request = command.Request{Session: session, Number: uint64(step + 1)}
				}
				waiters = append(waiters, command.WaiterID{Index: l.index + 1})
			case choice < 12:
				c.Op, left[fmt.Sprint(step)] = push(key(), fmt.Sprint(step)), true
			case choice < 18 && len(waiters) > 0:
				waiter := waiters[max(0, len(waiters)-1-random.IntN(4))]
				c.Op = command.PopFinish{Waiter: waiter, Discard: random.IntN(3) == 0}
			}
			reply := l.seal(c).Replies[0]
			for reply.Type == command.ReplyAgain {
				reply = l.seal(c).Replies[0]
			}
			if reply.Type == command.ReplyArray {
				deliver(reply.Elements[1])
			}
			if err := checkInvariants(l.m); err != nil {
				t.Fatalf("seed %d: %v", seed, err)
			}
			if step%50 == 0 {
				snapshot := snapshotOf(l.m)
				if l.m = newMachine(); l.m.Restore(bytes.NewReader(snapshot)) != nil {
					t.Fatalf("seed %d: the snapshot does not open", seed)
				}
			}
		}
		for l.m.state.pops.Len() > 0 {
			l.now = l.now.Add(command.PopClaimMilliseconds)
			l.must(command.Expire{})
			id, _, _ := l.m.state.pops.First()
			l.must(command.PopFinish{Waiter: id, Discard: true})
		}
		for _, reply := range l.must(items("q0"), items("q1"), items("q2")) {
			for _, item := range reply.Elements {
				deliver(item)
			}
		}
		if len(left) > 0 {
			t.Errorf("seed %d: the items %v are lost", seed, slices.Sorted(maps.Keys(left)))
		}
	}
}

func TestMoveToUnchangedSetKeepsItsRevision(t *testing.T) {
	l := raised(t)
	l.must(command.SetAdd{Name: name("from"), Members: bytesOf("a")},
		command.SetAdd{Name: name("to"), Members: bytesOf("a")})
	before := l.m.state.revisionOf(keyOf(name("to")))
	l.wantReply(command.SetMove{From: name("from"), To: name("to"), Member: []byte("a")}, "1")
	if after := l.m.state.revisionOf(keyOf(name("to"))); after != before {
		t.Errorf("the revision changed from %d to %d", before, after)
	}
}
