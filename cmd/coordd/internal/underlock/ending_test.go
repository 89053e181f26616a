//go:build integration && linux

package underlock

import (
	"errors"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"
)

// A stopped command is resumed after SIGTERM, so that it can clean up.
func TestStoppedCommandCanCleanUp(t *testing.T) {
	t.Parallel()
	j := startJob(t, Term, 12*time.Second, "/bin/sh", "-c",
		`trap 'echo cleaned; exit 0' TERM; echo up $$; kill -STOP $$; while :; do sleep 0.05; done`)
	await(t, "the command to stop", func() bool {
		pid, _ := strings.CutPrefix(strings.TrimSpace(j.output()), "up ")
		stat, err := os.ReadFile("/proc/" + pid + "/stat")
		return err == nil && strings.Contains(string(stat), ") T ")
	})
	j.do(lostFile)
	j.wait()
	if !strings.Contains(j.output(), "cleaned") {
		t.Errorf("it was killed without a chance to clean up: %s", j.output())
	}
}

// A failure to signal the command's processes is reported once, with advice.
func TestSignalFailureIsReportedOnce(t *testing.T) {
	t.Parallel()
	var stderr strings.Builder
	w := &watch{Keeper: &Keeper{stderr: &stderr}}
	for range 100 {
		w.complain(syscall.SIGKILL, errors.Join(nil, syscall.EPERM))
	}
	if lines := strings.Count(stderr.String(), "\n"); lines != 1 ||
		!strings.Contains(stderr.String(), "sudo coordd lock") {
		t.Errorf("%d lines: %s", lines, stderr.String())
	}
}
