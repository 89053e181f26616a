//go:build integration

package main

import (
	"flag"
	"os/exec"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/coordd/coordd/test/jepsen-lite/access"
	"github.com/coordd/coordd/test/jepsen-lite/run"
	"github.com/coordd/coordd/test/jepsen-lite/suite"
	"github.com/coordd/coordd/test/jepsen-lite/workload"
)

// parseCommand splits a command with a shell and returns its program, its plan and its --coordd
// flag.
func parseCommand(t *testing.T, command string) (program string, plan run.Plan, binary string) {
	t.Helper()
	output, err := exec.Command("/bin/sh", "-c", `printf '%s\0' `+command).Output()
	if err != nil {
		t.Fatalf("%s: %v", command, err)
	}
	words := strings.Split(strings.TrimSuffix(string(output), "\x00"), "\x00")
	program, words, _ = cut(words, "run")
	plan = run.Default()
	set := flag.NewFlagSet("run", flag.ContinueOnError)
	planFlags(set, &plan)
	set.StringVar(&binary, "coordd", "", "")
	if err := set.Parse(words); err != nil {
		t.Fatalf("%s: %v", command, err)
	}
	adaptToExternal(set, &plan)
	return program, plan, binary
}

// cut splits words at the first occurrence of at that does not follow "go".
func cut(words []string, at string) (before string, after []string, found bool) {
	for i, word := range words {
		if word == at && (i == 0 || words[i-1] != "go") {
			return strings.Join(words[:i], " "), words[i+1:], true
		}
	}
	return strings.Join(words, " "), nil, false
}

func TestPlanCommandRoundTrip(t *testing.T) {
	odd := run.Default()
	odd.Workloads, odd.Nemeses = []string{"redis"}, []string{"none", "kill-all"}
	odd.Nodes, odd.Clients, odd.Duration, odd.Seed = 5, 7, 3*time.Second, 1<<63
	odd.TTL, odd.LogStore, odd.SnapshotEntries, odd.Compact = time.Second, "bolt", 7, true
	odd.Fleet.Connections, odd.Fleet.Waiters = 30, 20
	odd.Hold, odd.Calm, odd.StopEarly = time.Second, 0, true
	odd.Network, odd.Mutant, odd.Failpoints = "namespaces", "any", true
	odd.Holders, odd.Release, odd.HandoverTimeout = 9, "0.5", time.Minute
	outside := run.Default()
	outside.Endpoints, outside.User = []string{"10.0.0.1:7379", "[::1]:7379"}, "it's me; $HOME"
	outside.HTTPEndpoints, outside.Nemeses = []string{"10.0.0.1:7480"}, nil
	outside.NemesisCommands = []string{`ssh n1 'cd "/my tests" && ./cut.sh'`, "./cut.sh"}
	outside.TLS = access.TLS{Use: true, Authority: "ca's.pem", Certificate: "c.pem", Key: "k.pem"}
	plans := []run.Plan{run.Default(), odd, outside}
	for _, one := range suite.All()[0].Runs {
		plans = append(plans, one.Plan)
	}
	for _, plan := range plans {
		program, again, _ := parseCommand(t, plan.Command())
		if program != "go run ./test/jepsen-lite" || !reflect.DeepEqual(plan, again) {
			t.Errorf("%s\nmakes %+v\nwant  %+v", plan.Command(), again, plan)
		}
	}
}

func TestExpandAllSkipsUncheckableWorkloads(t *testing.T) {
	local, external := run.Default(), run.Default()
	local.Workloads, external.Workloads = []string{"all"}, []string{"all"}
	external.Endpoints = []string{"127.0.0.1:7379"}
	expandAll(&local)
	expandAll(&external)
	if len(local.Workloads) != len(workload.Names()) ||
		!slices.Contains(local.Workloads, "exactly-once") {
		t.Errorf("all workloads = %v", local.Workloads)
	}
	if !slices.Contains(external.Workloads, "lock") ||
		slices.Contains(external.Workloads, "exactly-once") {
		t.Errorf("all workloads without logs = %v", external.Workloads)
	}
}

// The rerun command must name the run's programs, or it would use different ones.
func TestRerunCommandUsesSamePrograms(t *testing.T) {
	place := run.Place{Typed: "/opt/my tools/jepsen-lite", Given: "../it's coordd"}
	program, _, binary := parseCommand(t, place.Again(run.Default()))
	if program != place.Typed || binary != place.Given {
		t.Errorf("%s starts %q with %q", place.Again(run.Default()), program, binary)
	}
}

func TestInvocationDetectsGoRun(t *testing.T) {
	hash := strings.Repeat("0a", 32)
	for program, want := range map[string]string{
		"/any/go-build123/b001/exe/jepsen-lite":              "",
		"/any/.cache/go-build/0a/" + hash + "-d/jepsen-lite": "",
		"/dev/shm/cache/0a/" + hash + "-d/jepsen-lite":       "",
		"./jepsen-lite": "./jepsen-lite", "jepsen-lite": "jepsen-lite",
		"/usr/local/bin/jepsen-lite": "/usr/local/bin/jepsen-lite",
	} {
		if got := invocation(program); got != want {
			t.Errorf("invocation(%s) = %q, want %q", program, got, want)
		}
	}
}
