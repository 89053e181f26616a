package fsm

import (
	"fmt"
	"strings"
	"testing"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/versions"
)

// prepareUnlock returns an immediate forced unlock of the current holders of "k".
func (l *testLog) prepareUnlock() command.ForceUnlockIf {
	v := &view{s: &l.m.state.reader, clock: l.m.state.now}
	return command.ForceUnlockIf{
		Unlock:      command.ForceUnlock{Name: "k", Reason: "test", Actor: "operator", Now: true},
		Fingerprint: v.computeFingerprint(keyOf(name("k"))),
	}
}

// checkUnlock checks that op frees "k". If the holders have changed, it checks that op is refused
// without an effect, and that a new fingerprint works.
func (l *testLog) checkUnlock(op command.ForceUnlockIf, changed bool) {
	l.t.Helper()
	if changed {
		current := l.prepareUnlock()
		if reply := l.bounded(op); reply.Code != command.CodeConflict {
			l.t.Fatalf("an outdated fingerprint got %s", shown(reply))
		}
		op = current
	}
	if reply := l.bounded(op); reply.IsError() {
		l.t.Fatalf("a current fingerprint got %s", shown(reply))
	}
	if reply := l.bounded(op); reply.Code != command.CodeNotHeld {
		l.t.Fatalf("the name is not free: %s", shown(reply))
	}
	if err := checkInvariants(l.m); err != nil {
		l.t.Error(err)
	}
}

func TestForceUnlockIfOnRedisKeys(t *testing.T) {
	for _, test := range []struct {
		before, after string
		changed       bool
	}{
		{"SET k a PX 5000", "PEXPIRE k 9000; SET k a PX 9000", false},
		{"SET k a", "SET k b", true},
		{"SET k a", "DEL k; SET k a", true},
		{"SET k a", "DEL k; HSET k a 1", true},
		{"INCR k", "INCR k", false},
		{"HSET k a 1", "HINCRBY k a 1; PEXPIRE k 9000", false},
		{"HSET k a 1", "HSET k b 1", true},
		{"HSET k mode read a 1", "HDEL k a; HSET k b 1", true},
		{"HSET k mode read a 1", "HDEL k a; HSET k a 1", true},
		{"HSET k owner a", "HSET k owner b", true},
		{"ZADD k 1 a", "ZADD k 2 a", false},
		{"ZADD k 1 a", "ZADD k 1 b; ZREM k a", true},
		{"SADD k a", "SADD k b; SREM k a", true},
		{"RPUSH k a", "PEXPIRE k 9000", false},
		{"RPUSH k a", "RPUSH k a; LPOP k", true},
		{"RPUSH k a", "LSET k 0 b", true},
	} {
		t.Run(test.before+"; "+test.after, func(t *testing.T) {
			l := newTestLog(t)
			l.must(l.redisOp(test.before))
			op := l.prepareUnlock()
			for line := range strings.SplitSeq(test.after, ";") {
				l.must(l.redisOp(line))
			}
			l.checkUnlock(op, test.changed)
		})
	}
}

func TestForceUnlockIfOnLargeCollections(t *testing.T) {
	t.Parallel()
	const itemBytes = 32 << 10
	for _, test := range []struct {
		add          string
		limit, width int
	}{
		{"SADD", maxFingerprintElements, 8},
		{"RPUSH", maxFingerprintBytes / itemBytes, itemBytes},
	} {
		for _, size := range []int{test.limit, test.limit + 1} {
			l := newTestLog(t)
			for i := range size {
				l.must(l.redisOp(fmt.Sprintf("%s k %0*d", test.add, test.width, i)))
			}
			op := l.prepareUnlock()
			l.must(l.redisOp("PEXPIRE k 9000"))
			l.checkUnlock(op, size > test.limit)
		}
	}
}

func TestForceUnlockIfOnNativeHolds(t *testing.T) {
	for mode, acquire := range map[string]command.HoldAcquire{
		"exclusive": {Names: []string{"k"}},
		"multi":     {Names: []string{"j", "k"}},
		"shared":    {Names: []string{"k"}, Mode: command.Shared},
		"semaphore": {Names: []string{"k"}, Mode: command.Semaphore, Permits: 1, Limit: 2},
	} {
		t.Run(mode, func(t *testing.T) {
			l := newTestLog(t)
			acquire.By = l.credentials(5000)
			l.must(acquire)
			first := l.prepareUnlock()
			l.now += 1000
			l.must(command.SessionRenew{By: acquire.By})
			l.checkUnlock(first, false)

			l.must(acquire)
			l.checkUnlock(first, true)
			l.must(setNX("k", "successor", 9000))
			l.checkUnlock(first, true)

			if acquire.Mode != command.Exclusive {
				l.must(acquire)
				alone := l.prepareUnlock()
				l.must(acquire)
				l.checkUnlock(alone, true)
			}
		})
	}
}

// The read sees a hold that has expired, and the command sees the reservation that it left.
func TestForceUnlockIfOnReservations(t *testing.T) {
	l := newTestLog(t)
	reserve := func() command.ForceUnlockIf {
		l.readers(l.credentials(1000), "k", 1, 5000)
		l.readers(l.credentials(1000), "k", 1, 0)
		l.now += 1000
		l.must(command.Tick{})
		return l.prepareUnlock()
	}
	first := reserve()
	l.checkUnlock(first, false)
	reserve()
	l.checkUnlock(first, true)
}

func TestForceUnlockIfSparesTheWaiter(t *testing.T) {
	for _, expired := range []bool{false, true} {
		l := newTestLog(t)
		l.must(hold(l.credentials(1000), "k"))
		op := l.prepareUnlock()
		waiter := hold(l.credentials(60_000), "k")
		waiter.WaitMilliseconds = 60_000
		l.must(waiter)
		want := command.CodeNone
		if expired { // the forced unlock itself applies the expiry and the hand-over
			l.now, want = l.now+1000, command.CodeConflict
		}
		if reply := l.do(op)[0]; reply.Code != want {
			t.Errorf("expired=%v: got %s", expired, shown(reply))
		}
		l.checkUnlock(op, true)
	}
}

func TestForceUnlockIfSparesReadersThatJoinMeanwhile(t *testing.T) {
	for _, count := range []int{holdSlice, holdSlice + 1, 10 * holdSlice} {
		l := newTestLog(t)
		l.readers(l.credentials(60_000), "k", count, 0)
		late := shared(l.credentials(60_000), "k", "late")
		op := l.prepareUnlock()
		reply := l.do(op, late)[0]
		if reply.Type == command.ReplyAgain {
			reply = l.bounded(op)
		}
		ended, left := l.number(reply, "ended"), l.m.state.lock(keyOf(name("k"))).live
		if ended != int64(count) || left != 1 {
			t.Errorf("%d of %d readers ended, and %d remain instead of 1", ended, count, left)
		}
	}
}

// An unlock whose first entry met only reservations must not delete a Redis key that follows them.
func TestForceUnlockIfSparesKeyThatIsSetMeanwhile(t *testing.T) {
	l := newTestLog(t)
	l.readers(l.credentials(1000), "k", holdSlice+1, 0)
	op := l.prepareUnlock()
	op.Unlock.Now = false
	l.bounded(op)
	if reply := l.do(op)[0]; reply.Type != command.ReplyAgain {
		t.Fatalf("the unlock took one entry: %s", shown(reply))
	}
	l.now += 1000
	l.must(command.Tick{})
	l.bounded(setNX("k", "successor", 9000))
	l.checkUnlock(op, true)
	if l.m.state.forcing.Len() > 0 {
		t.Error("the progress of the refused unlock is still stored")
	}
}

func TestForcingRedisKeyNeedsNow(t *testing.T) {
	for _, line := range []string{"SET k a", "HSET k a 1"} {
		l := newTestLog(t)
		l.must(l.redisOp(line))
		conditional := l.prepareUnlock()
		conditional.Unlock.Now = false
		l.expectCode(conditional, command.CodeGeneric)
		l.expectCode(conditional.Unlock, command.CodeGeneric)
		l.checkUnlock(l.prepareUnlock(), false)

		older := atVersion(t, versions.Retries)
		older.must(older.redisOp(line))
		older.must(conditional.Unlock)
	}
}

// goldenForceOps returns the ops of a conditional forced unlock for the golden log.
func goldenForceOps() []command.Op {
	return []command.Op{
		sortedSetOf("golden:forced", 3), command.LockFingerprint{Name: "golden:forced"},
		command.ForceUnlockIf{
			Unlock:      command.ForceUnlock{Name: "golden:forced", Reason: "golden", Actor: "operator"},
			Fingerprint: command.Fingerprint{Newest: command.WaiterID{Index: 7}, Hash: 1},
		},
	}
}

// Logs contain fingerprints, so a different hash would replay them differently.
func TestFingerprintsAreStable(t *testing.T) {
	var got []string
	for _, line := range []string{"SET k a", "HSET k a 1 b 2", "RPUSH k a b", ""} {
		l := newTestLog(t)
		if line == "" {
			l.readers(l.credentials(1000), "k", 2, 0)
		} else {
			l.must(l.redisOp(line))
		}
		got = append(got, string(l.must(command.LockFingerprint{Name: "k"})[0].Text))
	}
	const want = "9d26b58b0a0013ff.0-0 4b5c395c1ef5b521.0-0 d8326aa41bbdc4f2.0-0 " +
		"3485947842f8796f.2-1"
	if text := strings.Join(got, " "); text != want {
		t.Errorf("got %s, want %s", text, want)
	}
}
