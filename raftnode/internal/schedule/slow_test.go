package schedule

import (
	"fmt"
	"slices"
	"sort"
	"testing"
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/raftnode/internal/optest"
	"github.com/coordd/coordd/raftnode/internal/request"
)

const slowScriptTime = 400 * time.Millisecond

// simulation runs a scheduler against a state machine that takes slowScriptTime for a script, and
// answers "again" to the commands behind it, as the real one does.
type simulation struct {
	Scheduler
	now, busyUntil time.Duration
	events         []event // sorted by time
}

type event struct {
	at  time.Duration
	run func()
}

func newSimulation(maxInFlight int) *simulation {
	return &simulation{Scheduler: Scheduler{MaxInFlight: maxInFlight}}
}

func (s *simulation) after(d time.Duration, run func()) {
	i := sort.Search(len(s.events), func(i int) bool { return s.events[i].at > s.now+d })
	s.events = slices.Insert(s.events, i, event{s.now + d, run})
}

func (s *simulation) send(lane uint64, done func(request.Result), ops ...command.Op) {
	r := optest.Numbered(lane, ops...)
	r.Done = func(result request.Result) { s.after(0, func() { done(result) }) }
	s.Add(r, s.now)
}

// repeat sends a request whenever the last one was answered, and returns the count of answers.
func (s *simulation) repeat(next func(round int) (lane uint64, op command.Op)) *int {
	rounds := -1
	var done func(request.Result)
	done = func(request.Result) {
		rounds++
		lane, op := next(rounds)
		s.send(lane, done, op)
	}
	done(request.Result{})
	return &rounds
}

func (s *simulation) runFor(d time.Duration) {
	end := s.now + d
	s.after(d, func() {})
	for s.now < end {
		wait := s.propose()
		if wait > 0 && s.now+wait < s.events[0].at {
			s.now += wait
			continue
		}
		for s.now = s.events[0].at; len(s.events) > 0 && s.events[0].at == s.now; {
			next := s.events[0]
			s.events = s.events[1:]
			next.run()
		}
	}
}

func (s *simulation) propose() (wait time.Duration) {
	for !s.Full() {
		due, wait := s.Due(s.now)
		b := s.Next(s.now, command.EntrySize{})
		if !due || b.Len() == 0 {
			return wait
		}
		s.Start(b, s.now)
		var report Report
		for i := range b.Len() {
			reply := command.OK()
			if report.Took > 0 {
				reply = command.Again()
			} else if b.Op(i).Kind() == command.KindScript {
				report.Took, report.Long = slowScriptTime, []int{i}
			}
			report.Replies = append(report.Replies, reply)
		}
		s.busyUntil = max(s.busyUntil, s.now) + time.Millisecond + report.Took
		s.after(s.busyUntil-s.now, func() { s.Applied(b, report, s.now) })
	}
	return 0
}

// probe sends a command 9 ms after each answer. It returns their count and the longest latency.
func (s *simulation) probe(period time.Duration) (answers int, longest time.Duration) {
	var send func()
	sentAt := s.now
	send = func() {
		sentAt = s.now
		s.send(1, func(request.Result) {
			answers, longest = answers+1, max(longest, s.now-sentAt)
			s.after(9*time.Millisecond, send)
		}, optest.Set("lock"))
	}
	send()
	s.runFor(period)
	return answers, max(longest, s.now-sentAt)
}

func TestSlowScriptsDoNotStarveOthers(t *testing.T) {
	const clients, period = 6, 40 * slowScriptTime
	for name, next := range map[string]func(client, round int) (uint64, command.Op){
		"one script on new connections": func(client, round int) (uint64, command.Op) {
			return uint64(100*round + client + 2), optest.Script("same", "k")
		},
		"new scripts on one connection": func(client, round int) (uint64, command.Op) {
			return uint64(client + 2), optest.Script(fmt.Sprint(client, round), "k")
		},
	} {
		s := newSimulation(2)
		var rounds []*int
		for client := range clients {
			rounds = append(rounds, s.repeat(func(i int) (uint64, command.Op) { return next(client, i) }))
		}
		s.runFor(2 * clients * slowScriptTime) // each has been slow once by then
		answers, longest := s.probe(period)
		if alone := int(period / (10 * time.Millisecond)); answers < alone*2/5 ||
			longest > slowScriptTime*11/10 {
			t.Errorf("%s: %d answers of %d, and the longest took %s", name, answers, alone, longest)
		}
		for _, done := range rounds {
			if *done < 3 {
				t.Errorf("%s: a client with slow scripts got only %d answers", name, *done)
			}
		}
	}
}

func TestSlowScriptsAloneAreNotDelayed(t *testing.T) {
	s := newSimulation(2)
	rounds := s.repeat(func(int) (uint64, command.Op) { return 1, optest.Script("same", "k") })
	s.runFor(11 * slowScriptTime)
	if *rounds < 10 {
		t.Errorf("%d scripts ran", *rounds)
	}
}

func TestRestOfSlowPipelineIsDeferred(t *testing.T) {
	s := newSimulation(2)
	var got request.Result
	s.send(1, func(r request.Result) { got = r }, slices.Repeat(ops{optest.Script("same", "k")}, 9)...)
	s.runFor(2 * slowScriptTime)
	if got.Outcome != request.Deferred || len(got.Replies) != 1 {
		t.Errorf("outcome %d with %d replies", got.Outcome, len(got.Replies))
	}
}

func TestLargeCommandsAlternateWithOthers(t *testing.T) {
	large := command.Set{Name: optest.Name("k"), Value: make([]byte, command.MaxEntryBytes)}
	s := newSimulation(1)
	var rounds []*int
	for lane := range uint64(3) {
		rounds = append(rounds, s.repeat(func(int) (uint64, command.Op) { return lane + 2, large }))
	}
	if _, longest := s.probe(100 * time.Millisecond); longest > 10*time.Millisecond {
		t.Errorf("a small command waited for %s", longest)
	}
	for _, done := range rounds {
		if *done < 10 {
			t.Errorf("a client with large commands got only %d answers", *done)
		}
	}
}

func TestRequestThatNeedsManyEntriesIsDeferred(t *testing.T) {
	s := Scheduler{MaxInFlight: 1}
	var result request.Result
	r := optest.Numbered(1, slices.Repeat([]command.Op{optest.Script("", "a")}, 100)...)
	r.Done = func(done request.Result) { result = done }
	s.Add(r, 0)
	for s.Queued() > 0 {
		b := s.Next(0, command.EntrySize{})
		s.Start(b, 0)
		replies := slices.Repeat([]command.Reply{command.Again()}, b.Len())
		replies[0] = command.OK() // each script grants the name, so one runs per entry
		s.Applied(b, Report{Replies: replies}, 0)
	}
	if result.Outcome != request.Deferred || len(result.Replies) != maxEntriesPerRequest {
		t.Errorf("got outcome %d after %d replies, want Deferred after %d",
			result.Outcome, len(result.Replies), maxEntriesPerRequest)
	}
}
