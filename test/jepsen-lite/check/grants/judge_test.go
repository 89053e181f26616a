//go:build integration

package grants

import (
	"fmt"
	"strings"
	"testing"

	"github.com/coordd/coordd/internal/testkit/committed"
)

// logBuilder builds a log whose entries are 100 ms apart.
type logBuilder struct {
	entries []Entry
}

func (s *logBuilder) entry(commands []Command, events ...Event) *logBuilder {
	s.entries = append(s.entries, Entry{
		Index: uint64(len(s.entries) + 1), NowMS: int64(100 * (len(s.entries) + 1)),
		Commands: commands, Events: events,
	})
	return s
}

// id returns the ID of the first command of an entry.
func id(entry int) string { return fmt.Sprintf("%d-0", entry) }

// req returns an acquire by an owner in session s.
func req(owner string, names ...string) Command {
	return Command{Kind: holdAcquire, Names: names, Session: "s", Bound: "s", Owner: owner}
}

func (c Command) as(mode string, permits int) Command {
	c.Mode = mode
	if mode == committed.Semaphore {
		c.Permits, c.Limit = permits, 3
	}
	return c
}

func (c Command) withReply(reply Reply) Command {
	c.Reply = reply
	return c
}

// event returns an event of an acquire for each of its names.
func event(kind, waiter, mode string, names ...string) (events []Event) {
	for _, name := range names {
		events = append(events, Event{
			Type: kind, Name: name, Waiter: waiter, Mode: mode, Session: "s",
		})
	}
	return events
}

func one(c Command) []Command { return []Command{c} }

// grants appends an entry that grants the acquire.
func (s *logBuilder) grants(c Command) *logBuilder {
	waiter, mode := id(len(s.entries)+1), c.Mode
	if mode == "" {
		mode = "exclusive"
	}
	began := event(committed.Began, waiter, mode, c.Names...)
	return s.entry(one(c.withReply(Reply{Waiter: waiter})), began...)
}

// queues appends an entry that queues the acquire until the given time.
func (s *logBuilder) queues(c Command, until int64) *logBuilder {
	waiter, mode := id(len(s.entries)+1), c.Mode
	if mode == "" {
		mode = "exclusive"
	}
	events := event(committed.Queued, waiter, mode, c.Names...)
	for i := range events {
		events[i].DeadlineMS = until
	}
	return s.entry(one(c.withReply(Reply{Waiter: waiter})), events...)
}

// ends appends an entry that ends a hold.
func (s *logBuilder) ends(waiter, mode string, names ...string) *logBuilder {
	return s.entry(nil, event(committed.Ended, waiter, mode, names...)...)
}

func (s *logBuilder) refuses(c Command, code string) *logBuilder {
	return s.entry(one(c.withReply(Reply{Error: code})))
}

// nothing appends an unrelated entry.
func (s *logBuilder) nothing() *logBuilder { return s.entry(nil) }

// expires appends an entry that expires everything that is due.
func (s *logBuilder) expires(events ...Event) *logBuilder {
	return s.entry(one(Command{Kind: expire}), events...)
}

// checkLog checks that a log has exactly one violation containing want, or none if want is empty.
func checkLog(t *testing.T, what string, s *logBuilder, want string) {
	t.Helper()
	judge, got := New(), []string{}
	for _, entry := range s.entries {
		for _, violation := range judge.Enter(entry) {
			got = append(got, violation.Of+": "+violation.Text)
		}
	}
	switch {
	case want == "" && len(got) > 0:
		t.Errorf("%s: %q; want nothing", what, got)
	case want != "" && (len(got) != 1 || !strings.Contains(got[0], want)):
		t.Errorf("%s: %q; want one violation with %q", what, got, want)
	}
}

func begin() *logBuilder { return &logBuilder{} }

func TestRefusalNeedsCause(t *testing.T) {
	const wrong = "no holder or waiter"
	shared, semaphore := committed.Shared, committed.Semaphore
	held := begin().grants(req("a", "x"))
	read := begin().grants(req("a", "x").as(shared, 0))
	permits := begin().grants(req("a", "x").as(semaphore, 2))
	refused := req("b", "x").withReply(Reply{Error: "HELD"})
	again := refused
	again.Requests = []string{"s #7"}
	for _, c := range []struct {
		what string
		log  *logBuilder
		want string
	}{
		{"held", held.copy().refuses(req("b", "x"), "HELD"), ""},
		{"never held", begin().refuses(req("b", "x"), "HELD"), wrong},
		{"released", held.copy().ends(id(1), "exclusive", "x").refuses(req("b", "x"), "HELD"), wrong},
		{"released in the same entry", held.copy().entry(one(refused),
			event(committed.Ended, id(1), "exclusive", "x")...), ""},
		{"granted in the same entry", begin().entry(
			[]Command{req("a", "x").withReply(Reply{Waiter: id(1)}), refused},
			event(committed.Began, id(1), "exclusive", "x")...), ""},
		{"another lock is held", held.copy().refuses(req("b", "y"), "HELD"), wrong},
		{"one of several is held", held.copy().refuses(req("b", "y", "x"), "HELD"), ""},
		{"none of several is held", held.copy().refuses(req("b", "y", "z"), "HELD"), wrong},
		{"a reader with readers", read.copy().refuses(req("b", "x").as(shared, 0), "HELD"), wrong},
		{"a writer with readers", read.copy().refuses(req("b", "x"), "HELD"), ""},
		{"a reader behind a writer that waits", read.copy().queues(req("w", "x"), 9000).
			refuses(req("b", "x").as(shared, 0), "HELD"), ""},
		{"permits are left", permits.copy().refuses(req("b", "x").as(semaphore, 1), "HELD"), wrong},
		{"too few permits are left", permits.copy().refuses(req("b", "x").as(semaphore, 2), "HELD"), ""},
		{"a Redis value exists", begin().entry(nil, Event{Type: committed.Began, Name: "x"}).
			refuses(req("b", "x"), "HELD"), ""},
		{"a Redis value was deleted", begin().entry(nil, Event{Type: committed.Began, Name: "x"}).
			entry(nil, Event{Type: committed.Ended, Name: "x"}).refuses(req("b", "x"), "HELD"), wrong},
		{"SET NX of a free name", begin().entry(one(Command{
			Kind: set, Names: []string{"x"}, IfAbsent: true, Reply: Reply{Nil: true},
		})), wrong},
		{"deduplicated",
			held.copy().entry(one(again)).ends(id(1), "exclusive", "x").entry(one(again)), ""},
		{"a limit", begin().refuses(req("b", "x"), "LIMIT"), ""},
		{"deferred", begin().entry(one(req("b", "x").withReply(Reply{Again: true}))), ""},
		{"in conflict with itself", held.copy().refuses(req("a", "x"), "CONFLICT"), ""},
		{"a conflict without cause",
			held.copy().refuses(req("b", "x"), "CONFLICT"), "as a conflict"},
		{"a deadlock with a waiter", held.copy().queues(req("b", "x"), 9000).
			refuses(req("a", "y"), "DEADLOCK"), ""},
		{"a deadlock without waiters",
			held.copy().refuses(req("a", "y"), "DEADLOCK"), "as a deadlock"},
	} {
		checkLog(t, c.what, c.log, c.want)
	}
}

// copy lets several logs share a prefix.
func (s *logBuilder) copy() *logBuilder {
	return &logBuilder{entries: s.entries[:len(s.entries):len(s.entries)]}
}

func TestExpiredHolderDoesNotJustifyRefusal(t *testing.T) {
	opens := Command{Kind: sessionOpen, Reply: Reply{DeadlineMS: 350}}
	holds := req("a", "x")
	holds.Session, holds.Bound = id(1), id(1)
	log := begin().entry(one(opens)).grants(holds)
	checkLog(t, "its session lives", log.copy().refuses(req("b", "x"), "HELD"), "")
	checkLog(t, "its session expired", log.copy().nothing().refuses(req("b", "x"), "HELD"),
		"no holder or waiter")
	renewed := Command{Kind: sessionRenew, Session: id(1), Reply: Reply{DeadlineMS: 900}}
	checkLog(t, "its session was renewed", log.copy().entry(one(renewed)).
		refuses(req("b", "x"), "HELD"), "")
	checkLog(t, "it outlives an expiry entry", log.copy().nothing().expires(),
		"still holds it")
	checkLog(t, "it expires", log.copy().nothing().expires(event(committed.Ended, id(2),
		"exclusive", "x")...), "")
}

func TestQueueMustAdvance(t *testing.T) {
	const wrong = "first in the queue"
	held := begin().grants(req("a", "x")).queues(req("b", "x"), 9000)
	granted := event(committed.Began, id(2), "exclusive", "x")
	first, again := req("b", "y", "x"), req("b", "y", "x")
	first.Requests, again.Requests = []string{"n1/7", "s/1"}, []string{"n2/4", "s/1"}
	for _, c := range []struct {
		what string
		log  *logBuilder
		want string
	}{
		{"several, which a node had given up", begin().grants(req("a", "x")).
			refuses(first, "STALE").queues(again, 9000).nothing().nothing(), ""},
		{"held", held.copy().nothing().nothing(), ""},
		{"granted with the end", held.copy().entry(nil, append(event(committed.Ended, id(1),
			"exclusive", "x"), granted...)...).nothing(), ""},
		{"granted an entry later", held.copy().ends(id(1), "exclusive", "x").entry(nil, granted...), ""},
		{"not granted", held.copy().ends(id(1), "exclusive", "x").nothing(), wrong},
		{"a reader with readers", begin().grants(req("a", "x").as(committed.Shared, 0)).
			queues(req("b", "x").as(committed.Shared, 0), 9000).nothing(), wrong},
		{"permits are left", begin().grants(req("a", "x").as(committed.Semaphore, 2)).
			queues(req("b", "x").as(committed.Semaphore, 1), 9000).nothing(), wrong},
		{"several, one of which is held", begin().grants(req("a", "x")).
			queues(req("b", "x", "y"), 9000).nothing().nothing(), ""},
		{"several that are free", begin().grants(req("a", "x")).queues(req("b", "x", "y"), 9000).
			ends(id(1), "exclusive", "x").nothing(), wrong},
		{"behind several that wait elsewhere", begin().grants(req("a", "x")).
			queues(req("b", "x", "y"), 9000).queues(req("c", "y"), 9000).nothing().nothing(), ""},
		{"its own wait expired", begin().grants(req("a", "x")).queues(req("b", "x"), 250).
			ends(id(1), "exclusive", "x").nothing(), ""},
	} {
		checkLog(t, c.what, c.log, c.want)
	}
}

// gone returns the event that ends b's wait for x, which began in the second entry.
func gone(justified string) Event {
	return Event{
		Type: committed.WaiterGone, Name: "x", Waiter: id(2), Mode: "exclusive", Session: "s",
		Reason: justified,
	}
}

func TestWaitEndsOnTimeAndForItsReason(t *testing.T) {
	held := begin().grants(req("a", "x")).queues(req("b", "x"), 350)
	cancel := Command{Kind: holdCancel, Names: []string{"x"}, Session: "s"}
	checkLog(t, "in time", held.copy().nothing().expires(gone("timeout")), "")
	checkLog(t, "too early", held.copy().expires(gone("timeout")), "without cause")
	checkLog(t, "never", held.copy().nothing().expires(), "still waits")
	checkLog(t, "withdrawn", held.copy().entry(one(cancel), gone("cancelled")), "")
	checkLog(t, "cancelled without a command",
		held.copy().entry(nil, gone("cancelled")), "without cause")
	checkLog(t, "its session lives", begin().entry(one(Command{Kind: sessionOpen,
		Reply: Reply{DeadlineMS: 9000}})).queues(reqIn(id(1)), 9000).entry(nil, gone("session_ended")),
		"without cause")
	checkLog(t, "its session has ended", begin().entry(one(Command{Kind: sessionOpen,
		Reply: Reply{DeadlineMS: 9000}})).queues(reqIn(id(1)), 9000).
		entry(nil, Event{Type: committed.SessionEnded, Session: id(1)}, gone("session_ended")), "")
}

// reqIn returns b's acquire of x in the given session.
func reqIn(session string) Command {
	c := req("b", "x")
	c.Session, c.Bound = session, session
	return c
}

func TestReservationLastsAsRequested(t *testing.T) {
	delayed := req("a", "x")
	delayed.Delay = 300
	reserved := func(until int64) []Event {
		events := append(event(committed.Ended, id(1), "exclusive", "x"),
			event(committed.Reserved, id(1), "exclusive", "x")...)
		events[1].DeadlineMS, events[1].Reason = until, "delay"
		return events
	}
	log := begin().grants(delayed)
	checkLog(t, "as asked", log.copy().entry(nil, reserved(500)...).refuses(req("b", "x"), "HELD"), "")
	checkLog(t, "for longer", log.copy().entry(nil, reserved(501)...), "asked for 500 ms at most")
	checkLog(t, "it is over", log.copy().entry(nil, reserved(500)...).nothing().nothing().
		refuses(req("b", "x"), "HELD"), "no holder or waiter")
	waits := log.copy().queues(req("b", "x"), 9000).entry(nil, reserved(600)...)
	checkLog(t, "a waiter waits until it ends", waits.copy().expires().expires().nothing(), "")
	checkLog(t, "and not for longer", waits.copy().nothing().nothing().expires().nothing(),
		"first in the queue")
}

func TestOutageShortensMinimumTime(t *testing.T) {
	job := req("a", "x")
	job.AtLeast = 9000
	outage := func(total int64) []Command { return one(Command{Kind: outages, OutagesMS: total}) }
	events := append(event(committed.Ended, id(1), "exclusive", "x"),
		event(committed.Reserved, id(1), "exclusive", "x")...)
	events[0].Reason, events[1].Reason, events[1].DeadlineMS = "released", "floor", 9000
	log := begin().grants(job).entry(outage(1)).entry(nil, events...)
	checkLog(t, "a short outage", log.copy().entry(outage(6000)).refuses(req("b", "x"), "HELD"), "")
	checkLog(t, "a long outage", log.copy().entry(outage(9000)).refuses(req("b", "x"), "HELD"),
		"no holder or waiter")
}

func TestLeaderTransfersToWaitingCandidate(t *testing.T) {
	hands := Command{Kind: transfer, Names: []string{"x"}, Session: "s", Owner: "a", Candidate: id(2)}
	no, yes := hands.withReply(Reply{Error: "NOCANDIDATE"}), hands.withReply(Reply{Waiter: id(2)})
	led := begin().grants(req("a", "x"))
	checkLog(t, "no candidate", led.copy().entry(one(no)), "")
	checkLog(t, "the candidate waits", led.copy().queues(req("b", "x"), 9000).entry(one(no)),
		"does not transfer it to")
	checkLog(t, "its wait expired", led.copy().queues(req("b", "x"), 250).entry(one(no)), "")
	two := led.copy().queues(req("b", "x"), 9000).queues(req("c", "x"), 9000)
	yes.Candidate, yes.Reply.Waiter = id(3), id(3)
	handed := two.copy().entry(one(yes), event(committed.Ended, id(1), "exclusive", "x")...)
	checkLog(t, "out of turn", handed.copy().entry(nil,
		event(committed.Began, id(3), "exclusive", "x")...).nothing(), "")
	checkLog(t, "never granted", handed.copy().nothing(), "waits as 3-0")
}
