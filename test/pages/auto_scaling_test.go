//go:build unix

package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// userDataStandIns replace every program of the user data. The node is alive from the start, and
// ready after $WAITS pauses. The group ends the instance at the hundredth pause.
const userDataStandIns = `pauses=0
aws() { echo "after $pauses pauses: aws $*" >>calls; echo value; }
cloud-init() { echo i-new; }
coordd() { [[ " $* " != *" --ready "* ]] || ((pauses >= WAITS)); }
sleep() { ((++pauses < 100)) || exit 0; }
mkdir() { :; }
systemctl() { :; }
`

// runUserData runs the user data of an Auto Scaling group, and returns its calls of aws.
func runUserData(t *testing.T, waits int) (calls string) {
	t.Helper()
	bash, err := exec.LookPath("bash")
	if err != nil {
		t.Skip(err)
	}
	page, err := os.ReadFile(root + "/deploy/aws/README.md")
	if err != nil {
		t.Fatal(err)
	}
	_, script, _ := strings.Cut(string(page), "\n## Auto Scaling group")
	_, script, _ = strings.Cut(script, "```sh\n")
	script, _, _ = strings.Cut(script, "```")
	dir := t.TempDir()
	for _, name := range []string{"etc/coordd", "etc/systemd/system/coordd.service.d"} {
		if err := os.MkdirAll(filepath.Join(dir, name), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	shell := exec.CommandContext(t.Context(), bash, "--norc", "-ec",
		userDataStandIns+strings.ReplaceAll(script, "/etc/", "etc/"))
	shell.Dir, shell.Env = dir, []string{"PATH=" + dir, fmt.Sprint("WAITS=", waits)}
	if output, err := shell.CombinedOutput(); err != nil {
		t.Fatalf("%v:\n%s", err, output)
	}
	recorded, err := os.ReadFile(filepath.Join(dir, "calls"))
	if err != nil {
		t.Fatal(err)
	}
	return string(recorded)
}

func TestAutoScalingInstanceEntersServiceOnlyWhenReady(t *testing.T) {
	const complete = "aws autoscaling complete-lifecycle-action"
	for _, waits := range []int{0, 1, 99} {
		calls := runUserData(t, waits)
		if !strings.Contains(calls, fmt.Sprintf("after %d pauses: %s", waits, complete)) ||
			!strings.Contains(calls, "--instance-id i-new") {
			t.Errorf("a node that is ready after %d pauses made these calls:\n%s", waits, calls)
		}
	}
	if calls := runUserData(t, 100); strings.Contains(calls, complete) {
		t.Errorf("a node that cannot join made these calls:\n%s", calls)
	}
}
