//go:build integration

package locktest

import (
	"encoding/json"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/coordd/coordd/test/jepsen-lite/check"
	"github.com/coordd/coordd/test/jepsen-lite/report"
)

// release adds a release script that reports success.
func (s *script) release(worker string, at int64) *script {
	s.send(worker, at, "EVALSHA release 1 job v", ":1")
	s.commands[len(s.commands)-1].after = "end"
	return s
}

func reportText(t *testing.T, system report.LockSystem) string {
	t.Helper()
	var text strings.Builder
	if err := (&report.Locks{Systems: []report.LockSystem{system}}).WriteText(&text); err != nil {
		t.Fatal(err)
	}
	return text.String()
}

func TestReportNamesOnlyProvenCausesAndShowsCommands(t *testing.T) {
	held := func() *script { return newScript(true).locked("a", 10_000, 11_000, 100) }
	released := func() *script { return held().release("c", 10_300).locked("b", 10_500, 10_600, 101) }
	reenter := func(s *script) *script {
		return s.send("b", 10_050, "SET job v NX PX 2000", "_").send("b", 10_060, "GET job", "$1 v")
	}
	for name, c := range map[string]struct {
		run          *script
		cause, shown string
	}{
		"script alone": {released(), "unchecked-release", "c +EVALSHA"},
		"script after renewals that keep the value": {
			released().send("c", 10_200, "PEXPIRE job 2000", ":1").
				send("a", 10_250, "SET job v XX PX 2000", "+OK"),
			"unchecked-release", "c +PEXPIRE",
		},
		"script after SET XX": {
			released().send("c", 10_200, "SET job c XX PX 2000", "+OK"), "unexplained", "c +SET job c XX",
		},
		"script after an unanswered write": {
			released().send("c", 10_200, "GETSET job c", ""), "unexplained", "c +GETSET",
		},
		"script beside the holder's own release": {
			released().release("a", 10_400), "unexplained", "a +EVALSHA",
		},
		"script beside a DEL": {
			released().send("d", 10_400, "DEL job", ":1"), "unchecked-release", "The DEL of d",
		},
		"equal tokens without an expiry": {
			reenter(held().locked("b", 9_800, 9_900, 99)).inside("b", 10_100, 10_200, 100),
			"same-token", "b +GET",
		},
		"entry with another's value, long after the last own grant": {
			reenter(held()).inside("b", 10_100, 10_200, 101), "unexplained", "b +GET",
		},
	} {
		got := c.run.judge()
		text := reportText(t, got)
		if got.Verdict != check.Invalid || len(got.Cases) != 1 || got.Cases[0].Cause != c.cause ||
			!regexp.MustCompile(c.shown).MatchString(text) {
			t.Errorf("%s: want the cause %s and %q:%s", name, c.cause, c.shown, text)
		}
	}
}

// A release that waits for a new leader runs before or after the next grant. Only if it ran before
// have the servers lost that grant.
func TestDelayedReleaseMayHaveDeletedTheNextLock(t *testing.T) {
	for name, c := range map[string]struct{ rivalsReply, cause string }{
		"the lock was still there":     {":0", "lost-lock"},
		"a rival had deleted the lock": {":1", "unexplained"},
		"a rival may have deleted it":  {"", "unexplained"},
	} {
		s := newScript(true).fault("partition", 9_000, 11_000).locked("p", 9_400, 9_600, 99).
			send("c", 9_500, "DEL job", c.rivalsReply).send("p", 9_605, "DEL job", ":1")
		release := &s.commands[len(s.commands)-1]
		release.after, release.answered = "end", 10_050*ms
		got := s.locked("a", 10_000, 10_500, 100).locked("b", 10_100, 10_200, 101).judge()
		text := reportText(t, got)
		if got.Verdict != check.Invalid || len(got.Cases) != 1 || got.Cases[0].Cause != c.cause ||
			!regexp.MustCompile("p +DEL").MatchString(text) {
			t.Errorf("%s: want the cause %s and the DEL of p:%s", name, c.cause, text)
		}
	}
}

func TestGrantWithLostReplyMayExpire(t *testing.T) {
	got := newScript(true).locked("b", 9_800, 9_900, 99).
		send("a", 9_950, "SET job v NX PX 2000", "").send("a", 10_950, "SET job v NX PX 2000", "_").
		send("a", 10_960, "FENCE job v", ":100").inside("a", 11_000, 12_300, 100).
		locked("b", 12_000, 12_100, 101).judge()
	if got.Verdict != check.Valid || got.Overlaps != 1 {
		t.Error(reportText(t, got))
	}
}

func TestUnsupportedProgramGetsNoCounts(t *testing.T) {
	got := failingOver().send("b", 10_050, "SET other v NX", "+OK").
		inside("b", 10_100, 10_200, 0).judge()
	encoded, err := json.Marshal(got)
	if err != nil {
		t.Fatal(err)
	}
	claims := regexp.MustCompile(`no overlap|(once|lost) +0|(overlaps|updates|token|hits)":0`)
	if text := reportText(t, got) + string(encoded); claims.MatchString(text) {
		t.Errorf("the report claims %q:%s", claims.FindString(text), text)
	}
}

func TestLockOfKilledHolderMustBecomeFree(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("redis-cli"); err != nil {
		t.Skip("redis-cli is not installed")
	}
	for name, c := range map[string]struct {
		options, refused string
		stuck            bool
	}{
		"rivals extend the TTL": {"PX 4000", "send PEXPIRE job 4000", true},
		"no TTL":                {"", ":", true},
		"short TTL":             {"PX 400", ":", false},
		"TTL above the timeout": {"PX 25000", ":", false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			got := runShell(t, `send() { redis-cli -u "redis://$LOCK_SERVERS" "$@"; }
				while sleep 0.3; do
					if [ "$(send SET job $$ NX `+c.options+`)" = OK ]; then
						echo begin; read ok; echo end; read ok; send DEL job >&2
					else `+c.refused+` >&2; fi
				done`, 20*time.Second, "kill-holder")
			stuck := strings.Contains(strings.Join(got.Problems, "\n"), errStuck.Error())
			if stuck != c.stuck || stuck && got.Verdict != check.Invalid {
				t.Error(reportText(t, got))
			}
		})
	}
}
