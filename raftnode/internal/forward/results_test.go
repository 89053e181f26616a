package forward

import (
	"testing"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/raftnode/internal/optest"
	"github.com/coordd/coordd/raftnode/internal/request"
)

// attempt sends the only waiting call, gives it a result, and returns the request that was sent.
func attempt(f *Forwarder, replies int, outcome request.Outcome) request.Request {
	calls, requests := f.take(false)
	f.receive(calls[0], request.Result{Replies: make([]command.Reply, replies), Outcome: outcome})
	f.unpause()
	return requests[0]
}

// A delayed copy of the first attempt may still arrive, and would run beside one with new numbers.
func TestRetryKeepsNumbers(t *testing.T) {
	f := newForwarder(request.Commands, nil)
	enqueue(t, f, pipeline(4)...)
	for i, outcome := range []request.Outcome{
		request.NotProposed, request.Unknown, request.Deferred, request.Done,
	} {
		sent := attempt(f, 1, outcome)
		if len(sent.Ops) != 4-i || sent.ID.Number != uint64(i+1) || sent.ID.LowWater != uint64(i) {
			t.Fatalf("attempt %d has %d ops and the ID %+v", i, len(sent.Ops), sent.ID)
		}
	}
	if n := f.numbers; n.lowWater != 4 || n.stored != 0 || n.reserved != 0 {
		t.Fatalf("mark %d, %d bytes stored, %d reserved", n.lowWater, n.stored, n.reserved)
	}
}

func TestDeferredRequestReleasesNumbers(t *testing.T) {
	f := newForwarder(request.Commands, nil)
	c := enqueue(t, f, pipeline(10)...)
	attempt(f, 1, request.Deferred)
	if c.state != ended || c.err != nil || len(c.replies) != 1 || f.numbers.lowWater != 10 {
		t.Errorf("state %d, %d replies, mark %d", c.state, len(c.replies), f.numbers.lowWater)
	}
}

func TestLostSessionRenumbersOnlyUnproposedRequests(t *testing.T) {
	next := command.SessionID{Index: 100}
	for outcome, renumbered := range map[request.Outcome]bool{
		request.NotProposed: true, request.Unknown: false,
	} {
		f := newForwarder(request.Commands, nil)
		c := enqueue(t, f, pipeline(2)...)
		attempt(f, 1, outcome)
		f.sessionChecked(someSession, false)
		f.sessionOpened(next)
		_, sent := f.take(false)
		if renumbered && (len(sent) != 1 || sent[0].ID.Session != next || len(sent[0].Ops) != 1) ||
			!renumbered && (len(sent) != 0 || c.err.Code != command.CodeUnknownOutcome) {
			t.Errorf("after outcome %d: sent %+v, error %v", outcome, sent, c.err)
		}
	}
}

func TestReadBeforeWriteIsNotRetriedAfterUnknownOutcome(t *testing.T) {
	read, write := optest.Get("k"), optest.Set("k")
	for _, c := range []struct {
		name    string
		ops     ops
		replies int
		outcome request.Outcome
		retried bool
	}{
		{"a read before a write", ops{write, read, write}, 0, request.Unknown, false},
		{"the read has its reply", ops{write, read, write}, 2, request.Unknown, true},
		{"a read after all writes", ops{write, write, read}, 0, request.Unknown, true},
		{"only writes", ops{write, write}, 0, request.Unknown, true},
		{"nothing has run", ops{read, write}, 0, request.NotProposed, true},
	} {
		f := newForwarder(request.Commands, nil)
		one := enqueue(t, f, c.ops...)
		attempt(f, c.replies, c.outcome)
		if retried := one.state == waiting; retried != c.retried ||
			!retried && one.err.Code != command.CodeUnknownOutcome {
			t.Errorf("%s: retried %t, error %v", c.name, retried, one.err)
		}
	}
}

func TestInvalidResultIsUnknown(t *testing.T) {
	for _, r := range []struct {
		replies int
		outcome request.Outcome
	}{{3, request.Done}, {1, request.Done}, {2, 0}, {0, 99}} {
		f := newForwarder(request.Commands, nil)
		c := enqueue(t, f, pipeline(2)...)
		attempt(f, r.replies, r.outcome)
		if c.state != waiting || !c.maybeProposed || len(c.replies) > 0 {
			t.Errorf("%+v: state %d, maybe proposed %t, %v", r, c.state, c.maybeProposed, c.replies)
		}
	}
}
