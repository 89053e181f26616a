//go:build integration && linux

package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// sampleCall is one start of a scheduled job, with the clock of its machine.
type sampleCall struct {
	what, clock string
	runs        bool
}

// Each call is a new process, as after a restart of its machine.
func TestJobSamplesRunOnceForEachScheduledTime(t *testing.T) {
	t.Parallel()
	cron := sampleText(t, "docs/cli.md", `(?m)^5 \* \* \* \* (.*)$`)
	unit := sampleText(t, "deploy/linux/examples/coordd-job.service",
		`(?m)^ExecStart=((?:.*\\\n)*.*)$`)
	endpoints := documentedCluster(t)
	runSample(t, endpoints, strings.ReplaceAll(cron, `\%`, "%"), []sampleCall{
		{"slightly early", "2027-01-31 09:04:58", true},
		{"on time", "2027-01-31 09:05:00", false},
		{"late", "2027-01-31 09:25:00", false},
		{"by hand", "2027-01-31 09:59:00", false},
		{"the next hour", "2027-01-31 10:05:00", true},
		{"that hour of the next day", "2027-02-01 10:05:00", true},
	})
	runSample(t, endpoints, strings.NewReplacer("%%", "%", "$$", "$").Replace(unit), []sampleCall{
		{"slightly early", "2027-01-31 02:59:58", true},
		{"on time", "2027-01-31 03:00:00", false},
		{"late", "2027-01-31 04:00:00", false},
		{"by hand", "2027-01-31 17:00:00", false},
		{"the next night", "2027-02-01 03:00:00", true},
	})
}

// sampleText returns the first group of a pattern in a file of the repository.
func sampleText(t *testing.T, path, pattern string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("../..", path))
	match := regexp.MustCompile(pattern).FindSubmatch(text)
	if match == nil {
		t.Fatalf("%s has no %s: %v", path, pattern, err)
	}
	return string(match[1])
}

func runSample(t *testing.T, endpoints, line string, calls []sampleCall) {
	t.Helper()
	line = strings.NewReplacer(
		"/usr/local/bin/coordd", "coordd", "/usr/bin/coordd", "coordd", "/path/to/app.env", "/dev/null",
		"/path/to/report", "echo ran", "/usr/local/bin/job", "echo ran",
		"$(date ", `$(date -d "$CLOCK UTC" `).Replace(line)
	for _, call := range calls {
		command := exec.Command("sh", "-c", line)
		command.Env = append(os.Environ(), "COORDD_ENDPOINTS="+endpoints, "CLOCK="+call.clock)
		output, err := command.CombinedOutput()
		if want := map[bool]string{true: "ran\n"}[call.runs]; err != nil || string(output) != want {
			t.Errorf("%s: %s: got %q, %v; want %q", line, call.what, output, err, want)
		}
	}
}
