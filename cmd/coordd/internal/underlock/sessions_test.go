//go:build integration && linux

package underlock

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"
)

// startWithSession starts a script whose child runs in a session of its own, with the arguments of
// beatRole. The script runs first at its start, and last once the test has made finishFile.
func startWithSession(t *testing.T, first, arguments, last string) *job {
	t.Helper()
	folder := t.TempDir()
	script := first + `
		setsid "$0" as beat ` + arguments + ` &
		until [ -e "$1" ]; do sleep 0.05; done
		` + last
	j := startJobIn(t, folder, Term, deadlineTTL,
		"sh", "-c", script, os.Args[0], filepath.Join(folder, finishFile))
	j.awaitBeats(1)
	return j
}

func (j *job) signalKeeper(signal syscall.Signal) {
	j.t.Helper()
	if err := syscall.Kill(j.keeper(), signal); err != nil {
		j.t.Fatal(err)
	}
}

func TestS31_OtherSessionsAreGoneBeforeTheLockPassesOn(t *testing.T) {
	t.Parallel()
	finish := func(j *job) { j.do(finishFile) }
	front := func(signal syscall.Signal) func(*job) { return func(j *job) { j.signalFront(signal) } }
	keeper := func(signal syscall.Signal) func(*job) { return func(j *job) { j.signalKeeper(signal) } }
	for name, c := range map[string]struct {
		first, last string
		event       func(*job)
	}{
		"outage":            {event: func(j *job) { j.do(cutFile) }},
		"loss":              {first: "trap 'exit 0' TERM", event: func(j *job) { j.do(lostFile) }},
		"SIGTERM":           {first: "trap 'exit 0' TERM", event: front(syscall.SIGTERM)},
		"SIGINT":            {first: "trap 'exit 0' INT", event: front(syscall.SIGINT)},
		"SIGHUP":            {first: "trap 'exit 0' HUP", event: front(syscall.SIGHUP)},
		"front is killed":   {event: front(syscall.SIGKILL)},
		"keeper is killed":  {event: keeper(syscall.SIGKILL)},
		"keeper crashes":    {event: keeper(syscall.SIGABRT)},
		"keeper is stopped": {event: keeper(syscall.SIGSTOP)},
		"command is killed": {last: "kill -KILL $$", event: finish},
		"step times out":    {last: "timeout 0.01 sleep 600; exit $?", event: finish},
		"step is killed":    {last: "sh -c 'kill -KILL $$'; exit $?", event: finish},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			j := startWithSession(t, c.first, "deaf", c.last)
			c.event(j)
			j.wait()
			last := j.stillness()
			j.goneInTime(j.moment(renewedFile) + j.ttl)
			if released := j.moment(releasedFile); released != 0 && released < last {
				t.Errorf("the lock was released %v before the last process had gone", last-released)
			}
		})
	}
}

func TestCancellationReachesOtherSessionsOnce(t *testing.T) {
	t.Parallel()
	folder := t.TempDir()
	note(filepath.Join(folder, stopTimeoutFile), time.Minute)
	j := startJobIn(t, folder, Term, deadlineTTL, "sh", "-c", `setsid "$0" as tool & wait`, os.Args[0])
	j.awaitBeats(1)
	j.cancelScript()
	j.do(finishFile)
	j.checkEnd(cancelledCode, 1)
}

func TestCommandThatEndsByItselfMayLeaveADaemon(t *testing.T) {
	t.Parallel()
	for last, want := range map[string]int{
		"exit 0": 0, "exit 123": 123, "exit 125": 125, "exit 255": 255, "sleep 600 & exit 0": 0,
	} {
		j := startWithSession(t, "", "", last)
		j.do(finishFile)
		if code := j.wait(); code != want || j.moment(releasedFile) == 0 {
			t.Errorf("%s: exit code %d, or no release: %s", last, code, j.output())
		}
		ended := BootClock()
		await(t, "the daemon after "+last, func() bool { return j.lastBeat() > ended })
	}
}

func TestReloadSignalDoesNotReachOtherSessions(t *testing.T) {
	t.Parallel()
	j := startWithSession(t, "trap 'echo reloaded' HUP", "", "")
	j.signalFront(syscall.SIGHUP)
	await(t, "the trap", func() bool { return j.output() != "" })
	later := BootClock() + maxBlink
	await(t, "the other session to go on", func() bool { return j.lastBeat() > later })
	j.do(finishFile)
	j.wait()
}
