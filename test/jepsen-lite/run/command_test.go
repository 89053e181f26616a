//go:build integration

package run

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/coordd/coordd/test/jepsen-lite/check"
	"github.com/coordd/coordd/test/jepsen-lite/clients"
)

// outside returns a run against an external cluster, with the given script as its nemesis command.
// calls returns the arguments of each call.
func outside(t *testing.T, script string, plan Plan) (r *run, calls func() []string) {
	t.Helper()
	folder := t.TempDir()
	path, log := filepath.Join(folder, "cut it.sh"), filepath.Join(folder, "calls")
	text := "#!/bin/sh\necho \"$@\" >> '" + log + "'\n" + script + "\n"
	if err := os.WriteFile(path, []byte(text), 0o700); err != nil {
		t.Fatal(err)
	}
	plan.Endpoints = []string{"127.0.0.1:1"}
	plan.NemesisCommands = []string{"'" + path + "' n2"}
	r = runWith(t, plan, &countingNetwork{})
	r.cluster, r.env, r.poller, r.tracker = nil, nil, nil, clients.NewTracker()
	return r, func() []string {
		text, err := os.ReadFile(log)
		if err != nil {
			t.Fatal(err)
		}
		return strings.Split(strings.TrimSpace(string(text)), "\n")
	}
}

func TestNemesisCommandStartsAndStopsFault(t *testing.T) {
	t.Parallel()
	plan := Plan{Duration: time.Nanosecond, Hold: 30 * time.Millisecond}
	// The background process keeps the output open.
	r, calls := outside(t, `echo "cut $2"; sleep 60 &`, plan)
	if err := r.doHarm(t.Context()); err != nil {
		t.Fatal(err)
	}
	if got := calls(); !slices.Equal(got, []string{"n2 start 1", "n2 stop 1"}) {
		t.Errorf("it was called with %q", got)
	}
	if len(r.verdict.Faults) != 1 || len(r.verdict.Problems) > 0 {
		t.Fatalf("faults %+v, problems %q", r.verdict.Faults, r.verdict.Problems)
	}
	fault := r.verdict.Faults[0]
	if lasted := time.Duration(fault.Until - fault.From); lasted < plan.Hold {
		t.Errorf("the fault lasted %v, less than --hold", lasted)
	}
	if did := strings.Join(fault.Did, "\n"); !strings.Contains(did, "start 1: cut start") {
		t.Errorf("the report lacks the command's output: %q", did)
	}
}

func TestNemesisCommandFailuresAreReported(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		script  string
		calls   []string
		problem string
		remains bool
	}{
		"it cannot start": {
			`[ "$2" = stop ] || { echo "no permission" >&2; exit 3; }`,
			[]string{"n2 start 1", "n2 stop 1"}, "exit status 3: no permission", false,
		},
		"it cannot stop": {
			`[ "$2" = start ] || exit 4`,
			[]string{"n2 start 1", "n2 stop 1", "n2 stop 1", "n2 stop 1"}, "exit status 4", true,
		},
	} {
		r, calls := outside(t, c.script, Plan{Duration: time.Nanosecond})
		if err := r.doHarm(t.Context()); err != nil {
			t.Fatal(err)
		}
		if got := calls(); !slices.Equal(got, c.calls) {
			t.Errorf("%s: it was called with %q, want %q", name, got, c.calls)
		}
		problems := strings.Join(r.verdict.Problems, "\n")
		if !strings.Contains(problems, c.problem) {
			t.Errorf("%s: the problems are %q", name, problems)
		}
		r.verdict.Results = r.excused([]check.Result{{Name: "liveness", Verdict: check.Invalid}})
		r.verdict.Settle()
		if unknown := r.verdict.Verdict == check.Unknown; unknown != c.remains {
			t.Errorf("%s: the verdict for a stalled cluster is %s", name, r.verdict.Verdict)
		}
	}
}

func TestInterruptStopsCommandFault(t *testing.T) {
	r, calls := outside(t, "", Plan{Duration: time.Hour, Hold: time.Hour})
	interrupted := errors.New("interrupted")
	ctx, interrupt := context.WithCancelCause(t.Context())
	ended := make(chan error)
	go func() { ended <- r.doHarm(ctx) }()
	for _, err := os.Stat(callsOf(r)); err != nil; _, err = os.Stat(callsOf(r)) {
		time.Sleep(10 * time.Millisecond)
	}
	interrupt(interrupted)
	if err := <-ended; !errors.Is(err, interrupted) {
		t.Errorf("the run ended with %v", err)
	}
	if got := calls(); got[len(got)-1] != "n2 stop 1" {
		t.Errorf("the command was called with %q; the fault was not stopped", got)
	}
}

// callsOf returns the file in which the run's command logs its arguments.
func callsOf(r *run) string {
	path := strings.Split(r.plan.NemesisCommands[0], "'")[1]
	return filepath.Join(filepath.Dir(path), "calls")
}

func TestSkippedNemesisMakesVerdictUnknown(t *testing.T) {
	valid := []check.Result{{Name: "tokens", Verdict: check.Valid}}
	for name, c := range map[string]struct {
		nemeses []string
		want    check.Verdict
	}{
		"clients only":       {nil, check.Valid},
		"a control":          {[]string{"none"}, check.Valid},
		"a built-in nemesis": {[]string{"kill-leader"}, check.Unknown},
	} {
		r, _ := outside(t, "", Plan{Nemeses: c.nemeses})
		r.plan.NemesisCommands, r.verdict.Plan.NemesisCommands = nil, nil
		r.verdict.Plan.Endpoints, r.verdict.Results = r.plan.Endpoints, valid
		r.skipNemeses()
		r.verdict.Settle()
		skipped := len(r.verdict.Skipped) > 0
		if r.verdict.Verdict != c.want || skipped != (c.want == check.Unknown) {
			t.Errorf("%s: %s, skipped %q", name, r.verdict.Verdict, r.verdict.Skipped)
		}
	}
}
