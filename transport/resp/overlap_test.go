package resp

import (
	"context"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport"
	"github.com/coordd/coordd/transport/transporttest"
)

// heldUp is a connection whose first acquire is under way, until the test sends its outcome.
type heldUp struct {
	*guest
	door    *door
	session string
	outcome chan error
}

func holdUp(t *testing.T, capability string) *heldUp {
	t.Helper()
	node, entered := transporttest.NewFrozenNode(), make(chan struct{})
	h := &heldUp{outcome: make(chan error, 1)}
	node.Intercept = func(ctx context.Context, ops []command.Op) error {
		if op, _ := ops[0].(command.Numbered); op.Number != 1 {
			return nil
		}
		close(entered)
		select {
		case err := <-h.outcome:
			return err
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	h.door = openDoorOver(t, node, nil)
	h.guest = h.door.dial()
	h.session = h.guest.session("PX 60000")
	h.want("CLIENT CAPA "+capability, "+OK")
	h.acquire(1)
	<-entered
	return h
}

func (h *heldUp) acquire(n int) {
	h.send(request(fmt.Sprintf("LOCK.ACQUIRE job%d SESSION %s REQUEST %d", n, h.session, n)))
}

func (h *heldUp) locks() int {
	_, locks, _, _ := h.door.node.Machine().Counts()
	return locks
}

// overtake has the n-th acquire run while the first is under way.
func (h *heldUp) overtake(n int) {
	h.t.Helper()
	h.acquire(n)
	eventually(h.t, "a later acquire runs", func() bool { return h.locks() == n-1 })
}

func (h *heldUp) wantGrants(first, last int) {
	h.t.Helper()
	for n := first; n <= last; n++ {
		if got := textField(h.t, h.next(), "name"); got != fmt.Sprint("job", n) {
			h.t.Fatalf("answer %d grants %s", n, got)
		}
	}
}

// staysAt gives the door the time to run what it must not run.
func (h *heldUp) staysAt(locks int) {
	h.t.Helper()
	time.Sleep(50 * time.Millisecond)
	if got := h.locks(); got != locks {
		h.t.Fatalf("%d locks are held, want %d", got, locks)
	}
}

func TestConcurrentBatchesAreBoundedAndAnsweredInOrder(t *testing.T) {
	h := holdUp(t, "CONCURRENT")
	for n := 2; n <= maxFlights; n++ {
		h.overtake(n)
	}
	h.acquire(maxFlights + 1)
	h.staysAt(maxFlights - 1)
	h.outcome <- nil
	h.wantGrants(1, maxFlights+1)
	h.want("PING", "+PONG")
}

func TestBatchesRunInOrderUnlessTheClientAsks(t *testing.T) {
	h := holdUp(t, "redirect")
	h.acquire(2)
	h.staysAt(0)
	h.outcome <- nil
	h.wantGrants(1, 2)
}

func TestOtherCommandsWaitForConcurrentBatches(t *testing.T) {
	h := holdUp(t, "CONCURRENT")
	h.send(request("LOCK.ACQUIRE job1 PX 5000"))
	h.staysAt(0)
	h.outcome <- nil
	h.wantGrants(1, 1)
	if got := show(h.next()); !strings.HasPrefix(got, "-HELD") {
		t.Errorf("the acquire without a number got %s", got)
	}
}

// The client would take the second grant for that of its first acquire.
func TestNothingIsAnsweredBehindAConcurrentBatchOfUnknownFate(t *testing.T) {
	for _, behind := range []string{"", request("PING")} {
		h := holdUp(t, "CONCURRENT")
		h.overtake(2)
		h.send(behind)
		h.staysAt(1)
		h.outcome <- transport.Errorf(command.CodeUnknownOutcome, "the leader has gone")
		h.wantClosed()
	}
}

func TestARefusedConcurrentBatchKeepsItsPlace(t *testing.T) {
	h := holdUp(t, "CONCURRENT")
	h.overtake(2)
	h.outcome <- transport.Errorf(command.CodeNoLeader, "no leader")
	if got := show(h.next()); !strings.HasPrefix(got, "-LOADING") {
		t.Errorf("the first acquire got %s", got)
	}
	h.wantGrants(2, 2)
}

func TestADoorThatStopsAnswersConcurrentBatches(t *testing.T) {
	h := holdUp(t, "CONCURRENT")
	h.overtake(2)
	go func() { _ = h.door.server.Shutdown(t.Context()) }() // the door's cleanup judges it
	<-h.door.server.stopping.Done()
	h.outcome <- nil
	h.wantGrants(1, 2)
	h.wantClosed()
}

func TestConcurrentBatchesEndWithTheirClient(t *testing.T) {
	h := holdUp(t, "CONCURRENT")
	if err := h.conn.(*net.TCPConn).CloseWrite(); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the connection ends", func() bool { return h.door.server.Stats().Clients == 0 })
}
