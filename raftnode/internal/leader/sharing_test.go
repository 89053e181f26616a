package leader

import (
	"fmt"
	"slices"
	"testing"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/lua"
	"github.com/coordd/coordd/raftnode/internal/optest"
	"github.com/coordd/coordd/raftnode/internal/request"
)

// proposeTogether submits requests while an entry is in flight, so that they fill the next ones.
// It returns their results and those entries.
func proposeTogether(
	b *testTerm,
	gate chan struct{},
	submit func() []<-chan request.Result,
) (results []request.Result, entries []command.Entry) {
	before := len(b.log.proposed())
	first := b.submit(optest.Set("in flight"))
	b.log.awaitEntries(before + 1)
	pending := submit()
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for _, one := range pending {
			results = append(results, <-one)
		}
	}()
	gate <- struct{}{}
	<-first
	for {
		select {
		case gate <- struct{}{}:
		case <-ended:
			return results, b.log.proposed()[before+1:]
		}
	}
}

// Closing a session that holds nothing costs no more than writing a key.
func TestSessionsOfOnePipelineEndTogether(t *testing.T) {
	gate := make(chan struct{})
	b := startTerm(t, 5, gate)
	const sessions = 500
	opened, entries := proposeTogether(b, gate, func() []<-chan request.Result {
		open := command.SessionOpen{TTLMilliseconds: 60_000}
		return []<-chan request.Result{b.submit(slices.Repeat([]command.Op{open}, sessions)...)}
	})
	if len(entries) > 2 {
		t.Fatalf("%d sessions were opened in %d entries", sessions, len(entries))
	}
	var closing []command.Op
	for _, reply := range opened[0].Replies {
		session, _ := reply.Lookup("session")
		id, err := command.ParsePosition(string(session.Text))
		if err != nil {
			t.Fatal(err)
		}
		closing = append(closing, command.SessionClose{Session: id})
	}
	closed, entries := proposeTogether(b, gate, func() []<-chan request.Result {
		return []<-chan request.Result{b.submit(closing...)}
	})
	if left, _, _, _ := b.config.Machine.Counts(); left != 0 || len(closed[0].Replies) != sessions {
		t.Fatalf("%d sessions are left after %d answers", left, len(closed[0].Replies))
	}
	if len(entries) > 5 {
		t.Errorf("%d sessions were closed in %d entries", sessions, len(entries))
	}
}

// Clients that race with WATCH and EXEC share entries: one wins, and the others fail at once.
func TestRacingTransactionsShareAnEntry(t *testing.T) {
	gate := make(chan struct{})
	b := startTerm(t, 5, gate)
	const clients = 300
	results, entries := proposeTogether(b, gate, func() (pending []<-chan request.Result) {
		for range clients {
			pending = append(pending, b.submit(optest.Watching("k", "k")))
		}
		return pending
	})
	won := 0
	for _, r := range results {
		if !r.Replies[0].IsNil() {
			won++
		}
	}
	if won != 1 || len(entries) > 5 {
		t.Errorf("%d of %d transactions were executed, in %d entries", won, clients, len(entries))
	}
}

// Scripts on one name share entries. Those that each set a new owner cannot, and are retried at
// most once.
func TestScriptsOnOneName(t *testing.T) {
	const clients = 100
	for source, want := range map[string]struct{ owners, minEntries, maxEntries int }{
		`return redis.call('set', KEYS[1], ARGV[1], 'NX')`: {1, 1, 5},
		`return redis.call('set', KEYS[1], ARGV[1])`:       {clients, clients, 2 * clients},
	} {
		program, err := lua.Compile([]byte(source))
		if err != nil {
			t.Fatal(err)
		}
		gate := make(chan struct{})
		b := startTerm(t, 5, gate)
		results, entries := proposeTogether(b, gate, func() (pending []<-chan request.Result) {
			for lane := range clients {
				pending = append(pending, b.submit(command.Script{
					Program: program.Encode(), Keys: [][]byte{[]byte("k")},
					Arguments: [][]byte{fmt.Append(nil, lane)},
				}))
			}
			return pending
		})
		owners, runs := 0, 0
		for _, r := range results {
			if string(r.Replies[0].Text) == "OK" {
				owners++
			}
		}
		for _, entry := range entries {
			runs += len(entry.Commands)
		}
		if owners != want.owners || len(entries) < want.minEntries ||
			len(entries) > want.maxEntries || runs > 3*clients {
			t.Errorf("%s: %d owners, %d commands in %d entries", source, owners, runs, len(entries))
		}
	}
}
