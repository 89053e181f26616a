package fsm

import (
	"fmt"
	"strings"
	"testing"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/versions"
)

// transactionOf parses Redis commands that are separated by semicolons.
func (l *testLog) transactionOf(lines string) (op command.Transaction) {
	for line := range strings.SplitSeq(lines, ";") {
		if line != "" {
			op.Ops = append(op.Ops, l.redisOp(strings.TrimSpace(line)))
		}
	}
	return op
}

// undoesHeldUp runs a held-up op, and reports whether it was undone.
func (l *testLog) undoesHeldUp(op command.Op, index uint64) bool {
	l.t.Helper()
	before := l.m.state.journal.Sum()
	applied := l.seal(command.Command{Op: command.HeldUp{Op: op, Index: index}})
	reply := applied.Replies[0]
	undone := reply.Code == command.CodeUnknownOutcome
	if undone && (l.m.state.journal.Sum() != before || len(applied.Events) > 0) {
		l.t.Error("the undone command has left a trace")
	}
	if !undone && (reply.IsError() || reply.Type == command.ReplyAgain) {
		l.t.Errorf("the command did not run: %s", shown(reply))
	}
	if err := checkInvariants(l.m); err != nil {
		l.t.Error(err)
	}
	return undone
}

func TestHeldUpCommandFreesNoNewerHold(t *testing.T) {
	large := "SADD k" + counting(smallCollection+1, " %d")
	for _, c := range []struct {
		what, before, meanwhile, heldUp string
		undone                          bool
	}{
		{"old key", "SET k me", "", "DEL k", false},
		{"old key that was renewed", "SET k me", "SET k me PX 9000", "DEL k", false},
		{"old counter", "SET k 1", "INCR k", "DECR k", false},
		{"old field beside a new one", "HSET k me 1", "HSET k you 1", "HDEL k me", false},
		{"old large set", large, "", "DEL k", false},
		{"other owner", "", "SET k you", "DELIFEQ k me", false},
		{"acquire", "", "SET k me", "SET k me NX; SET j me NX", false},
		{"reentrant acquire", "", "HSET k me 1", "HINCRBY k me 1", false},
		{"renewal", "", "SET k me PX 9000", "PEXPIRE k 20000", false},
		{"renewal of a member", "", "ZADD k 1 me", "ZADD k 2 me", false},
		{"own key", "", "", "SET k me; DEL k", false},
		{"own field", "HSET k you 1", "", "HSET k me 1; HDEL k me", false},
		{"own member of a large set", large, "", "SADD k me; DEL k", false},
		{"no net decrement", "", "SET k 1", "INCR k; DECR k", false},
		{"expired key", "", "SET k me PX 1", "DEL k", false},
		{"acquire of an expired hash", "", "HSET k you 1; PEXPIRE k 1", "HSET k me 1", false},

		{"new key", "", "SET k me", "DELIFEQ k me", true},
		{"new key beside an old one", "SET j me", "SET k me", "DEL j k", true},
		{"new key by a past deadline", "", "SET k me", "PEXPIRE k 0", true},
		{"new key by renaming", "", "SET k me", "RENAME k j", true},
		{"new key after overwriting it", "", "SET k me", "SET k gone; DEL k", true},
		{"new counter", "", "SET k 2", "DECR k", true},
		{"new field", "HSET k you 1", "HSET k me 1", "HDEL k me", true},
		{"new reentrant field", "HSET k you 1", "HSET k me 2", "HINCRBY k me -1", true},
		{"new field of an old hash", "HSET k you 1", "HSET k me 1", "DEL k", true},
		{"new field by renaming", "HSET k you 1", "HSET k me 1", "RENAME k j", true},
		{"new member", "ZADD k 1 you", "ZADD k 1 me", "ZREM k me", true},
		{"new member of an old large set", large, "SADD k me", "DEL k", true},
	} {
		t.Run(c.what, func(t *testing.T) {
			l := raised(t)
			l.must(command.RaiseTokens{Above: 1000})
			l.must(l.transactionOf(c.before))
			index := l.index
			l.must(l.transactionOf(c.meanwhile))
			l.now += 10
			if undone := l.undoesHeldUp(l.transactionOf(c.heldUp), index); undone != c.undone {
				t.Errorf("undone: %t, want %t", undone, c.undone)
			}
		})
	}
}

func TestHeldUpCommandAcrossTokenRaises(t *testing.T) {
	for _, raises := range []int{1, 2, maxTokenBases - 1, maxTokenBases, 10 * maxTokenBases} {
		l := raised(t)
		raise := func() command.Op { return command.RaiseTokens{Above: l.m.LastToken() + 1e6} }
		l.must(raise())
		l.must(l.transactionOf("SET old me; HSET hash old 1"))
		index := l.index
		l.must(raise(), l.transactionOf("SET new me; HSET hash new 1"))
		for range raises - 1 {
			l.must(raise())
		}
		l.must(l.redisOp("SET newest me"))
		l.mustRestore()
		forgotten := raises >= maxTokenBases // the old holds then count as new
		for line, want := range map[string]bool{
			"DEL old": forgotten, "HDEL hash old": forgotten,
			"DEL new": true, "HDEL hash new": true, "DEL newest": true,
		} {
			if undone := l.undoesHeldUp(l.redisOp(line), index); undone != want {
				t.Errorf("%s after %d raises: undone is %t, want %t", line, raises, undone, want)
			}
		}
	}
}

func TestHeldUpDeletionExaminesBoundedNumberOfMembers(t *testing.T) {
	for _, size := range []int{maxCheckedMembers, maxCheckedMembers + 1} {
		l := raised(t)
		for first := 0; first < size; first += 1000 {
			add := command.SetAdd{Name: name("k")}
			for i := first; i < min(size, first+1000); i++ {
				add.Members = append(add.Members, fmt.Append(nil, i))
			}
			l.must(add)
		}
		if undone := l.undoesHeldUp(l.redisOp("DEL k"), l.index); undone != (size > maxCheckedMembers) {
			t.Errorf("with %d members, undone is %t", size, undone)
		}
	}
}

func TestRepeatedSetOwnedCountsAsGrant(t *testing.T) {
	l := atVersion(t, versions.Restarts)
	set := command.SetOwned{Name: name("k"), Value: []byte("me")}
	l.must(set)
	sum, token := l.m.state.journal.Sum(), l.token("k")
	l.must(set)
	if l.m.state.journal.Sum() != sum {
		t.Error("the repetition has changed the state of an older machine version")
	}
	l.must(command.RaiseVersion{Version: versions.Retries})
	l.must(set)
	repeated := l.index
	l.must(l.redisOp("SET k me XX PX 9000"))
	l.mustRestore()
	if l.token("k") != token {
		t.Error("the token has changed")
	}
	unlock := command.Restricted{Op: l.redisOp("DELIFEQ k me")}
	if !l.undoesHeldUp(unlock, repeated-1) {
		t.Error("an unlock from before the repetition has run")
	}
	if l.undoesHeldUp(unlock, repeated) {
		t.Error("an unlock from after the repetition was undone")
	}
}

func TestEveryAttemptOfHeldUpCommandHasFirstOutcome(t *testing.T) {
	l := raised(t)
	session, unlock := l.opened(60_000), l.redisOp("DEL k")
	numbered := func(number uint64, op command.Op) command.Command {
		request := command.Request{Session: session, Number: number}
		return command.Command{Request: request, Lane: 1, Op: op}
	}
	l.must(setNX("k", "me", 9000))
	l.seal(numbered(1, unlock))
	heldUp := command.HeldUp{Op: unlock, Index: l.index}
	l.must(setNX("k", "me", 9000))
	if reply := l.seal(numbered(1, heldUp)).Replies[0]; reply.Integer != 1 {
		t.Errorf("got %s, want the stored reply", shown(reply))
	}
	for _, attempt := range []command.Op{heldUp, heldUp, unlock} {
		replies := l.seal(numbered(2, attempt), numbered(3, setNX("next", "me", 9000))).Replies
		if replies[0].Code != command.CodeUnknownOutcome || l.token("k") == 0 || l.token("next") != 0 {
			t.Fatalf("the pipeline has run: %s, %s", shown(replies[0]), shown(replies[1]))
		}
	}
}
