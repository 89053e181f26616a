//go:build integration

package locktest

import (
	"encoding/json"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/coordd/coordd/internal/testkit/checkout"
	"github.com/coordd/coordd/internal/testkit/pages"
	"github.com/coordd/coordd/test/jepsen-lite/check"
	"github.com/coordd/coordd/test/jepsen-lite/report"
)

var runPrograms = flag.Bool("programs", false,
	"run the programs of docs/test-your-locks.md and of testdata; this needs pip and npm")

// user is a directory outside the repository, with the harness installed.
type user struct {
	dir  string
	env  []string
	runs []string // the page's calls of the harness
}

// newUser follows the page up to its calls of the harness.
func newUser(t *testing.T) *user {
	root, bin := checkout.Root(t.Context()), t.TempDir()
	u := &user{dir: t.TempDir()}
	u.env = append(os.Environ(), "GOBIN="+bin, "PATH="+bin+":"+os.Getenv("PATH"))
	u.mustRun(t, root, "go install ./cmd/coordd ./test/jepsen-lite")
	blocks, err := pages.ReadBlocks(filepath.Join(root, "docs", "test-your-locks.md"))
	if err != nil {
		t.Fatal(err)
	}
	for _, block := range blocks {
		if block.File != "" {
			err := os.WriteFile(filepath.Join(u.dir, block.File), []byte(block.Text), 0o644)
			if err != nil {
				t.Fatal(err)
			}
			continue
		}
		for line := range strings.Lines(block.Text) {
			if arguments, found := strings.CutPrefix(line, "jepsen-lite locks "); found {
				u.runs = append(u.runs, strings.TrimSpace(arguments))
			} else {
				u.mustRun(t, u.dir, line)
			}
		}
	}
	return u
}

func (u *user) command(t *testing.T, dir, line string) *exec.Cmd {
	command := exec.CommandContext(t.Context(), "sh", "-c", line)
	command.Dir, command.Env = dir, u.env
	return command
}

func (u *user) mustRun(t *testing.T, dir, line string) {
	t.Helper()
	if output, err := u.command(t, dir, line).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", line, err, output)
	}
}

// locks runs the harness, checks its exit code, and returns the result for each system.
func (u *user) locks(t *testing.T, arguments string, wantCode int) map[string]report.LockSystem {
	t.Helper()
	out := t.TempDir()
	command := u.command(t, u.dir, "exec jepsen-lite locks --out '"+out+"' "+arguments)
	output, err := command.Output()
	t.Logf("jepsen-lite locks %s\n%s", arguments, output)
	if code := command.ProcessState.ExitCode(); code != wantCode {
		t.Errorf("got exit code %d (%v), want %d", code, err, wantCode)
	}
	var result report.Locks
	text, err := os.ReadFile(filepath.Join(out, ResultFile))
	if err == nil {
		err = json.Unmarshal(text, &result)
	}
	if err != nil {
		t.Fatal(err)
	}
	systems := map[string]report.LockSystem{}
	for _, system := range result.Systems {
		systems[system.Name] = system
		if len(system.Problems) > 0 {
			t.Errorf("%s: %q", system.Name, system.Problems)
		}
	}
	return systems
}

func lostIn(system report.LockSystem, fault string) (lost int) {
	for _, one := range system.Cases {
		if one.Fault == fault {
			lost += one.Lost
		}
	}
	return lost
}

// expectOnlyExpiries checks that workers overlapped, and only after a lock had expired.
func expectOnlyExpiries(t *testing.T, system report.LockSystem) {
	t.Helper()
	if len(system.Cases) == 0 {
		t.Errorf("%s: no holder was paused beyond its TTL", system.Name)
	}
	for _, one := range system.Cases {
		if one.Cause != pausedBeyondTTL.name && one.Cause != delayedBeyondTTL.name {
			t.Errorf("%s: unexpected overlap: %+v", system.Name, one)
		}
	}
}

func expectSavedByTokens(t *testing.T, system report.LockSystem) {
	t.Helper()
	expectOnlyExpiries(t, system)
	if system.Verdict != check.Valid || system.Lost != 0 || system.Stopped == 0 {
		t.Errorf("%s: %s with %+v", system.Name, system.Verdict, system.LockCounts)
	}
}

func TestPrograms(t *testing.T) {
	if !*runPrograms {
		t.Skip("it takes minutes; pass -programs")
	}
	u := newUser(t)
	if len(u.runs) != 3 {
		t.Fatalf("the page has the runs %q, but the test knows three", u.runs)
	}
	t.Run("redis-py", func(t *testing.T) {
		t.Parallel()
		systems := u.locks(t, u.runs[0], 1)
		expectOnlyExpiries(t, systems[Coordd])
		if lostIn(systems[Redis], "failover") == 0 || lostIn(systems[Coordd], "pause-holder") == 0 {
			t.Error("want lost updates in a failover of Redis, and in a pause on coordd")
		}
	})
	t.Run("redis-py with tokens", func(t *testing.T) {
		t.Parallel()
		expectSavedByTokens(t, u.locks(t, u.runs[1], 0)[Coordd])
	})
	t.Run("node-redlock", func(t *testing.T) {
		t.Parallel()
		systems := u.locks(t, u.runs[2], 1)
		expectSavedByTokens(t, systems[Coordd])
		if lostIn(systems[Redis], "failover") == 0 || lostIn(systems[Redlock], "pause-holder") == 0 {
			t.Error("want lost updates in a failover of Redis, and in a pause on Redlock")
		}
	})
	// These programs pass their tokens, so only the cause of an overlap makes them invalid.
	for _, mistake := range []cause{uncheckedRelease, shortTTL, checkThenSet} {
		t.Run(mistake.name, func(t *testing.T) {
			t.Parallel()
			program, err := filepath.Abs(filepath.Join("testdata", mistake.name+".py"))
			if err != nil {
				t.Fatal(err)
			}
			system := u.locks(t, "--systems coordd -- venv/bin/python '"+program+"'", 1)[Coordd]
			groups := slices.DeleteFunc(system.Causes(), func(g report.LockCause) bool {
				return g.Case.Harmless
			})
			if len(groups) == 0 || groups[0].Case.Cause != mistake.name {
				t.Errorf("got the causes %+v", groups)
			}
		})
	}
}
