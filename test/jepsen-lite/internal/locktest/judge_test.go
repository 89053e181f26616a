//go:build integration

package locktest

import (
	"cmp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/coordd/coordd/test/jepsen-lite/check"
	"github.com/coordd/coordd/test/jepsen-lite/report"
	"github.com/coordd/coordd/transport/resp/wire"
)

// script builds a record. Its times are in milliseconds, and its TTL is 2,000.
type script struct{ record }

// newScript starts with enough holds for a pass, and with one fault that has hit a holder. They are
// over after 5,000 ms, and their tokens are below 100.
func newScript(tokens bool) *script {
	s := &script{record{system: Coordd, ttl: 2 * time.Second, planned: []string{"kill-holder"}}}
	for i := range int64(minHolds) {
		token := int64(0)
		if tokens {
			token = i + 1
		}
		s.locked([]string{"a", "b"}[i%2], 100+i*200, 200+i*200, token)
	}
	return s.fault("kill-holder", 4_000, 4_200)
}

// send adds a command. The reply is in RESP with spaces for line ends, or empty if there is none.
func (s *script) send(worker string, at int64, line, reply string) *script {
	c := parseCommand(strings.Fields(line))
	c.worker, c.sent, c.earliest = worker, at*ms, at*ms
	raw := strings.NewReader(strings.ReplaceAll(reply+" ", " ", "\r\n"))
	if value, err := wire.NewReplies(raw, wire.ReplyLimits{}).Read(); err == nil {
		c.setReply(value, (at+2)*ms)
	}
	s.commands = append(s.commands, c)
	return s
}

func (s *script) inside(worker string, from, until, token int64) *script {
	s.holds = append(s.holds, hold{
		worker: worker, token: token, begin: from * ms, answered: from * ms, end: until * ms,
		wrote: true,
	})
	return s
}

// locked adds a hold with its SET.
func (s *script) locked(worker string, from, until, token int64) *script {
	return s.send(worker, from-5, "SET job v NX PX 2000", "+OK").inside(worker, from, until, token)
}

// pausedUntil pauses the last hold.
func (s *script) pausedUntil(at int64) *script {
	h := &s.holds[len(s.holds)-1]
	h.answered, s.pauses = at*ms, append(s.pauses, interval{h.worker, h.begin, at * ms})
	return s.fault("pause-holder", h.begin/ms, at+500)
}

func (s *script) fault(name string, from, until int64) *script {
	f := faults[slices.IndexFunc(faults, func(f fault) bool { return f.name == name })]
	s.planned = append(s.planned, name)
	s.injections = append(s.injections, injection{f, from * ms, until * ms, true, false})
	return s
}

func (s *script) judge() report.LockSystem {
	slices.SortFunc(s.holds, func(a, b hold) int { return cmp.Compare(a.begin, b.begin) })
	s.inferLock()
	return judge(&s.record)
}

// prolongedUntil delays the answer to the last hold.
func (s *script) prolongedUntil(at int64) *script {
	s.holds[len(s.holds)-1].prolonged, s.holds[len(s.holds)-1].answered = true, at*ms
	return s
}

// failingOver returns a run in which a is inside during a failover.
func failingOver() *script {
	return newScript(false).fault("failover", 9_000, 14_000).locked("a", 10_000, 13_000, 0).
		prolongedUntil(12_900)
}

// pause returns a run in which a is paused while b writes twice.
func pause(a, b1, b2 int64) *script {
	return newScript(a != 0).locked("a", 10_000, 13_000, a).pausedUntil(12_900).
		locked("b", 12_100, 12_200, b1).locked("b", 12_300, 12_400, b2)
}

func TestJudgeExplainsOverlaps(t *testing.T) {
	type counts = report.LockCounts
	for name, c := range map[string]struct {
		run     *script
		verdict check.Verdict
		causes  string // fault:cause for each case
		counts  counts
	}{
		"no overlap": {newScript(false), check.Valid, "", counts{}},
		"pause without tokens": {
			pause(0, 0, 0), check.Invalid, "pause-holder:paused", counts{Overlaps: 1, Lost: 2},
		},
		"pause with tokens": {
			pause(100, 101, 102), check.Valid, "pause-holder:paused", counts{Overlaps: 1, Stopped: 2},
		},
		"pause with a constant token": {
			pause(100, 100, 100), check.Invalid, "pause-holder:same-token", counts{Overlaps: 1, Lost: 2},
		},
		"the paused holder has no token": {
			pause(0, 101, 102), check.Invalid, "pause-holder:paused", counts{Overlaps: 1, Lost: 2},
		},
		"release that compares": {
			pause(100, 101, 102).locked("b", 12_800, 13_500, 103).
				send("a", 13_001, "EVALSHA sha 1 job v", ":0"),
			check.Valid, "pause-holder:paused", counts{Overlaps: 1, Stopped: 1},
		},
		"release that does not compare": {
			pause(100, 101, 102).locked("b", 12_800, 13_500, 103).
				send("a", 13_001, "DEL job", ":1").locked("c", 13_100, 13_200, 104),
			check.Invalid, "pause-holder:paused pause-holder:unchecked-release",
			counts{Overlaps: 2, Stopped: 2},
		},
		"DEL that is sent again after a failover": {
			newScript(true).fault("failover", 9_000, 11_000).locked("a", 10_000, 10_900, 100).
				send("c", 10_500, "DEL job", ":1").locked("b", 10_600, 10_700, 101),
			check.Invalid, "failover:unchecked-release", counts{Overlaps: 1, Stopped: 1},
		},
		"work longer than the TTL": {
			newScript(true).locked("a", 10_000, 13_000, 100).locked("b", 12_100, 12_200, 101),
			check.Invalid, ":short-ttl", counts{Overlaps: 1, Stopped: 1},
		},
		"renewal that a fault blocks": {
			newScript(true).locked("a", 10_000, 13_000, 100).fault("isolate-holder", 10_000, 13_000).
				send("a", 11_000, "PEXPIRE job 2000", ":0").locked("b", 12_100, 12_200, 101),
			check.Valid, "isolate-holder:delayed", counts{Overlaps: 1, Stopped: 1},
		},
		"overlap although the lock was renewed": {
			newScript(true).locked("a", 10_000, 13_000, 100).
				send("a", 11_500, "PEXPIRE job 2000", ":1").locked("b", 12_100, 12_200, 101),
			check.Invalid, ":unexplained", counts{Overlaps: 1, Stopped: 1},
		},
		"reply that arrives after the TTL": {
			newScript(true).send("a", 10_000, "SET job v NX PX 2000", "+OK").
				locked("b", 12_100, 12_300, 101).inside("a", 12_200, 12_250, 100),
			check.Valid, ":delayed", counts{Overlaps: 1, Stopped: 1},
		},
		"check and then SET": {
			newScript(false).send("a", 10_000, "GET job", "_").send("b", 10_001, "GET job", "_").
				send("a", 10_010, "SET job a PX 2000", "+OK").send("b", 10_011, "SET job b PX 2000", "+OK").
				inside("a", 10_020, 10_100, 0).inside("b", 10_021, 10_101, 0),
			check.Invalid, ":check-then-set", counts{Overlaps: 1, Lost: 1},
		},
		"expiry that the harness has caused": {
			failingOver().locked("b", 12_100, 12_200, 0), check.Valid, "", counts{},
		},
		"DEL before an expiry that the harness has caused": {
			failingOver().send("c", 11_000, "DEL job", ":1").locked("b", 12_100, 12_200, 0),
			check.Invalid, "failover:unchecked-release", counts{Overlaps: 1, Lost: 1},
		},
		"token of a holder that the harness has delayed": {
			newScript(true).send("b", 6_000, "SET job v NX PX 2000", "+OK").
				locked("a", 10_000, 12_100, 100).prolongedUntil(12_000).inside("b", 11_900, 12_000, 100),
			check.Invalid, ":same-token", counts{Overlaps: 1, Lost: 1},
		},
		"unanswered DEL before the first grant": {
			failingOver().send("c", 9_500, "DEL job", "").locked("b", 10_100, 10_200, 0),
			check.Invalid, "failover:unexplained", counts{Overlaps: 1, Lost: 1},
		},
		"begin after an error": {
			failingOver().send("b", 10_050, "SET job v NX", "-LOADING").inside("b", 10_100, 10_200, 0),
			check.Invalid, "failover:no-grant", counts{Overlaps: 1, Lost: 1},
		},
		"begin after a refusal, without an overlap": {
			newScript(true).send("a", 8_000, "SET job v NX", "_").send("a", 9_000, "SET job v NX", "_").
				inside("a", 9_100, 9_200, 100),
			check.Invalid, "", counts{},
		},
		"begin after a refusal, early in a run": {
			new(script).locked("a", 100, 200, 1).send("b", 150, "SET job v NX", "_").
				inside("b", 300, 400, 2),
			check.Invalid, "", counts{},
		},
		"grant that is confirmed after a lost reply": {
			newScript(true).send("a", 8_000, "SET job v NX", "").send("a", 9_000, "FENCE job v", ":100").
				inside("a", 9_100, 9_200, 100),
			check.Valid, "", counts{},
		},
		"another name": {
			failingOver().send("b", 10_050, "SET other v NX", "+OK").inside("b", 10_100, 10_200, 0),
			check.Unknown, "", counts{},
		},
		"session that expires a TTL after its renewal": {
			new(script).fault("restart", 0, 9_000).
				send("a", 100, "SESSION.RENEW 1-0 s", "%2 +session +1-0 +ttl_ms :3000").
				send("a", 1_000, "LOCK.ACQUIRE job SESSION 1-0 s", "%1 +token :1").
				send("b", 3_200, "LOCK.ACQUIRE job PX 3000", "%1 +token :2").
				inside("a", 1_010, 3_400, 1).inside("b", 3_210, 3_300, 2),
			check.Unknown, "restart:delayed", counts{Overlaps: 1, Stopped: 1}, // it has too few holds
		},
		"failover, although tokens save the update": {
			newScript(true).fault("failover", 9_000, 11_000).
				locked("a", 10_000, 10_500, 100).locked("b", 10_100, 10_200, 101),
			check.Invalid, "failover:lost-lock", counts{Overlaps: 1, Stopped: 1},
		},
	} {
		t.Run(name, func(t *testing.T) {
			got := c.run.judge()
			var causes []string
			for _, one := range got.Cases {
				causes = append(causes, one.Fault+":"+one.Cause)
			}
			if got.Verdict != c.verdict || strings.Join(causes, " ") != c.causes ||
				got.LockCounts != c.counts {
				t.Errorf("got %s, %q, %+v, %q; want %s, %q, %+v",
					got.Verdict, causes, got.LockCounts, got.Problems, c.verdict, c.causes, c.counts)
			}
		})
	}
}

func TestExpiredHolderMayGiveUp(t *testing.T) {
	run := pause(0, 0, 0)
	run.holds[minHolds].wrote = false
	if got := run.judge(); got.Verdict != check.Valid || got.Lost != 0 {
		t.Errorf("got %s with %d lost updates", got.Verdict, got.Lost)
	}
}

func TestDecreasingTokensAreInvalid(t *testing.T) {
	got := newScript(true).locked("a", 10_000, 10_100, 1).judge()
	if got.Verdict != check.Invalid || len(got.Problems) != 1 {
		t.Errorf("got %s, %q", got.Verdict, got.Problems)
	}
}

func TestIncompleteRunIsUnknown(t *testing.T) {
	for want, change := range map[string]func(*script){
		"only 19 times":     func(s *script) { s.holds = s.holds[1:] },
		"faults: kill-hold": func(s *script) { s.injections[0].hit = false },
		"faults: restart":   func(s *script) { s.planned = append(s.planned, "restart") },
		"crashed":           func(s *script) { s.problem = "crashed" },
		"never passed": func(s *script) {
			for i := range s.holds {
				s.holds[i].worker = "a"
			}
		},
	} {
		run := newScript(false)
		change(run)
		got := run.judge()
		if got.Verdict != check.Unknown || !strings.Contains(strings.Join(got.Problems, "\n"), want) {
			t.Errorf("got %s, %q; want unknown, %q", got.Verdict, got.Problems, want)
		}
	}
}

func TestCrashDoesNotHideOverlap(t *testing.T) {
	run := pause(0, 0, 0)
	run.problem = "crashed"
	if got := run.judge(); got.Verdict != check.Invalid {
		t.Errorf("got %s", got.Verdict)
	}
}

func TestReportEscapesProgramText(t *testing.T) {
	run := pause(0, 0, 0).send("a", 10_500, "GET <script>", "_")
	run.problem = "<script>"
	locks := report.Locks{Command: "<script>", Systems: []report.LockSystem{run.judge()}}
	var page strings.Builder
	if err := locks.WriteHTML(&page); err != nil {
		t.Fatal(err)
	}
	if text := page.String(); strings.Contains(text, "<script>") ||
		strings.Count(text, "&lt;script&gt;") != 3 || !strings.Contains(text, `class="both"`) {
		t.Errorf("the page has unescaped text, or lacks the text or the chart:\n%s", text)
	}
}

func TestPasswordsAreNotRecorded(t *testing.T) {
	for _, line := range []string{"auth secret", "HELLO 3 AUTH u secret"} {
		if c := parseCommand(strings.Fields(line)); strings.Contains(c.text+c.key, "secret") {
			t.Errorf("recorded %+v", c)
		}
	}
}

func TestTruncatedCommandLogIsUnknown(t *testing.T) {
	s := newScript(true).send("a", 6_000, "PING", "+PONG")
	s.commands = append(s.commands, slices.Repeat(s.commands[len(s.commands)-1:], maxCommands)...)
	if got := s.judge(); got.Verdict != check.Unknown {
		t.Errorf("got %s with the problems %q", got.Verdict, got.Problems)
	}
}
