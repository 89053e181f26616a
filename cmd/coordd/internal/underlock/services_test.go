//go:build integration && linux

package underlock

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

const serviceFile = "service" // made by the test: Job.IsService

// startService is startSteps for a leader.
func startService(t *testing.T, stopTimeout time.Duration, script string) *job {
	t.Helper()
	folder := t.TempDir()
	note(filepath.Join(folder, stopTimeoutFile), stopTimeout)
	note(filepath.Join(folder, serviceFile), 0)
	return startJobIn(t, folder, Term, deadlineTTL, "sh", "-c", script, os.Args[0], folder)
}

// idle ends a script that has started its daemons.
const idle = "; echo ready; while :; do sleep 0.02; done"

func TestS31_DaemonOfAServiceIsGoneBeforeTheRelease(t *testing.T) {
	t.Parallel()
	for _, signal := range []syscall.Signal{
		syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP, syscall.SIGQUIT, syscall.SIGKILL,
	} {
		for name, trap := range map[string]string{
			"dies": "", "exits": "trap 'exit 0' TERM INT HUP QUIT",
		} {
			t.Run(signal.String()+", and the command "+name, func(t *testing.T) {
				t.Parallel()
				j := startService(t, 0, trap+"\nulimit -c 0; setsid -f \"$0\" as beat deaf"+idle)
				j.awaitOutput("ready")
				j.awaitBeats(1)
				j.signalFront(signal)
				await(t, "the release", func() bool { return j.moment(releasedFile) != 0 })
				for pid := range j.beats() {
					if isRunning(pid) || j.stillness() > j.moment(releasedFile) {
						t.Errorf("the lock was released while the daemon ran:\n%s", j.output())
					}
				}
			})
		}
	}
}

// The signal must not wait for --stop-timeout.
func TestDaemonOfAServiceGetsOneSIGTERMAtOnce(t *testing.T) {
	t.Parallel()
	for name, script := range map[string]string{
		"the command dies":     `setsid -f "$0" as tool`,
		"the command exits":    `setsid -f "$0" as tool; trap 'exit 0' TERM`,
		"in a shell":           `setsid -f ` + inShell("tool"),
		"under a wrapper":      `setsid -f "$0" as wrapper group "$0" as tool`,
		"after a double fork":  `setsid -w sh -c '"$0" as tool &' "$0"`,
		"after a reload first": `setsid -f "$0" as tool; trap 'echo reloaded' HUP`,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			j := startService(t, time.Hour, script+
				`; echo ready; until [ -e "$1/finish" ]; do sleep 0.02; done`)
			j.awaitOutput("ready")
			j.awaitBeats(1)
			if strings.Contains(script, "HUP") {
				j.signalFront(syscall.SIGHUP)
				j.awaitOutput("reloaded")
				j.awaitBeatAfter(maxBlink)
			}
			j.signalFront(syscall.SIGTERM)
			j.awaitOutput("tool: signal")
			j.awaitBeatAfter(4 * maxBlink)
			j.do(finishFile)
			j.wait()
			if output := j.output(); strings.Count(output, "tool: signal") != 1 ||
				!strings.Contains(output, "tool: saved") || j.stillness() > j.moment(releasedFile) {
				t.Errorf("want one signal, and a clean stop before the release:\n%s", output)
			}
		})
	}
}

// A leader may write its last data to the database that it has started.
func TestServiceKeepsItsDaemonWhileItStops(t *testing.T) {
	t.Parallel()
	for name, next := range map[string]func(*job){
		"the command exits":   func(j *job) { j.do("go") },
		"the signal repeats":  func(j *job) { j.signalFront(syscall.SIGTERM) },
		"the front is killed": func(j *job) { j.signalFront(syscall.SIGKILL) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			j := startService(t, time.Hour, `setsid -f "$0" as tool; trap 'echo stopping' TERM
				echo ready; until [ -e "$1/go" ]; do sleep 0.02; done`)
			j.awaitOutput("ready")
			j.awaitBeats(1)
			j.signalFront(syscall.SIGTERM)
			j.awaitOutput("stopping")
			j.awaitBeatAfter(4 * maxBlink)
			if strings.Contains(j.output(), "tool: signal") {
				t.Errorf("the daemon was stopped before the command:\n%s", j.output())
			}
			next(j)
			j.awaitOutput("tool: signal")
			j.do("go")
			j.do(finishFile)
			await(t, "the release", func() bool { return j.moment(releasedFile) != 0 })
			if j.stillness() > j.moment(releasedFile) {
				t.Errorf("the lock was released while the daemon ran:\n%s", j.output())
			}
		})
	}
}

func TestServiceThatEndsByItselfMayLeaveADaemon(t *testing.T) {
	t.Parallel()
	j := startService(t, 0, `setsid -f "$0" as beat; until [ -s "$BEATS" ]; do sleep 0.02; done`)
	if code := j.wait(); code != 0 {
		t.Errorf("exit code %d: %s", code, j.output())
	}
	j.awaitBeatAfter(maxBlink)
}

// Such a process would never end, so no successor could lead.
func TestServiceDoesNotWaitForADaemonOfAnotherUser(t *testing.T) {
	t.Parallel()
	for name, daemon := range map[string]string{
		"the daemon":            asOtherUser,
		"a child of the daemon": `sh -c '"$@"; echo done' - ` + asOtherUser,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			forbidSignalsToOtherUsers(t)
			j := startService(t, time.Hour, "trap 'echo reloaded' HUP; setsid -f "+daemon+idle)
			other := j.awaitOtherUser()
			j.awaitOutput("ready")
			j.signalFront(syscall.SIGHUP) // the sessions are classified again at the next signal
			j.awaitOutput("reloaded")
			j.signalFront(syscall.SIGTERM)
			j.wait()
			if !isRunning(other) {
				t.Error("coordd could signal the daemon")
			}
		})
	}
}
