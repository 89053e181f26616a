package grants

import (
	"fmt"
	"strings"
	"testing"

	"github.com/coordd/coordd/internal/committed"
)

// story is a log that is written by hand, entry by entry, 100 ms apart.
type story struct {
	entries []Entry
}

func (s *story) entry(commands []Command, events ...Event) *story {
	s.entries = append(s.entries, Entry{
		Index: uint64(len(s.entries) + 1), NowMS: int64(100 * (len(s.entries) + 1)),
		Commands: commands, Events: events,
	})
	return s
}

// id is that of the only acquire of an entry.
func id(entry int) string { return fmt.Sprintf("%d-0", entry) }

// asks is an acquire of session s by an owner.
func asks(owner string, names ...string) Command {
	return Command{Kind: holdAcquire, Names: names, Session: "s", Bound: "s", Owner: owner}
}

func (c Command) as(mode string, permits int) Command {
	c.Mode = mode
	if mode == committed.Semaphore {
		c.Permits, c.Limit = permits, 3
	}
	return c
}

func (c Command) told(reply Reply) Command {
	c.Reply = reply
	return c
}

// event is one of an acquire, on each of its names.
func event(kind, waiter, mode string, names ...string) (events []Event) {
	for _, name := range names {
		events = append(events, Event{
			Type: kind, Name: name, Waiter: waiter, Mode: mode, Session: "s",
		})
	}
	return events
}

func one(c Command) []Command { return []Command{c} }

// grants is an entry that grants what is asked for.
func (s *story) grants(c Command) *story {
	waiter, mode := id(len(s.entries)+1), c.Mode
	if mode == "" {
		mode = "exclusive"
	}
	began := event(committed.Began, waiter, mode, c.Names...)
	return s.entry(one(c.told(Reply{Waiter: waiter})), began...)
}

// queues is an entry that lets the asker wait until an instant.
func (s *story) queues(c Command, until int64) *story {
	waiter, mode := id(len(s.entries)+1), c.Mode
	if mode == "" {
		mode = "exclusive"
	}
	events := event(committed.Queued, waiter, mode, c.Names...)
	for i := range events {
		events[i].DeadlineMS = until
	}
	return s.entry(one(c.told(Reply{Waiter: waiter})), events...)
}

// ends is an entry in which a hold ends.
func (s *story) ends(waiter, mode string, names ...string) *story {
	return s.entry(nil, event(committed.Ended, waiter, mode, names...)...)
}

func (s *story) refuses(c Command, code string) *story {
	return s.entry(one(c.told(Reply{Error: code})))
}

// nothing is an entry that is about something else.
func (s *story) nothing() *story { return s.entry(nil) }

// expires is an entry that ends what is due.
func (s *story) expires(events ...Event) *story {
	return s.entry(one(Command{Kind: expire}), events...)
}

// judged plays a log and wants the violation, or with an empty text none.
func judged(t *testing.T, what string, s *story, want string) {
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

func begin() *story { return &story{} }

func TestARefusalNeedsAReason(t *testing.T) {
	const wrong = "nobody had it or waited for it"
	shared, semaphore := committed.Shared, committed.Semaphore
	held := begin().grants(asks("a", "x"))
	read := begin().grants(asks("a", "x").as(shared, 0))
	permits := begin().grants(asks("a", "x").as(semaphore, 2))
	refused := asks("b", "x").told(Reply{Error: "HELD"})
	again := refused
	again.Requests = []string{"s #7"}
	for _, c := range []struct {
		what string
		log  *story
		want string
	}{
		{"held", held.copy().refuses(asks("b", "x"), "HELD"), ""},
		{"never held", begin().refuses(asks("b", "x"), "HELD"), wrong},
		{"given back", held.copy().ends(id(1), "exclusive", "x").refuses(asks("b", "x"), "HELD"), wrong},
		{"given back in the same entry", held.copy().entry(one(refused),
			event(committed.Ended, id(1), "exclusive", "x")...), ""},
		{"granted in the same entry", begin().entry(
			[]Command{asks("a", "x").told(Reply{Waiter: id(1)}), refused},
			event(committed.Began, id(1), "exclusive", "x")...), ""},
		{"another lock is held", held.copy().refuses(asks("b", "y"), "HELD"), wrong},
		{"one of several is held", held.copy().refuses(asks("b", "y", "x"), "HELD"), ""},
		{"none of several is held", held.copy().refuses(asks("b", "y", "z"), "HELD"), wrong},
		{"a reader beside readers", read.copy().refuses(asks("b", "x").as(shared, 0), "HELD"), wrong},
		{"a writer beside readers", read.copy().refuses(asks("b", "x"), "HELD"), ""},
		{"a reader behind a writer that waits", read.copy().queues(asks("w", "x"), 9000).
			refuses(asks("b", "x").as(shared, 0), "HELD"), ""},
		{"permits are left", permits.copy().refuses(asks("b", "x").as(semaphore, 1), "HELD"), wrong},
		{"too few permits are left", permits.copy().refuses(asks("b", "x").as(semaphore, 2), "HELD"), ""},
		{"a Redis value stands there", begin().entry(nil, Event{Type: committed.Began, Name: "x"}).
			refuses(asks("b", "x"), "HELD"), ""},
		{"a Redis value has gone", begin().entry(nil, Event{Type: committed.Began, Name: "x"}).
			entry(nil, Event{Type: committed.Ended, Name: "x"}).refuses(asks("b", "x"), "HELD"), wrong},
		{"SET NX of a free name", begin().entry(one(Command{
			Kind: set, Names: []string{"x"}, IfAbsent: true, Reply: Reply{Nil: true},
		})), wrong},
		{"remembered", held.copy().entry(one(again)).ends(id(1), "exclusive", "x").entry(one(again)), ""},
		{"a limit", begin().refuses(asks("b", "x"), "LIMIT"), ""},
		{"proposed anew", begin().entry(one(asks("b", "x").told(Reply{Again: true}))), ""},
		{"in conflict with itself", held.copy().refuses(asks("a", "x"), "CONFLICT"), ""},
		{"in conflict with nobody", held.copy().refuses(asks("b", "x"), "CONFLICT"), "in another way"},
		{"a deadlock with who waits", held.copy().queues(asks("b", "x"), 9000).
			refuses(asks("a", "y"), "DEADLOCK"), ""},
		{"a deadlock with nobody", held.copy().refuses(asks("a", "y"), "DEADLOCK"), "as a deadlock"},
	} {
		judged(t, c.what, c.log, c.want)
	}
}

// copy lets several logs begin alike.
func (s *story) copy() *story { return &story{entries: s.entries[:len(s.entries):len(s.entries)]} }

func TestWhatTimeHasEndedIsNoReason(t *testing.T) {
	opens := Command{Kind: sessionOpen, Reply: Reply{DeadlineMS: 350}}
	holds := asks("a", "x")
	holds.Session, holds.Bound = id(1), id(1)
	log := begin().entry(one(opens)).grants(holds)
	judged(t, "its session lives", log.copy().refuses(asks("b", "x"), "HELD"), "")
	judged(t, "its session's time is over", log.copy().nothing().refuses(asks("b", "x"), "HELD"),
		"nobody had it")
	renewed := Command{Kind: sessionRenew, Session: id(1), Reply: Reply{DeadlineMS: 900}}
	judged(t, "its session was renewed", log.copy().entry(one(renewed)).
		refuses(asks("b", "x"), "HELD"), "")
	judged(t, "it outlives an entry that ends what is due", log.copy().nothing().expires(),
		"still has it")
	judged(t, "it ends with that", log.copy().nothing().expires(event(committed.Ended, id(2),
		"exclusive", "x")...), "")
}

func TestALineMayNotStandStill(t *testing.T) {
	const wrong = "first in line"
	held := begin().grants(asks("a", "x")).queues(asks("b", "x"), 9000)
	granted := event(committed.Began, id(2), "exclusive", "x")
	first, again := asks("b", "y", "x"), asks("b", "y", "x")
	first.Requests, again.Requests = []string{"n1/7", "s/1"}, []string{"n2/4", "s/1"}
	for _, c := range []struct {
		what string
		log  *story
		want string
	}{
		{"several, which a node had given up", begin().grants(asks("a", "x")).
			refuses(first, "STALE").queues(again, 9000).nothing().nothing(), ""},
		{"held", held.copy().nothing().nothing(), ""},
		{"granted with the end", held.copy().entry(nil, append(event(committed.Ended, id(1),
			"exclusive", "x"), granted...)...).nothing(), ""},
		{"granted an entry later", held.copy().ends(id(1), "exclusive", "x").entry(nil, granted...), ""},
		{"not granted", held.copy().ends(id(1), "exclusive", "x").nothing(), wrong},
		{"a reader beside readers", begin().grants(asks("a", "x").as(committed.Shared, 0)).
			queues(asks("b", "x").as(committed.Shared, 0), 9000).nothing(), wrong},
		{"permits are left", begin().grants(asks("a", "x").as(committed.Semaphore, 2)).
			queues(asks("b", "x").as(committed.Semaphore, 1), 9000).nothing(), wrong},
		{"several, one of which is held", begin().grants(asks("a", "x")).
			queues(asks("b", "x", "y"), 9000).nothing().nothing(), ""},
		{"several that are free", begin().grants(asks("a", "x")).queues(asks("b", "x", "y"), 9000).
			ends(id(1), "exclusive", "x").nothing(), wrong},
		{"behind several that wait elsewhere", begin().grants(asks("a", "x")).
			queues(asks("b", "x", "y"), 9000).queues(asks("c", "y"), 9000).nothing().nothing(), ""},
		{"its own wait is over", begin().grants(asks("a", "x")).queues(asks("b", "x"), 250).
			ends(id(1), "exclusive", "x").nothing(), ""},
	} {
		judged(t, c.what, c.log, c.want)
	}
}

// gone is the end of b's wait for x, which began in the second entry.
func gone(reason string) Event {
	return Event{
		Type: committed.WaiterGone, Name: "x", Waiter: id(2), Mode: "exclusive", Session: "s",
		Reason: reason,
	}
}

func TestAWaitEndsForItsReasonAndInTime(t *testing.T) {
	held := begin().grants(asks("a", "x")).queues(asks("b", "x"), 350)
	cancel := Command{Kind: holdCancel, Names: []string{"x"}, Session: "s"}
	judged(t, "in time", held.copy().nothing().expires(gone("timeout")), "")
	judged(t, "too early", held.copy().expires(gone("timeout")), "had not come")
	judged(t, "never", held.copy().nothing().expires(), "still waits")
	judged(t, "withdrawn", held.copy().entry(one(cancel), gone("cancelled")), "")
	judged(t, "withdrawn by nobody", held.copy().entry(nil, gone("cancelled")), "had not come")
	judged(t, "its session lives", begin().entry(one(Command{Kind: sessionOpen,
		Reply: Reply{DeadlineMS: 9000}})).queues(asksIn(id(1)), 9000).entry(nil, gone("session_ended")),
		"had not come")
	judged(t, "its session has ended", begin().entry(one(Command{Kind: sessionOpen,
		Reply: Reply{DeadlineMS: 9000}})).queues(asksIn(id(1)), 9000).
		entry(nil, Event{Type: committed.SessionEnded, Session: id(1)}, gone("session_ended")), "")
}

// asksIn asks for x, which the wait of gone is for, in a session that the log knows.
func asksIn(session string) Command {
	c := asks("b", "x")
	c.Session, c.Bound = session, session
	return c
}

func TestAReservationLastsAsLongAsWasAskedFor(t *testing.T) {
	delayed := asks("a", "x")
	delayed.Delay = 300
	reserved := func(until int64) []Event {
		events := append(event(committed.Ended, id(1), "exclusive", "x"),
			event(committed.Reserved, id(1), "exclusive", "x")...)
		events[1].DeadlineMS, events[1].Reason = until, "delay"
		return events
	}
	log := begin().grants(delayed)
	judged(t, "as asked", log.copy().entry(nil, reserved(500)...).refuses(asks("b", "x"), "HELD"), "")
	judged(t, "for longer", log.copy().entry(nil, reserved(501)...), "asked for 500 ms at most")
	judged(t, "it is over", log.copy().entry(nil, reserved(500)...).nothing().nothing().
		refuses(asks("b", "x"), "HELD"), "nobody had it")
	waits := log.copy().queues(asks("b", "x"), 9000).entry(nil, reserved(600)...)
	judged(t, "who waits does so until then", waits.copy().expires().expires().nothing(), "")
	judged(t, "and not for longer", waits.copy().nothing().nothing().expires().nothing(),
		"first in line")
}

func TestALeaderHandsOverToWhoWaits(t *testing.T) {
	hands := Command{Kind: transfer, Names: []string{"x"}, Session: "s", Owner: "a", Candidate: id(2)}
	no, yes := hands.told(Reply{Error: "NOCANDIDATE"}), hands.told(Reply{Waiter: id(2)})
	led := begin().grants(asks("a", "x"))
	judged(t, "nobody waits", led.copy().entry(one(no)), "")
	judged(t, "the candidate waits", led.copy().queues(asks("b", "x"), 9000).entry(one(no)),
		"does not hand it to")
	judged(t, "its wait is over", led.copy().queues(asks("b", "x"), 250).entry(one(no)), "")
	two := led.copy().queues(asks("b", "x"), 9000).queues(asks("c", "x"), 9000)
	yes.Candidate, yes.Reply.Waiter = id(3), id(3)
	handed := two.copy().entry(one(yes), event(committed.Ended, id(1), "exclusive", "x")...)
	judged(t, "out of turn", handed.copy().entry(nil,
		event(committed.Began, id(3), "exclusive", "x")...).nothing(), "")
	judged(t, "and never", handed.copy().nothing(), "waits as 3-0")
}
