package fsm

import (
	"fmt"
	"testing"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/canonical"
	"github.com/coordd/coordd/fsm/internal/versions"
)

// The lanes of a lateTest.
const (
	lateLane = iota + 1
	otherLane
)

// lateTest is a log whose commands come from the connections of one node.
type lateTest struct {
	*testLog
	session command.SessionID
	number  uint64
}

func newLateTest(t *testing.T, version uint32) *lateTest {
	l := &lateTest{testLog: atVersion(t, version)}
	l.must(command.RaiseTokens{Above: 1000})
	l.session = l.opened(600_000)
	return l
}

func (l *lateTest) run(lane uint64, op command.Op) command.Reply {
	l.number++
	request := command.Request{Session: l.session, Number: l.number, LowWater: l.number - 1}
	return l.seal(command.Command{Request: request, Lane: lane, Op: op}).Replies[0]
}

// write runs Redis commands, and returns the index of the next entry.
func (l *lateTest) write(lane uint64, lines string) (next uint64) {
	l.t.Helper()
	if reply := l.run(lane, l.transactionOf(lines)); reply.Type != command.ReplyArray {
		l.t.Fatalf("%s: %s", lines, shown(reply))
	}
	l.now += 10
	return l.index + 1
}

func (l *lateTest) undoes(lines string, rules command.Late) bool {
	l.t.Helper()
	rules.Op = l.transactionOf(lines)
	reply := l.run(lateLane, rules)
	undone := reply.Code == command.CodeUnknownOutcome
	if !undone && reply.Type != command.ReplyArray {
		l.t.Errorf("%s did not run: %s", lines, shown(reply))
	}
	if err := checkInvariants(l.m); err != nil {
		l.t.Error(err)
	}
	return undone
}

const (
	withTTL     = "; PEXPIRE k 9000"
	stringLock  = "SET k me PX 9000"
	hashLock    = "HSET k me 1" + withTTL
	sortedLock  = "ZADD k 5 me" + withTTL
	twoHolders  = "HSET k me 2 you 1" + withTTL
	countedOnce = "INCR k" + withTTL
)

var newerWriteCases = []struct {
	what, before, meanwhile, late string
	undone                        bool
}{
	{"string, extended", stringLock, "PEXPIRE k 9000", "DELIFEQ k me", true},
	{"string, set again", stringLock, stringLock, "DEL k", true},
	{"string, new", "", stringLock, "DEL k", true},
	{"string that got its TTL later", "SET k me", "PEXPIRE k 9000", "DEL k", true},
	{"string, shortened", stringLock, stringLock, "PEXPIRE k 8989", true},
	{"string, deadline kept", stringLock, stringLock, "PEXPIRE k 8990", false},
	{"string, TTL removed", stringLock, stringLock, "PERSIST k", false},
	{"string, overwritten", stringLock, stringLock, "SET k free PX 90000", true},
	{"string, replaced by a hash", stringLock, stringLock, "DEL k; HSET k a 1", true},
	{"string, renamed", stringLock, stringLock, "RENAME k j", true},
	{"string, renewed late", stringLock, stringLock, stringLock, false},
	{"string, untouched", stringLock, "SET j me PX 9000", "DEL k", false},
	{"string, only read", stringLock, "GET k; SET k you NX", "DEL k", false},
	{"string, expired", stringLock, "PEXPIRE k 1", "SET k you", false},
	{"string without a TTL", "SET k me", "SET k me", "DEL k", false},
	{"new string without a TTL", "", "SET k me", "DEL k", false},
	{"EXPIRE after SETNX", "", "SETNX k me", "PEXPIRE k 9000", false},

	{"counter", countedOnce, countedOnce, "DECR k", false},
	{"counter, deleted", countedOnce, "INCR k; DECR k", "DEL k", false},
	{"new counter", "", countedOnce, "DEL k", false},
	{"new float counter", "", "INCRBYFLOAT k 1.5" + withTTL, "DEL k", false},
	{"counter that was set", "", "SET k 5 PX 9000", "DECR k", false},
	{"counter that became a lock", countedOnce, "SET k 7 PX 9000", "DEL k", true},

	{"field, incremented", hashLock, "HINCRBY k me 1", "HINCRBY k me -1", true},
	{"field, decremented", twoHolders, "HINCRBY k me -1", "HINCRBY k me -1", true},
	{"field, set again", hashLock, hashLock, "HDEL k me", true},
	{"field, overwritten", hashLock, hashLock, "HSET k me free", true},
	{"field, key deleted", hashLock, hashLock, "DEL k", true},
	{"field, key shortened", hashLock, hashLock, "PEXPIRE k 1", true},
	{"field, incremented late", hashLock, hashLock, "HINCRBY k me 1", false},
	{"field without a TTL", "HSET k me 1", "HINCRBY k me 1", "HINCRBY k me -1", false},
	{"field, only the key renewed", hashLock, "PEXPIRE k 9000", "DEL k", false},
	{"field beside another", hashLock, "HSET k you 1", "HDEL k me", false},
	{"read lock lowers the TTL", hashLock, "HSET k you 1", "HDEL k me; PEXPIRE k 5000", false},
	{"new list", "", "RPUSH k me" + withTTL, "DEL k", true},
	{"old list", "RPUSH k me" + withTTL, "RPUSH k you", "LPOP k", false},

	{"member, extended", sortedLock, "ZADD k 6 me", "ZREM k me", true},
	{"member, added again", sortedLock, "ZADD k 5 me", "ZREM k me", true},
	{"member of a set, added again", "SADD k me" + withTTL, "SADD k me", "SREM k me", true},
	{"member, score lowered", sortedLock, "ZADD k 6 me", "ZADD k 5 me", true},
	{"member, score raised", sortedLock, "ZADD k 6 me", "ZADD k 7 me", false},
	{"member without a TTL", "ZADD k 5 me", "ZADD k 6 me", "ZREM k me", false},
	{"last member", sortedLock, "ZADD k 6 you; ZREM k you", "ZREM k me", false},
}

func TestLateCommandHarmsNoNewerWrite(t *testing.T) {
	for _, c := range newerWriteCases {
		t.Run(c.what, func(t *testing.T) {
			for _, variant := range []string{"other lane", "restored", "own lane", "earlier", "no rule"} {
				l, lane := newLateTest(t, NewestVersion), uint64(otherLane)
				if variant == "own lane" {
					lane = lateLane
				}
				from := l.write(otherLane, c.before)
				next := l.write(lane, c.meanwhile)
				switch variant {
				case "restored":
					l.mustRestore()
				case "earlier":
					from = next
				case "no rule":
					from = 0
				}
				want := c.undone && (variant == "other lane" || variant == "restored")
				if undone := l.undoes(c.late, command.Late{WritesFrom: from}); undone != want {
					t.Errorf("%s: undone is %t, want %t", variant, undone, want)
				}
			}
		})
	}
}

func TestOwnWriteDoesNotHideThatOfAnotherLane(t *testing.T) {
	for lock, unlock := range map[string]string{stringLock: "DEL k", hashLock: "HDEL k me"} {
		l := newLateTest(t, NewestVersion)
		from := l.write(lateLane, lock)
		l.write(otherLane, lock)
		l.write(lateLane, lock)
		l.write(lateLane, lock)
		l.mustRestore()
		if !l.undoes(unlock, command.Late{WritesFrom: from}) {
			t.Errorf("%s has run", unlock)
		}
	}
}

func TestOnlyGrantsProtectCountersAndKeysWithoutTTL(t *testing.T) {
	for _, c := range []struct {
		before, meanwhile, late string
		undone                  bool
	}{
		{"", "SET k me", "DEL k", true},
		{"", "HSET k me 2", "HINCRBY k me -1", true},
		{"", "INCRBY k 2" + withTTL, "DECR k", true},
		{"", "SET k me", "SET k free", false},
		{"SET k me", "SET k me", "DEL k", false},
		{countedOnce, countedOnce, "DECR k", false},
	} {
		for _, lane := range []uint64{otherLane, lateLane} {
			l := newLateTest(t, NewestVersion)
			from := l.write(otherLane, c.before)
			l.write(lane, c.meanwhile)
			undone := l.undoes(c.late, command.Late{GrantsFrom: from, WritesFrom: from})
			if undone != (c.undone && lane == otherLane) {
				t.Errorf("%s after %s on lane %d: undone is %t", c.late, c.meanwhile, lane, undone)
			}
		}
	}
}

func TestRowsFromBeforeFinalizationAreProtectedByTheirGrant(t *testing.T) {
	for lock, unlock := range map[string]string{stringLock: "DEL k", hashLock: "HDEL k me"} {
		l := newLateTest(t, versions.Retries)
		beforeGrant := l.index + 1
		afterGrant := l.write(otherLane, lock)
		l.write(otherLane, lock) // it leaves no stamp
		l.must(command.RaiseVersion{Version: versions.LateCommands})
		l.mustRestore()
		l.write(lateLane, lock)
		if !l.undoes(unlock, command.Late{WritesFrom: beforeGrant}) ||
			!l.undoes(unlock, command.Late{GrantsFrom: beforeGrant}) {
			t.Errorf("%s from before the grant has run", unlock)
		}
		if l.undoes(unlock, command.Late{GrantsFrom: afterGrant, WritesFrom: afterGrant}) {
			t.Errorf("%s from after the grant was undone", unlock)
		}
	}
}

func TestLateDeletionOfLargeCollectionIsJudgedByItsKey(t *testing.T) {
	for _, c := range []struct {
		size      int
		meanwhile string
		undone    bool
	}{
		{maxCheckedMembers, "PEXPIRE k 90000", false},
		{maxCheckedMembers + 1, "PEXPIRE k 90000", true},
		{maxCheckedMembers + 1, "", false},
	} {
		l := newLateTest(t, NewestVersion)
		for first := 0; first < c.size; first += 1000 {
			add := command.SetAdd{Name: name("k")}
			for i := first; i < min(c.size, first+1000); i++ {
				add.Members = append(add.Members, fmt.Append(nil, i))
			}
			l.must(add)
		}
		from := l.write(otherLane, "PEXPIRE k 9000")
		l.write(otherLane, c.meanwhile)
		if undone := l.undoes("DEL k", command.Late{WritesFrom: from}); undone != c.undone {
			t.Errorf("%d members, after %q: undone is %t", c.size, c.meanwhile, undone)
		}
	}
}

func TestLatePopDoesNothingUnlessItHasRun(t *testing.T) {
	l := newLateTest(t, NewestVersion)
	late := command.Late{Op: blockingPop("k"), WritesFrom: 1}
	for _, push := range []string{"", "RPUSH k a"} {
		l.write(otherLane, push)
		if reply := l.run(lateLane, late); !reply.IsNil() || l.m.state.pops.Len() != 0 {
			t.Fatalf("after %q, the late pop has replied %s", push, shown(reply))
		}
	}
	first := shown(l.run(lateLane, late.Op))
	l.number--
	if again := l.run(lateLane, late); again.IsNil() || shown(again) != first {
		t.Errorf("the attempts have replied %s and %s", first, shown(again))
	}
}

func TestStampHasOneEncoding(t *testing.T) {
	const token = 100
	for encoded, valid := range map[string]bool{
		"\x00": true, "\x02\x00\x00": true, "\x05\x01\x65": true, "\xff\xff\xff\x7f\x00\x01": true,
		"\x01\x00\x00": false, "\x05\x01\x66": false, "\x80\x80\x80\x80\x01\x00\x00": false,
		"\x02\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01\x00": false,
	} {
		var s stamp
		reader, writer := canonical.Coder{Bytes: []byte(encoded)}, canonical.Coder{Writing: true}
		codeStamp(&reader, &s, token)
		codeStamp(&writer, &s, token)
		if reader.Failed == valid || valid && string(writer.Bytes) != encoded {
			t.Errorf("%x: failed is %t, and it is written as %x", encoded, reader.Failed, writer.Bytes)
		}
	}
}
