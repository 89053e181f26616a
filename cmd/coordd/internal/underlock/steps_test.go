//go:build integration && linux

package underlock

import (
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// wrapperRole is `wrapper MODE COMMAND…`. It runs a command in a new session, and handles SIGTERM:
// "child" passes it on as su does, "group" as dumb-init does, and "none" lets the command finish.
func wrapperRole(arguments []string) int {
	signals := make(chan os.Signal, 8)
	signal.Notify(signals, syscall.SIGTERM)
	child := exec.Command(arguments[1], arguments[2:]...)
	child.Stdout, child.Stderr = os.Stdout, os.Stderr
	child.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if err := child.Start(); err != nil {
		panic(err)
	}
	go func() {
		for range signals {
			time.Sleep(50 * time.Millisecond) // two signals in quick succession can count as one
			switch arguments[0] {
			case "child":
				_ = child.Process.Signal(syscall.SIGTERM)
			case "group":
				_ = syscall.Kill(-child.Process.Pid, syscall.SIGTERM)
			}
		}
	}()
	_ = child.Wait() // its status follows
	return exitStatus(child.ProcessState.Sys().(syscall.WaitStatus))
}

// startSteps runs a script in which $0 is this program, and $1 the job's folder.
func startSteps(t *testing.T, stopTimeout time.Duration, script string) *job {
	t.Helper()
	folder := t.TempDir()
	note(filepath.Join(folder, stopTimeoutFile), stopTimeout)
	return startJobIn(t, folder, Term, deadlineTTL, "sh", "-c", script, os.Args[0], folder)
}

// inShell is a command for a wrapper: a shell that dies of SIGTERM, and runs a role as its child.
func inShell(role string) string { return `sh -c '"$0" as ` + role + `; echo done' "$0"` }

func TestCancelledStepGetsOneSIGTERM(t *testing.T) {
	t.Parallel()
	for name, script := range map[string]string{
		"to the child":     `exec "$0" as wrapper child "$0" as tool`,
		"to the group":     `exec "$0" as wrapper group ` + inShell("tool"),
		"inside a script":  `"$0" as wrapper child "$0" as tool; echo done`,
		"two wrappers":     `exec "$0" as wrapper child "$0" as wrapper group ` + inShell("tool"),
		"the wrapper dies": `setsid -fw ` + inShell("tool") + `; echo done`,
		"the outer dies":   `setsid -fw "$0" as wrapper child "$0" as tool; echo done`,
		"the inner dies":   `exec "$0" as wrapper child setsid -fw "$0" as tool`,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			j := startSteps(t, time.Hour, script)
			j.awaitBeats(1)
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

func (j *job) awaitBeatAfter(delay time.Duration) {
	j.t.Helper()
	late := BootClock() + delay
	await(j.t, "a later sign of life", func() bool { return j.lastBeat() > late })
}

func TestWrapperMayLetACancelledStepFinish(t *testing.T) {
	t.Parallel()
	j := startSteps(t, 0, `exec "$0" as wrapper none `+inShell("tool"))
	j.awaitBeats(1)
	j.signalFront(syscall.SIGTERM)
	j.awaitBeatAfter(scriptGrace + time.Second)
	j.do(finishFile)
	j.checkEnd(0, 0)
}

// A shell runs its trap only after the step has exited, so it passes no signal on.
func TestSecondSIGTERMReachesStepsButNoDaemon(t *testing.T) {
	t.Parallel()
	j := startSteps(t, time.Hour, `setsid -f sh -c 'echo $$ >"$0/pid"; exec sleep 600' "$1"
		trap 'exit 3' TERM; setsid "$0" as tool; echo done`)
	daemon := j.awaitPID()
	j.awaitBeats(1)
	j.signalFront(syscall.SIGTERM)
	j.awaitBeatAfter(4 * maxBlink)
	j.signalFront(syscall.SIGTERM)
	j.awaitOutput("tool: signal")
	j.do(finishFile)
	j.checkEnd(3, 1)
	if !isRunning(daemon) {
		t.Error("the daemon was stopped")
	}
}

// Like su, the wrapper signals only the shell, and exits.
func TestS31_StepThatItsWrapperMisses(t *testing.T) {
	t.Parallel()
	t.Run("without a handler, it is stopped at once", func(t *testing.T) {
		t.Parallel()
		j := startSteps(t, time.Hour, `exec "$0" as wrapper child sh -c `+
			`'sh -c "echo \$\$ >$0/pid; exec sleep 600"; echo done' "$1"`)
		step := j.awaitPID()
		j.signalFront(syscall.SIGTERM)
		j.wait()
		if isRunning(step) {
			t.Error("the step still runs")
		}
	})
	t.Run("with a handler, it gets SIGTERM and a wait of its own", func(t *testing.T) {
		t.Parallel()
		const stopTimeout = 2 * scriptGrace
		j := startSteps(t, stopTimeout, `exec "$0" as wrapper child `+inShell("tool"))
		j.awaitBeats(1)
		began := BootClock()
		j.signalFront(syscall.SIGTERM)
		j.checkEnd(cancelledCode, 1)
		if waited := j.moment(releasedFile) - began; waited < 2*stopTimeout {
			t.Errorf("the tool was killed after %v", waited)
		}
	})
	for again, code := range map[syscall.Signal]int{
		syscall.SIGTERM: cancelledCode, syscall.SIGKILL: -1,
	} {
		t.Run("the wait ends with "+again.String(), func(t *testing.T) {
			t.Parallel()
			j := startSteps(t, time.Hour, `exec "$0" as wrapper child `+inShell("tool"))
			j.awaitBeats(1)
			j.cancelScript()
			j.signalFront(again)
			j.checkEnd(code, 1)
		})
	}
}

// The wrapper signals only the shell, or nothing, and the job has only its grace period.
func TestStepGetsSIGTERMAfterTheFrontIsKilled(t *testing.T) {
	t.Parallel()
	for _, mode := range []string{"child", "none"} {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()
			j := startSteps(t, time.Hour, `exec "$0" as wrapper `+mode+` `+inShell("tool"))
			j.awaitBeats(1)
			j.signalFront(syscall.SIGKILL)
			j.checkEnd(-1, 1)
		})
	}
}

// The first signal makes the step an orphan, while the command survives it.
func TestS31_OrphanedStepIsNoDaemonAtTheNextSignal(t *testing.T) {
	t.Parallel()
	j := startSteps(t, 0, `trap : HUP; setsid -fw "$0" as beat; echo orphan; sleep 600`)
	j.awaitBeats(1)
	j.signalFront(syscall.SIGHUP)
	j.awaitOutput("orphan")
	j.signalFront(syscall.SIGTERM)
	j.wait()
	if j.stillness() > j.moment(releasedFile) {
		t.Error("the lock was released while the step ran")
	}
}

// A runner has ended the wrapper of a step before it signals coordd.
func TestS31_StepOrphanedByARunnerIsNoDaemon(t *testing.T) {
	t.Parallel()
	j := startSteps(t, 0, `setsid -fw "$0" as beat deaf; echo orphan; sleep 600`)
	j.awaitBeats(1)
	j.terminate(j.childrenFirst()[1])
	j.awaitOutput("orphan")
	j.terminate(j.keeper(), j.front.Process.Pid)
	j.wait()
	if j.stillness() > j.moment(releasedFile) {
		t.Error("the lock was released while the step ran")
	}
}

// The daemon starts another session after the signal, as tmux does for its other users.
func TestDaemonSurvivesACancellationButNoLoss(t *testing.T) {
	t.Parallel()
	const script = `setsid -f sh -c 'echo $$ >"$1/pid"; until [ -e "$1/go" ]; do sleep 0.02; done
		setsid "$0" as beat & wait' "$0" "$1"
		trap 'touch "$1/go"; until [ -s "$BEATS" ]; do sleep 0.02; done; exit 1' TERM INT HUP
		echo ready; while :; do sleep 0.02; done`
	for name, c := range map[string]struct {
		signal syscall.Signal
		lose   bool
	}{
		"SIGTERM": {signal: syscall.SIGTERM}, "SIGINT": {signal: syscall.SIGINT},
		"SIGHUP": {signal: syscall.SIGHUP}, "front is killed": {signal: syscall.SIGKILL},
		"loss": {lose: true}, "loss after SIGTERM": {syscall.SIGTERM, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			leftover := ""
			if c.lose { // it prolongs the cancellation until the loss
				leftover = "(trap '' TERM; exec sleep 600) & "
			}
			j := startSteps(t, time.Hour, leftover+script)
			daemon := j.awaitPID()
			j.awaitOutput("ready")
			if c.signal != 0 {
				j.signalFront(c.signal)
				j.awaitBeats(1)
			}
			if c.lose {
				j.do(lostFile)
			}
			j.wait()
			await(t, "the release", func() bool { return j.moment(releasedFile) != 0 })
			if isRunning(daemon) == c.lose {
				t.Fatalf("the daemon runs: %t\n%s", c.lose, j.output())
			}
			if !c.lose {
				j.awaitBeatAfter(maxBlink)
			}
		})
	}
}

// asOtherUser writes the PID file, and becomes a process that startUnprivileged cannot signal.
const asOtherUser = `sh -c 'echo $$ >"$0/pid"; exec setpriv --reuid=65534 sleep 600' "$1"`

// startUnprivileged is startSteps for a coordd that may not signal other users. It also returns the
// process of asOtherUser.
func startUnprivileged(t *testing.T, script string) (*job, int) {
	t.Helper()
	forbidSignalsToOtherUsers(t)
	j := startSteps(t, 0, script)
	return j, j.awaitOtherUser()
}

// forbidSignalsToOtherUsers applies to the processes that the test starts afterwards.
func forbidSignalsToOtherUsers(t *testing.T) {
	t.Helper()
	runtime.LockOSThread() // the changed thread ends with the test
	if unix.Prctl(unix.PR_CAPBSET_DROP, unix.CAP_KILL, 0, 0, 0) != nil {
		t.Skip("only root can start a process of another user")
	}
}

// awaitOtherUser returns the process of asOtherUser, once it has changed its user.
func (j *job) awaitOtherUser() int {
	j.t.Helper()
	pid := j.awaitPID()
	await(j.t, "the change of user", func() bool {
		name, _ := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/comm")
		return string(name) == "sleep\n"
	})
	return pid
}

func TestDaemonOfAnotherUserNeverKeepsTheLock(t *testing.T) {
	t.Parallel()
	for name, event := range map[string]func(*job){
		"SIGTERM":          func(j *job) { j.signalFront(syscall.SIGTERM) },
		"exit code 143":    func(j *job) { j.do(finishFile) },
		"loss":             func(j *job) { j.do(lostFile) },
		"keeper is killed": func(j *job) { j.signalKeeper(syscall.SIGKILL) },
	} {
		for _, start := range []string{"setsid -f " + asOtherUser, "setsid " + asOtherUser + " &"} {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				j, daemon := startUnprivileged(t, start+`
					until [ -e "$1/finish" ]; do sleep 0.02; done; exit 143`)
				event(j)
				j.wait()
				if !isRunning(daemon) {
					t.Error("coordd could signal the daemon")
				}
			})
		}
	}
}

func TestS31_StepOfAnotherUserKeepsTheLock(t *testing.T) {
	t.Parallel()
	for name, script := range map[string]string{
		"in the command's session": asOtherUser + "; echo done",
		"in a wrapper's session": `exec "$0" as wrapper group sh -c '"$@"; echo done' - ` +
			asOtherUser,
		// With a terminal, sudo stays in the command's session and starts another.
		"in a session of its own": `setpriv --reuid=65534 setsid -fw sleep 600 &
			until pgrep -P $! >"$1/pid"; do sleep 0.02; done; wait`,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			j, step := startUnprivileged(t, script)
			j.signalFront(syscall.SIGTERM)
			j.awaitOutput("--stop-timeout")
			late := BootClock() + scriptGrace + time.Second
			await(t, "renewals or the release", func() bool {
				return j.moment(renewedFile) > late || j.moment(releasedFile) != 0
			})
			if j.moment(releasedFile) != 0 {
				t.Errorf("the lock was released while the step ran:\n%s", j.output())
			}
			j.terminate(step)
			j.wait()
		})
	}
}

// awaitPID returns the process that the script has named in the file "pid", and kills it after the
// test.
func (j *job) awaitPID() (pid int) {
	j.t.Helper()
	await(j.t, "the PID file", func() bool {
		text, _ := os.ReadFile(filepath.Join(j.folder, "pid"))
		pid, _ = strconv.Atoi(strings.TrimSpace(string(text)))
		return pid != 0
	})
	one, err := readProcess(pid)
	if err != nil {
		j.t.Fatal(err)
	}
	j.t.Cleanup(func() { _ = one.signal(syscall.SIGKILL) })
	return pid
}

func isRunning(pid int) bool {
	one, err := readProcess(pid)
	return err == nil && !one.ended
}
