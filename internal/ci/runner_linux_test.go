//go:build integration

package ci

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/coordd/coordd/internal/testkit"
)

// prelude loads the runner without its set-up. "script NAME TEXT" defines a step that runs in
// $DIR, and can wait there for another step's file.
const prelude = `set -euo pipefail
source .ci/runner.sh
define_setup() { define setup 60 - true; }
await() { until [ -e "$1" ]; do sleep 0.02; done; }
export -f await
script() { step "$1" "${LIMIT:-120}" - bash -euc "cd \$DIR; $2"; }
`

// runner is a run of made-up steps.
type runner struct {
	*exec.Cmd
	t      *testing.T
	dir    string
	output bytes.Buffer
}

func start(t *testing.T, definitions string, arguments ...string) *runner {
	t.Helper()
	r := &runner{t: t, dir: t.TempDir()}
	script := prelude + definitions + "\nmain \"$@\""
	r.Cmd = exec.Command("bash", append([]string{"-c", script, "run"}, arguments...)...)
	r.Dir, r.Env = "../..", append(os.Environ(), "DIR="+r.dir)
	r.Stdout, r.Stderr = &r.output, &r.output
	r.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	testkit.ResetChildSignals()
	if err := r.Start(); err != nil {
		t.Fatal(err)
	}
	return r
}

// expect waits for the end, and checks the exit status and the output.
func (r *runner) expect(status int, lastLine string, patterns ...string) {
	r.t.Helper()
	_ = r.Wait() // the status is checked below
	output := r.output.String()
	if r.ProcessState.ExitCode() != status || !strings.HasSuffix(output, lastLine+"\n") {
		r.t.Fatalf("%v; want status %d and %q:\n%s", r.ProcessState, status, lastLine, output)
	}
	for _, pattern := range patterns {
		if !regexp.MustCompile(pattern).MatchString(output) {
			r.t.Errorf("the output does not match %q:\n%s", pattern, output)
		}
	}
}

func (r *runner) read(name string) string {
	text, _ := os.ReadFile(filepath.Join(r.dir, name)) // empty if no step wrote it
	return strings.TrimSpace(string(text))
}

// expectEnded checks that the process whose ID is in a file has ended.
func (r *runner) expectEnded(name string) {
	r.t.Helper()
	pid, err := strconv.Atoi(r.read(name))
	if err != nil || syscall.Kill(pid, 0) == nil {
		r.t.Errorf("the process in %s still runs, or never ran (%v)", name, err)
	}
}

func TestLanesOverlapAndKeepTheirOutputApart(t *testing.T) {
	start(t, `
script before 'touch before'
script a 'test -e before; echo a1; touch a1; await b1; echo a2 >&2; touch a2'
script after 'test -e b2; test -e c'
script b 'await a1; echo b1; touch b1; await a2; echo b2; sleep 0.5; touch b2; exit 3'
script c 'test -e b2; touch c'
overlap a 'b
  c'`).expect(1, "5 passed, 1 failed", `\na1\na2\n<== a: passed`,
		`\nb1\nb2\nexit status 3\n<== b: FAILED`, `==> b failed:`)
}

func TestSerialAndNamedStepsDoNotOverlap(t *testing.T) {
	const steps = `
script a 'mkdir busy; sleep 0.5; rmdir busy; echo -n a >>order'
script b 'mkdir busy; sleep 0.5; rmdir busy; echo -n b >>order'
overlap a b`
	for arguments, order := range map[string]string{"serial": "ab", "b a": "ba"} {
		r := start(t, steps, strings.Fields(arguments)...)
		if r.expect(0, "3 passed, 0 failed"); r.read("order") != order {
			t.Errorf("%s: the order was %q", arguments, r.read("order"))
		}
	}
}

func TestGroupsSelectTheirSteps(t *testing.T) {
	const steps = `
area one x; area two y
add() { for name; do script $name "echo -n $name >>order"; done; }
add a b
group one; add c d
group two; add e
group soak; add f`
	for arguments, order := range map[string]string{
		"": "ab", "all": "abcde", "two one": "ecd", "d one a": "dca", "soak": "f",
	} {
		r := start(t, steps, strings.Fields(arguments)...)
		if r.expect(0, strconv.Itoa(len(order)+1)+" passed, 0 failed"); r.read("order") != order {
			t.Errorf("%q ran %q, want %q", arguments, r.read("order"), order)
		}
	}
	start(t, steps, "areas").expect(0, "one\ntwo")
}

func TestTimeoutFailsAStepAndEndsItsProcesses(t *testing.T) {
	r := start(t, `
LIMIT=5 script hangs 'trap "exit 0" TERM; setsid sleep 600 & echo $! >child; wait'
script next true`)
	r.expect(1, "2 passed, 1 failed", "timed out after 5 s\n<== hangs: FAILED")
	r.expectEnded("child")
}

func TestOrphansAreCountedAndEnded(t *testing.T) {
	r := start(t, `
script a '( (ulimit -t 2; trap "" XCPU; echo $BASHPID >busy; while :; do :; done) & )
  await busy; sleep 0.2; while [ -e /proc/$(cat busy) ]; do sleep 0.2; done
  setsid sleep 600 & echo $! >left'`)
	r.expect(0, "2 passed, 0 failed", `<== a: passed in \d+ s, with [2-9] s of CPU`)
	r.expectEnded("left")
}

func TestSignalStopsAllLanesAfterTheirCleanUp(t *testing.T) {
	for name, send := range map[string]func(pid int) error{
		"Ctrl-C":  func(pid int) error { return syscall.Kill(-pid, syscall.SIGINT) },
		"SIGTERM": func(pid int) error { return syscall.Kill(pid, syscall.SIGTERM) },
	} {
		t.Run(name, func(t *testing.T) {
			r := start(t, `
for name in a b; do
  script $name "trap 'sleep 1; echo $name >>cleaned' TERM; sleep 600 & echo \$! >$name; wait"
done
script c 'echo c >late'
script d 'echo d >late'
overlap a 'b c'`)
			testkit.Eventually(t, 2*time.Minute, "both steps run", func() bool {
				return r.read("a") != "" && r.read("b") != ""
			})
			if err := send(r.Process.Pid); err != nil {
				t.Fatal(err)
			}
			r.expect(130, "1 passed, 2 failed", "interrupted")
			r.expectEnded("a")
			r.expectEnded("b")
			if len(strings.Fields(r.read("cleaned"))) != 2 || r.read("late") != "" {
				t.Errorf("cleaned up: %q; started later: %q", r.read("cleaned"), r.read("late"))
			}
		})
	}
}

func TestWrongNamesAreRefused(t *testing.T) {
	const lane = "must be a default step, and in only one lane"
	start(t, "script a true; overlap a typo").expect(2, lane)
	start(t, "script a true; overlap a a").expect(2, lane)
	start(t, "group g; script a true; overlap a").expect(2, lane)
	start(t, "script a true; script a false").expect(2, "is used twice")
	start(t, "script a true; group a").expect(2, "is used twice")
	start(t, "group a; script a true").expect(2, "is used twice")
	start(t, "script a true; area typo fsm", "all").expect(2, "prints the steps")
	start(t, "script a true", "a", "").expect(2, "prints the steps")
	start(t, "", "changed", "no-such-commit").expect(2, `".ci/run changed HEAD"`)
}

func TestFormatChecksTheWorkingTree(t *testing.T) {
	const repository = `source .ci/checks.sh; cd "$DIR"; git init -q
for name in deleted.go 'with space.go'; do echo 'package a' >"$name"; done
git add .; rm deleted.go
echo ignored.go >.gitignore; echo 'package  a' >ignored.go
`
	start(t, repository+"check_format; echo fine; exit").expect(0, "fine")
	for _, name := range []string{"untracked.go", "with space.go"} {
		start(t, repository+"echo 'package  a' >'"+name+"'; check_format; exit").expect(1, name)
	}
}

func TestAreasFollowTheChangedPaths(t *testing.T) {
	start(t, `
area one a b/c d.md
area two d.md
area three b/cd b/c/x e
areas_for b/c/x.go d.md ee/e/f.go; echo; exit`).expect(0, " one two")
}
