package fsm

import (
	"bytes"
	"testing"

	"github.com/coordd/coordd/fsm/command"
)

// successor snapshots the machine's successor and restores it, as the new cluster's first node
// does.
func (l *testLog) successor(index uint64, quiet int64) *testLog {
	l.t.Helper()
	next, err := l.m.Successor(index, quiet)
	if err != nil {
		l.t.Fatal(err)
	}
	opened := newMachine()
	if err := opened.Restore(bytes.NewReader(snapshotOf(machineOf(next)))); err != nil {
		l.t.Fatal(err)
	}
	if err := checkInvariants(opened); err != nil {
		l.t.Fatal(err)
	}
	return &testLog{t: l.t, m: opened, index: index, now: l.now}
}

func TestS06_SuccessorTokensExceedPredecessorTokens(t *testing.T) {
	before := newTestLog(t)
	session := before.opened(30_000)
	before.succeeds(acquire(session, "native", 0))
	before.succeeds(setNX("job", "me", 20_000))
	before.succeeds(command.Set{Name: name("counter"), Value: []byte("7")})
	old := before.token("job")

	after := before.successor(7773, 0)
	after.expect(command.Get{Name: name("counter")}, `"7"`)
	after.expect(setNX("job", "you", 1000), "nil") // the value keeps its TTL
	if token := after.token("job"); token <= old || token < 7773 {
		t.Errorf("the inherited value has token %d", token)
	}
	after.now += 20_000
	after.succeeds(setNX("job", "you", 1000))
	if token := after.token("job"); token <= 7773 {
		t.Errorf("the next holder has token %d", token)
	}
	next := after.opened(30_000)
	after.succeeds(acquire(next, "native", 0))
	renewal := command.SessionKeepAlive{Session: session, SecretHash: scenarioSecret}
	if got := after.do(renewal)[0]; got.Code != command.CodeNoSession {
		t.Errorf("a session of the predecessor is still alive: %+v", got)
	}
	if _, err := after.m.Successor(after.index, 0); err == nil {
		t.Error("Successor accepted an index that would reuse tokens")
	}
}

func TestSuccessorOfGoldenStateIsConsistent(t *testing.T) {
	before := newTestLog(t)
	replay(t, before.m, readFile(t, golden+"/"+current, "log.bin"))
	before.now = before.m.Now()
	pools := before.m.state.pools.Len()
	after := before.successor(1<<52, 60_000)
	if got := after.m.state.pools.Len(); pools == 0 || got != pools {
		t.Errorf("%d of %d pools are left", got, pools)
	}
	if after.m.Version() != before.m.Version() {
		t.Error("the machine version has changed")
	}
	if until := after.m.QuietUntil(); until != before.now.Add(60_000) {
		t.Errorf("nothing is granted until %d, now is %d", until, before.now)
	}
	if sessions, locks, _, waiters := after.m.Counts(); sessions+locks+waiters != 0 {
		t.Errorf("%d sessions, %d locks and %d waiters are left", sessions, locks, waiters)
	}
}

func TestLongestLeaseCoversSessionsAndLocks(t *testing.T) {
	l := newTestLog(t)
	l.do(command.SessionOpen{TTLMilliseconds: 50_000, Node: true})
	session := l.opened(9_000)
	if got := l.m.LongestLease(); got != 9_000 {
		t.Errorf("%d ms with a session of 9 s", got)
	}
	by := command.Credentials{Session: session, Secret: scenarioSecret}
	l.succeeds(command.HoldAcquire{Names: []string{"a"}, By: by, Owner: "o", Delay: 5_000})
	if got := l.m.LongestLease(); got != 14_000 {
		t.Errorf("%d ms with a lock-delay of 5 s", got)
	}
	l.succeeds(command.HoldAcquire{Names: []string{"b"}, TTLMilliseconds: 20_000})
	if got := l.m.LongestLease(); got != 20_000 {
		t.Errorf("%d ms with a lock of 20 s", got)
	}
	l.succeeds(setNX("c", "me", 70_000))
	if key, left := l.m.LongestValue(); key != name("c") || left != 70_000 {
		t.Errorf("%v expires last, after %d ms", key, left)
	}
}
