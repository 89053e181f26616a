package inspection

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/testkit/testsize"
)

const (
	storyLock   = "job:1"
	storyTTLMs  = 500 // as in the scripts
	storyTickMs = 70
)

// library has the requests of a lock library, with K for the key and V for the value. A request
// that begins with WATCH is sent only if a read has found the caller's value.
type library struct {
	acquire, renew, release string
	constant                bool // all holders use one value
	releasesAlways          bool // also after a refused attempt
}

func randomLibrary(random *rand.Rand) library {
	pick := func(list ...string) string { return list[random.IntN(len(list))] }
	switch random.IntN(10) {
	case 0:
		return library{acquire: "hlock K V", renew: pick("", "hrenew K V"), release: "hunlock K V"}
	case 1:
		return library{acquire: "native", renew: pick("", "native"), release: "native"}
	}
	l := library{
		acquire: pick("lock K V", "lock K V", "obtain K V"),
		renew: pick("", "", "renew K V", "SET K V IFEQ V PX 500", "keep K V", "PEXPIRE K 500",
			"SET K V XX PX 500", "SET K V PX 500", "WATCH K PEXPIRE K 500"),
		release: pick("release K V", "DELEX K IFEQ V", "DEL K", "DEL K", "WATCH K DEL K",
			"shorten K V"),
		releasesAlways: random.IntN(4) == 0,
	}
	l.constant = l.release == "DEL K" && random.IntN(2) == 0
	return l
}

// jobRun is one execution of the job. It works from its grant until it releases or crashes.
type jobRun struct {
	value                 string
	hold                  command.HoldRef
	requests              []command.Token // their log indexes
	began, owned, stopped command.Instant // owned is when it was last seen to have the lock
	renewAt, endAt        command.Instant
	pausedUntil           command.Instant
}

// story has three workers, which run a job under one lock.
type story struct {
	*testCluster
	random *rand.Rand
	library
	pooled, named bool
	troubled      bool // workers pause and crash
	working       [3]*jobRun
	runs          []*jobRun
	overlaps      [][2]*jobRun // the earlier run first
	log           []string
}

func newStory(t *testing.T, seed uint64) *story {
	random := rand.New(rand.NewPCG(seed, 0))
	s := &story{
		testCluster: newTestCluster(t), random: random, library: randomLibrary(random),
		pooled: random.IntN(3) == 0, named: random.IntN(2) == 0, troubled: random.IntN(4) > 0,
	}
	for worker := range s.working {
		name := ""
		if s.named && s.pooled {
			name = "app"
		} else if s.named {
			name = fmt.Sprint("worker-", worker)
		}
		s.connect(uint64(101+worker), name)
	}
	return s
}

func (s *story) note(format string, arguments ...any) {
	s.log = append(s.log, fmt.Sprintf("%d @%d ", s.now, s.index)+fmt.Sprintf(format, arguments...))
}

// owner returns the token of the lock, or 0.
func (s *story) owner() command.Token {
	return command.Token(s.send(0, command.Fence{Name: command.Name{Key: storyLock}}).Integer)
}

func (s *story) request(worker int, run *jobRun, pattern string, native command.Op) {
	if s.pooled {
		worker = s.random.IntN(len(s.working))
	}
	words := strings.Fields(pattern)
	if words[0] == "WATCH" &&
		string(s.send(0, command.Get{Name: command.Name{Key: storyLock}}).Text) != run.value {
		return
	}
	for i, word := range words {
		switch word {
		case "K":
			words[i] = storyLock
		case "V":
			words[i] = run.value
		}
	}
	if pattern != "native" {
		native = s.parse(words)
	}
	s.send(uint64(101+worker), native)
	run.requests = append(run.requests, s.machine.LastToken())
	s.note("connection %d, %s: %v", worker, run.value, words)
}

func (s *story) attempt(worker int) {
	run := &jobRun{value: fmt.Sprint("v", s.index), began: s.now, owned: s.now}
	if s.constant {
		run.value = "locked"
	}
	s.request(worker, run, s.acquire,
		command.HoldAcquire{Names: []string{storyLock}, TTLMilliseconds: storyTTLMs})
	if run.hold.Token = run.requests[0]; s.owner() != run.hold.Token {
		if s.releasesAlways {
			s.request(worker, run, s.release, nil)
		}
		return
	}
	for _, other := range s.working {
		if other != nil {
			s.overlaps = append(s.overlaps, [2]*jobRun{other, run})
		}
	}
	lengthMs := storyTTLMs / 2
	if s.renew != "" {
		lengthMs = 3 * storyTTLMs
	}
	run.renewAt, run.endAt = s.now+storyTTLMs/3, s.now.Add(int64(s.random.IntN(lengthMs)))
	s.working[worker], s.runs = run, append(s.runs, run)
}

func (s *story) work(worker int, run *jobRun) {
	switch trouble := s.random.IntN(100); {
	case s.now < run.pausedUntil:
	case s.troubled && trouble < 4:
		run.pausedUntil = s.now.Add(int64(s.random.IntN(4 * storyTTLMs)))
	case s.troubled && trouble < 5:
		run.stopped, s.working[worker] = s.now, nil
		s.note("%s crashes", run.value)
	case s.now >= run.endAt:
		run.stopped, s.working[worker] = s.now, nil
		s.request(worker, run, s.release, command.HoldRelease{Name: storyLock, Hold: run.hold})
	case s.renew != "" && s.now >= run.renewAt:
		run.renewAt = s.now + storyTTLMs/3
		s.request(worker, run, s.renew,
			command.HoldRenew{Name: storyLock, Hold: run.hold, TTLMilliseconds: storyTTLMs})
	}
}

// disturb restarts nodes, or lets one fall behind until it needs a snapshot.
func (s *story) disturb() {
	how := []string{stopClean, stopCrash, stopForgets}[s.random.IntN(3)]
	switch node, event := s.random.IntN(len(s.nodes)), s.random.IntN(80); {
	case s.down[node]:
		s.down[node] = false
		s.nodes[node].Holds.Restored(s.index, s.machine.LastToken())
		s.note("node %d gets a snapshot", node)
	case s.down[1-node]:
	case event == 0:
		s.restartAll(how)
		s.note("all nodes: %s", how)
	case event == 1:
		s.restart(node, how)
		s.note("node %d: %s", node, how)
	case event == 2:
		s.down[node] = true
		s.note("node %d falls behind", node)
	case event == 3:
		s.send(0, command.RaiseTokens{Above: s.machine.LastToken() + 1e6})
		s.note("tokens are raised")
	}
}

// flood adds holds that are released in time. It bypasses the state machine, which is slower.
func (c *testCluster) flood(holds int, name func(i int) string) {
	value := make([]byte, MaxHolderBytes)
	for i := range holds {
		c.index++
		entry := cycle(name(i), value, fsm.ReasonDeleted)
		entry.Index, entry.Now, entry.ClockOffset = c.index, c.now, c.offset
		entry.Trace.TokenBase = uint64(c.machine.LastToken()) - c.machine.AppliedIndex()
		for j := range entry.Trace.Steps {
			entry.Trace.Steps[j].Token, entry.Trace.Steps[j].Deadline = entry.token(), c.now+500
		}
		for _, node := range c.nodes {
			if err := node.Holds.Apply(entry); err != nil {
				c.t.Fatal(err)
			}
		}
	}
}

// floodHolds is more than the history has room for.
const floodHolds = maxHistoryBytes / (MaxHolderBytes + 48)

func (s *story) tell() {
	const ticks = 60
	for tick := 0; tick < ticks || s.working != [3]*jobRun{} || s.down != [2]bool{}; tick++ {
		s.now += storyTickMs
		s.disturb()
		for _, worker := range s.random.Perm(len(s.working)) {
			owner := s.owner()
			for _, run := range s.working {
				if run != nil && slices.Contains(run.requests, owner) {
					run.owned = s.now
				}
			}
			if run := s.working[worker]; run != nil {
				s.work(worker, run)
			} else if tick < ticks && s.random.IntN(8) == 0 {
				s.attempt(worker)
			}
		}
	}
	s.now += 2 * storyTTLMs
	s.owner()
	switch traffic := s.random.IntN(40); {
	case traffic == 0:
		s.flood(floodHolds, func(i int) string { return "job:x" + strconv.Itoa(i) })
	case traffic < 12:
		s.flood(2*command.MaxHistoryPerLock, func(int) string { return storyLock })
	}
	if s.random.IntN(3) == 0 {
		s.restartAll(stopCrash)
	}
}

type storyCounts struct {
	stories, good                              int
	overlaps, reported, notGood, outsidePeriod int
	reports, listedFalse, unlistedFalse        int
}

func (s *story) fail(format string, arguments ...any) {
	s.t.Errorf("%s\n%+v, pooled %v, named %v\n%s", fmt.Sprintf(format, arguments...), s.library,
		s.pooled, s.named, strings.Join(s.log, "\n"))
}

func (s *story) runOf(o *Overrun) *jobRun {
	at := slices.IndexFunc(s.runs,
		func(run *jobRun) bool { return slices.Contains(run.requests, o.Hold.Token) })
	if at < 0 {
		return nil
	}
	return s.runs[at]
}

// judge compares the answers with what happened.
func (s *story) judge(counts *storyCounts) {
	all := s.ask("")
	level, since := "good", all.Since
	if len(all.Classes) > 0 {
		level, _ = all.Classes[0].Advice()
		since = all.Classes[0].Since
	}
	history := s.query(HoldQuery{Name: []byte(storyLock), Count: command.MaxHistoryPerLock})
	looksClean := !history.More && len(history.Overruns) == 0 && !slices.ContainsFunc(history.Holds,
		func(h PastHold) bool { return endingOf(h.Reason) != endNormal || h.Unchecked })
	for _, pair := range s.overlaps {
		first := pair[0]
		counts.overlaps++
		switch {
		case slices.ContainsFunc(all.Overruns, func(o Overrun) bool { return s.runOf(&o) == first }):
			counts.reported++
		case level != "good":
			counts.notGood++
		case first.owned < since:
			counts.outsidePeriod++
		default:
			s.fail("%s and %s overlapped, and the class is good since %d", first.value, pair[1].value,
				since)
		}
		if looksClean && first.owned > history.Since {
			s.fail("%s and %s overlapped, and the history since %d is clean", first.value, pair[1].value,
				history.Since)
		}
	}
	for _, o := range all.Overruns {
		counts.reports++
		switch run := s.runOf(&o); {
		case run != nil && run.stopped >= o.Hold.Ended:
		case s.release == "DEL K" && s.pooled && (!s.named || s.releasesAlways):
			counts.listedFalse++
		default:
			counts.unlistedFalse++
			s.fail("no holder was late: %+v", o)
		}
	}
	counts.stories++
	counts.good += one(level == "good")
	compares := s.release != "DEL K" && s.release != "shorten K V"
	if !s.troubled && compares && since == 1000 && level != "good" {
		s.fail("nothing went wrong, and the class is %+v", all.Classes[0])
	}
}

// An overlap is reported, or the answer does not say that all was well at that time. Nothing is
// reported without a late holder, except for the cases that docs/overruns.md lists.
func TestGeneratedStories(t *testing.T) {
	testsize.Slow(t)
	var counts storyCounts
	for seed := range uint64(testsize.Pick(250, 5000)) {
		s := newStory(t, seed)
		s.tell()
		s.judge(&counts)
		if t.Failed() {
			t.Fatalf("seed %d", seed)
		}
	}
	t.Logf("%+v", counts)
	if counts.reported < counts.overlaps/4 || counts.good < counts.stories/10 {
		t.Error("too few overlaps are reported, or too few classes are good")
	}
}
