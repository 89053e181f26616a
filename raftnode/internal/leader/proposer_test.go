package leader

import (
	"fmt"
	"testing"
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/raftnode/internal/optest"
	"github.com/coordd/coordd/raftnode/internal/request"
	"github.com/coordd/coordd/raftnode/internal/schedule"
	"github.com/hashicorp/raft"
)

func TestS02_EntryCommittedInAnotherTermHasNoEffect(t *testing.T) {
	b := startTerm(t, 6, nil)
	results := b.submit(optest.Set("k"))
	select {
	case <-b.lost:
	case <-time.After(10 * time.Second):
		t.Fatal("the term continues")
	}
	if r := <-results; r.Outcome != request.NotProposed || len(r.Replies) > 0 {
		t.Fatalf("a command that did not run has the result %+v", r)
	}
	if _, _, names, _ := b.config.Machine.Counts(); names != 0 {
		t.Fatal("an entry of another term took effect")
	}
	for _, entry := range b.log.proposed() {
		if entry.Term != 5 {
			t.Fatalf("an entry was stamped with term %d", entry.Term)
		}
	}
}

func TestS07_AgainIsRetriedUntilEachGrantHasItsOwnToken(t *testing.T) {
	gate := make(chan struct{})
	b := startTerm(t, 5, gate)
	first := b.submit(optest.Set("busy")) // in flight, so that the rest shares the next entry
	take := func(value string) command.Op {
		return command.Set{Name: optest.Name("k"), Value: []byte(value), Condition: command.IfAbsent}
	}
	drop := func(value string) command.Op {
		return command.DeleteIf{
			Name: optest.Name("k"), Condition: command.IfEqual, Operand: []byte(value),
		}
	}
	fence := func(value string) command.Op {
		return command.Fence{Name: optest.Name("k"), HasValue: true, Value: []byte(value)}
	}
	b.log.awaitEntries(1)
	var results []<-chan request.Result
	for _, value := range []string{"a", "b", "c"} {
		results = append(results,
			b.submit(take(value)), b.submit(fence(value)), b.submit(drop(value)))
	}
	close(gate)
	<-first
	seen := map[int64]bool{}
	for i, one := range results {
		r := <-one
		if r.Outcome != request.Done {
			t.Fatalf("command %d: outcome %d", i, r.Outcome)
		}
		token := r.Replies[0].Integer
		if i%3 == 1 && r.Replies[0].Type == command.ReplyInteger {
			if seen[token] {
				t.Fatalf("token %d was given twice", token)
			}
			seen[token] = true
		}
	}
	if b.config.Metrics.Again.Load() == 0 {
		t.Fatal("nothing was retried: the commands did not share an entry")
	}
}

func TestS09_EntryIsStampedWhenProposed(t *testing.T) {
	gate := make(chan struct{})
	b := startTerm(t, 5, gate)
	first := b.submit(optest.Set("a"))
	b.log.awaitEntries(1)
	second := b.submit(optest.Set("b")) // waits for the entry in flight
	b.time.advance(200 * time.Millisecond)
	gate <- struct{}{}
	<-first
	gate <- struct{}{}
	<-second
	if entries := b.log.proposed(); entries[1].Now < 200 {
		t.Fatalf("the second entry is stamped %d, before it was proposed", entries[1].Now)
	}
}

func TestS29_KeepalivesGoFirstAndAreRejectedLast(t *testing.T) {
	gate := make(chan struct{})
	b := startTerm(t, 5, gate)
	b.submit(optest.Set("in flight"))
	b.log.awaitEntries(1)
	for range schedule.MaxCommands {
		b.submit(optest.Get("k"))
	}
	if r := <-b.submit(optest.Get("k")); r.Outcome != request.Busy {
		t.Fatalf("a command beyond the limit has outcome %d", r.Outcome)
	}
	kept := b.submitAs(request.Keepalives, command.SessionKeepAlive{Session: optest.NodeSession()})
	<-b.submit(optest.Get("k")) // rejected, so the keepalive has reached the scheduler
	close(gate)
	if r := <-kept; r.Outcome != request.Done {
		t.Fatalf("the keepalive has outcome %d", r.Outcome)
	}
	second := b.log.proposed()[1]
	if second.Commands[0].Op.Kind() != command.KindSessionKeepAlive {
		t.Fatalf("the next entry begins with kind %d", second.Commands[0].Op.Kind())
	}
}

func TestWaitingRequestsShareEntries(t *testing.T) {
	gate := make(chan struct{})
	b := startTerm(t, 5, gate)
	b.submit(optest.Set("in flight"))
	b.log.awaitEntries(1)
	var results []<-chan request.Result
	for i := range 500 {
		results = append(results, b.submit(optest.Set(fmt.Sprint(i))))
	}
	close(gate)
	for _, one := range results {
		<-one
	}
	if entries := len(b.log.proposed()); entries > 5 {
		t.Fatalf("500 commands that waited together needed %d entries", entries)
	}
}

func TestEndlessTransferIsFatal(t *testing.T) {
	failed := make(chan error, 1)
	b := startTerm(t, 5, nil)
	b.log.reject = raft.ErrLeadershipTransferInProgress
	b.config.OnFatal = func(err error) {
		select {
		case failed <- err:
		default:
		}
	}
	for range 10 * b.config.TransferTimeout / (100 * time.Millisecond) {
		if r := <-b.submit(optest.Set("k")); r.Outcome != request.NotProposed {
			t.Fatalf("a rejected command has outcome %d", r.Outcome)
		}
		select {
		case <-failed: //nolint:errcheck // any failure ends the test
			return
		default:
			b.time.advance(100 * time.Millisecond)
		}
	}
	t.Fatalf("the leader continues after %s of rejections", 10*b.config.TransferTimeout)
}
