//go:build integration

package tidy

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func TestRunnerStopsWithoutPrerequisites(t *testing.T) {
	for _, c := range []struct{ name, git, id, possible string }{
		{"shallow clone", "exit 1", "echo 0", "format faults-safety"},
		{"no root", "exit 0", "echo 1000", "format api"},
		{"neither", "exit 1", "echo 1000", "format"},
	} {
		bin := t.TempDir()
		for name, body := range map[string]string{"git": c.git, "id": c.id, "go": "exit 9"} {
			err := os.WriteFile(filepath.Join(bin, name), []byte("#!/bin/sh\n"+body+"\n"), 0o755)
			if err != nil {
				t.Fatal(err)
			}
		}
		run := exec.Command("bash", "../../.ci/run", "format", "api", "faults-safety")
		run.Env = append(os.Environ(), "PATH="+bin+":"+os.Getenv("PATH"))
		output, err := run.CombinedOutput()
		if run.ProcessState.ExitCode() != 2 ||
			!strings.HasSuffix(string(output), ".ci/run "+c.possible+"\n") {
			t.Errorf("%s: %v; want exit status 2 and the steps %s:\n%s",
				c.name, err, c.possible, output)
		}
	}
}
