package testversion

import (
	"bytes"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"testing"

	"github.com/coordd/coordd/internal/testkit/releases"
	"github.com/coordd/coordd/internal/testkit/testsize"
)

var chosen = flag.Uint("machine-version", 0, "the machine version of tests; 0 is the newest")

// Or returns the version of the flag, or newest without the flag.
func Or(newest uint32) uint32 {
	if *chosen == 0 {
		return newest
	}
	return uint32(*chosen)
}

// Require skips a test of a rule that was introduced after the version of the flag.
func Require(t testing.TB, version uint32) {
	t.Helper()
	if Or(version) < version {
		t.Skipf("the rule exists from machine version %d on", version)
	}
}

// RunSafetyTests runs the safety tests of the calling package, such as TestS07_…, at each released
// version below newest. It starts the test binary again, so that a new safety test needs no entry
// in a list.
func RunSafetyTests(t *testing.T, newest uint32) {
	binary, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	for _, version := range releases.MachineVersions() {
		if version >= newest {
			continue
		}
		testsize.Sample(t, fmt.Sprint(version), func(t *testing.T) {
			t.Parallel()
			command := exec.CommandContext(t.Context(), binary, `-test.run=^TestS\d+_`,
				"-test.timeout=5m", fmt.Sprint("-test.short=", testing.Short()),
				fmt.Sprint("-machine-version=", version))
			output, err := command.CombinedOutput()
			if err != nil || bytes.Contains(output, []byte("no tests to run")) {
				t.Errorf("with -machine-version %d: %v\n%s", version, err, output)
			}
		})
	}
}
