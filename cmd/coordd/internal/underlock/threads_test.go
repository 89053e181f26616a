//go:build integration && linux

package underlock

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
)

func init() {
	if len(os.Args) > 2 && os.Args[2] == "threads" {
		runtime.LockOSThread() // keeps the main goroutine on the main thread
	}
}

// threadsRole is beatRole in a process whose main thread has ended, as after pthread_exit.
func threadsRole(arguments []string) int {
	go func() { os.Exit(beatRole(arguments)) }()
	_, _, _ = syscall.Syscall(syscall.SYS_EXIT, 0, 0, 0) // it ends only this thread
	return 1
}

func awaitEndOfMainThread(t *testing.T, pid int) {
	t.Helper()
	await(t, "the end of the main thread", func() bool {
		stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
		return err == nil && strings.Contains(string(stat), ") Z ")
	})
}

func TestS31_ProcessWithoutItsMainThreadIsStopped(t *testing.T) {
	t.Parallel()
	for where, script := range map[string]string{
		"in the command's group": `"$0" as threads deaf; echo done`,
		"in another session":     `setsid -fw "$0" as threads deaf; echo done`,
	} {
		for when, event := range map[string]func(*job){
			"loss":    func(j *job) { j.do(lostFile) },
			"SIGTERM": func(j *job) { j.signalFront(syscall.SIGTERM) },
		} {
			t.Run(when+" "+where, func(t *testing.T) {
				t.Parallel()
				j := startSteps(t, 0, script)
				j.awaitBeats(1)
				for pid := range j.beats() {
					awaitEndOfMainThread(t, pid)
				}
				event(j)
				j.wait()
				if j.stillness() > j.moment(releasedFile) {
					t.Errorf("the lock was released while the process ran:\n%s", j.output())
				}
			})
		}
	}
}

func TestProcessEndsWithItsLastThread(t *testing.T) {
	t.Parallel()
	child := exec.Command(os.Args[0], "as", "threads")
	child.Env = append(os.Environ(), "BEATS="+filepath.Join(t.TempDir(), beatsFile))
	if err := child.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _, _ = child.Process.Kill(), child.Wait() })
	pid := child.Process.Pid
	awaitEndOfMainThread(t, pid)
	if !isRunning(pid) || isDying(pid) {
		t.Errorf("without its main thread: running %t, dying %t", isRunning(pid), isDying(pid))
	}
	if err := child.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	if !isDying(pid) {
		t.Error("the killed process is not dying")
	}
	await(t, "the end of a process that is not reaped yet", func() bool { return !isRunning(pid) })
}
