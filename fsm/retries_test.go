package fsm

import (
	"fmt"
	"testing"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/versions"
)

func ownedAcquire(owner string, names ...string) command.HoldAcquireOwned {
	return command.HoldAcquireOwned{
		Names: names, Owner: owner, TTLMilliseconds: 60_000, WaitMilliseconds: 9000,
	}
}

// acquireID runs an op that must succeed, and returns the waiter ID in its reply.
func (l *testLog) acquireID(op command.Op) command.WaiterID {
	l.t.Helper()
	waiter, _ := l.must(op)[0].Lookup("waiter")
	id, err := command.ParsePosition(string(waiter.Text))
	if err != nil {
		l.t.Fatalf("%+v got no waiter ID", op)
	}
	return id
}

func (l *testLog) expectCode(op command.Op, want command.Code) {
	l.t.Helper()
	if reply := l.do(op)[0]; reply.Code != want {
		l.t.Errorf("%+v: got %s, want the code %q", op, shown(reply), want.Prefix())
	}
}

func goldenRetryOps(session command.SessionID) []command.Op {
	by := command.Credentials{Session: session, Secret: scenarioSecret}
	return []command.Op{
		ownedAcquire("a", "golden:r", "golden:s"), ownedAcquire("a", "golden:s", "golden:r"),
		ownedAcquire("a", "golden:r"), ownedAcquire("b", "golden:r"), ownedAcquire("b", "golden:r"),
		ownedAcquire(command.JoinRetryKey("a", "key"), "golden:keyed"),
		command.HoldAbandon{Name: "golden:r", Waiter: session},
		command.Numbered{By: by, Number: 901, LowWater: 900, Op: hold(by, "golden:t")},
		command.Numbered{By: by, Number: 901, Op: hold(by, "golden:u")},
		command.UnlessStale{By: by, Number: 900,
			Op: command.SessionClose{Session: session, SecretHash: scenarioSecret}},
		command.UnlessStale{By: by, Number: 902,
			Op: command.HoldCancel{Name: "golden:t", Number: 901, By: by}},
	}
}

func TestAbandonEndsAWaitButNoHold(t *testing.T) {
	l := atVersion(t, NewestVersion)
	held := l.acquireID(ownedAcquire("a", "k"))
	abandoned, cancelled := l.acquireID(ownedAcquire("b", "k")), l.acquireID(ownedAcquire("c", "k"))
	if got := l.acquireID(command.HoldAbandon{Name: "k", Waiter: held}); got != held {
		t.Errorf("got the grant of %s, want %s", got, held)
	}
	other := l.must(command.HoldAbandon{Name: "other", Waiter: abandoned})[0]
	first := l.must(command.HoldAbandon{Name: "k", Waiter: abandoned})[0]
	second := l.must(command.HoldAbandon{Name: "k", Waiter: abandoned})[0]
	if !other.IsNil() || first.Type != command.ReplyStatus || !second.IsNil() {
		t.Errorf("got %s, %s and %s, want nil, OK and nil", shown(other), shown(first), shown(second))
	}
	l.must(command.HoldCancel{Name: "k", Waiter: cancelled})
	for _, id := range []command.WaiterID{held, abandoned, cancelled} {
		outcome, done := l.m.WaiterOutcome("k", id)
		if !done || IsAbandoned(outcome) != (id == abandoned) || outcome.IsError() == (id == held) {
			t.Errorf("%s has the outcome %s", id, shown(outcome))
		}
	}
}

func TestOwnerFindsItsAttemptAmongManyOthers(t *testing.T) {
	for _, version := range []uint32{versions.Restarts, NewestVersion} {
		for _, mode := range []command.Mode{command.Exclusive, command.Shared} {
			l := atVersion(t, version)
			var firsts []command.Op
			for i := range 10 * command.MaxListed {
				op := command.HoldAcquire(ownedAcquire(fmt.Sprint(i), "k"))
				op.Mode = mode
				firsts = append(firsts, op)
			}
			l.must(firsts...)
			index := l.index
			l.must(command.RaiseVersion{Version: NewestVersion})
			l.mustRestore()
			for _, i := range []int{0, 1, command.MaxListed, command.MaxListed + 1, len(firsts) - 1} {
				retry := command.HoldAcquireOwned(firsts[i].(command.HoldAcquire))
				retry.TTLMilliseconds, retry.WaitMilliseconds = 500, 500
				want := command.WaiterID{Index: index, Offset: uint32(i)}
				if got := l.acquireID(retry); got != want || !l.m.IsResent(retry) {
					t.Errorf("version %d, %s: the retry of %s got %s", version, mode, want, got)
				}
			}
			l.now += 100_000
			for range 20 {
				l.must(command.Expire{})
			}
			if left := l.m.state.owners.Len(); left != 0 {
				t.Errorf("version %d, %s: %d rows of owners are left", version, mode, left)
			}
		}
	}
}

func TestExclusiveHoldWithoutSessionNeedsNoOwnerRow(t *testing.T) {
	l := atVersion(t, NewestVersion)
	first := l.acquireID(ownedAcquire("first", "a"))
	second := l.acquireID(ownedAcquire("second", "a", "b"))
	l.must(command.HoldRelease{Name: "a", Hold: command.HoldRef{Waiter: first}})
	if got := l.acquireID(ownedAcquire("second", "b", "a")); got != second {
		t.Errorf("the retry got %s, want %s", got, second)
	}
	if rows := l.m.state.owners.Len(); rows != 0 {
		t.Errorf("the owners table has %d rows", rows)
	}
}

func TestOwnerDoesNotContinueAnEndedOrForeignAcquire(t *testing.T) {
	l := atVersion(t, NewestVersion)
	inSession, delayed := hold(l.credentials(600_000), "session"), ownedAcquire("a", "reserved")
	inSession.Owner, delayed.Delay = "a", 60_000
	l.must(inSession, delayed, ownedAcquire("a", "expired"))
	l.must(ownedAcquire("a", "session"))
	l.now += 61_000
	for _, lock := range []string{"session", "reserved", "expired"} {
		if id := l.acquireID(ownedAcquire("a", lock)); id.Index != l.index {
			t.Errorf("%s: the acquire continues %s", lock, id)
		}
	}
	try := ownedAcquire("a", "session")
	try.WaitMilliseconds = 0
	l.expectCode(try, command.CodeHeld)
	try.Names = []string{"expired"}
	l.expectCode(command.HoldAcquire(try), command.CodeHeld)
}

func TestResentRetryStillKnowsThatItJoined(t *testing.T) {
	l := atVersion(t, NewestVersion)
	node := l.credentials(60_000).Session
	l.must(ownedAcquire("holder", "k"))
	for _, number := range []uint64{1, 2, 1, 2} {
		request := command.Request{Session: node, Number: number}
		reply := l.seal(command.Command{Request: request, Op: ownedAcquire("a", "k")}).Replies[0]
		if _, joined := reply.Lookup("joined"); joined != (number == 2) {
			t.Errorf("request %d got %s", number, shown(reply))
		}
	}
}

func TestRequestNumberAnswersOnlyItsOwnRequest(t *testing.T) {
	requests := func(by command.Credentials) []command.Op {
		shared, permit := hold(by, "a"), hold(by, "a")
		shared.Mode = command.Shared
		permit.Mode, permit.Permits, permit.Limit = command.Semaphore, 1, 3
		permits := permit
		permits.Permits = 2
		return []command.Op{
			hold(by, "a"), hold(by, "b"), hold(by, "a", "b"), shared, permit, permits,
			command.HoldRelease{Name: "a", By: by}, command.HoldRelease{Name: "b", By: by},
			command.HoldRelease{Name: "a", By: by, Hold: command.HoldRef{Token: 1}},
			command.HoldDescribe{Name: "a", By: by},
			command.HoldDescribe{Name: "a", By: by, Metadata: []byte("m")},
			command.ElectionTransfer{Name: "a", By: by, Candidate: "x"},
			command.ElectionTransfer{Name: "a", By: by, Candidate: "y"},
		}
	}
	for _, version := range []uint32{versions.Restarts, NewestVersion} {
		for first := range requests(command.Credentials{}) {
			l := atVersion(t, version)
			by := l.credentials(60_000)
			original := command.Numbered{By: by, Number: 1, Op: requests(by)[first]}
			stored := l.do(original)[0].Code
			l.mustRestore()
			for second, op := range requests(by) {
				want := stored
				if second != first && version >= versions.Retries {
					want = command.CodeConflict
				}
				l.expectCode(command.Numbered{By: by, Number: 1, Op: op}, want)
			}
			l.must(command.RaiseVersion{Version: NewestVersion})
			l.expectCode(original, stored)
		}
	}
}

func TestNumberedRetryMayChangeItsWaitMarkAndOrder(t *testing.T) {
	for _, version := range []uint32{versions.Restarts, NewestVersion} {
		l := atVersion(t, version)
		by := l.credentials(60_000)
		id := l.acquireID(command.Numbered{By: by, Number: 2, Op: hold(by, "a", "b")})
		l.must(command.RaiseVersion{Version: NewestVersion})
		retry := command.Numbered{By: by, Number: 2, LowWater: 1, Op: waiting(by, 500, "b", "a")}
		if got := l.acquireID(retry); got != id {
			t.Errorf("version %d: the retry got %s, want %s", version, got, id)
		}
		retry.Op = command.HoldRelease{Name: "a", By: by, Hold: command.HoldRef{Waiter: id}}
		l.expectCode(retry, command.CodeConflict)
	}
}

func TestUnlessStaleChecksTheMarkButNotTheWindow(t *testing.T) {
	const mark = 10
	for _, closes := range []bool{false, true} {
		for _, number := range []uint64{1, mark, mark + 1, 100_000} {
			l := atVersion(t, NewestVersion)
			by := l.credentials(60_000)
			id := l.acquireID(hold(by, "k"))
			var fill []command.Op
			for n := range uint64(command.MaxRememberedResults) {
				fill = append(fill, command.Numbered{
					By: by, Number: mark + 1 + n, LowWater: mark, Op: command.HoldRelease{By: by},
				})
			}
			l.do(fill[:len(fill)/2]...)
			l.do(fill[len(fill)/2:]...)
			l.expectCode(command.Numbered{By: by, Number: 100_000, Op: hold(by, "x")}, command.CodeLimit)

			op := command.UnlessStale{By: by, Number: number}
			op.Op = command.HoldCancel{Name: "k", Waiter: id, By: by}
			if closes {
				op.Op = command.SessionClose{Session: by.Session, SecretHash: by.Secret}
			}
			want, outcome := command.CodeNone, command.CodeNotHeld
			if number <= mark {
				want, outcome = command.CodeStaleRequest, command.CodeNone
			}
			l.expectCode(op, want)
			l.expectCode(op, want)
			l.expectCode(command.HoldOutcome{Name: "k", Waiter: id}, outcome)
		}
	}
}
