package testsize

import (
	"flag"
	"os"
	"runtime"
	"strconv"
	"testing"
)

// waitingTests is how many tests that mostly wait run at once.
const waitingTests = 16

// Slow skips a test unless [AllCases] is true. Call it first in a test that takes more than about
// a quarter of a second of CPU time, or that waits for seconds and cannot run in parallel.
func Slow(t *testing.T) {
	t.Helper()
	if !AllCases() {
		t.Skip("slow; select it with -run, or set COORDD_TEST_ALL_CASES=1")
	}
}

// AllCases reports whether slow tests and all cases of expensive tables run. They do if the flag
// -run selects tests, with the full counts, and with COORDD_TEST_ALL_CASES=1, which .ci/run sets.
// The flags must have been parsed.
func AllCases() bool {
	return Full() || os.Getenv("COORDD_TEST_ALL_CASES") == "1" ||
		flag.Lookup("test.run").Value.String() != ""
}

// RaiseParallelism lets more parallel tests run at once than there are CPUs. Call it in the
// TestMain of a package whose tests mostly wait. The flag -parallel overrides it. It does nothing
// with -short, which is used with the race detector, because that needs the CPU.
func RaiseParallelism() {
	flag.Parse()
	chosen := false
	flag.Visit(func(f *flag.Flag) { chosen = chosen || f.Name == "test.parallel" })
	if !chosen && !testing.Short() && runtime.GOMAXPROCS(0) < waitingTests {
		_ = flag.Set("test.parallel", strconv.Itoa(waitingTests)) // the flag exists
	}
}
