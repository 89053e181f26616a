package testsize

import (
	"flag"
	"os"
	"sync"
	"sync/atomic"
	"testing"
)

// sampleEvery is how many cases of an expensive table share one run.
const sampleEvery = 4

// offered counts the cases that each test has passed to Sample, by the test's name.
var offered sync.Map

// Sample is t.Run for a table whose cases are expensive, as when each simulates a cluster. A plain
// "go test" runs every fourth case, beginning with the first. All cases run if the flag -run
// selects tests, with the full counts, and with COORDD_TEST_ALL_CASES=1, which .ci/run sets.
func Sample(t *testing.T, name string, test func(*testing.T)) {
	t.Helper()
	count, _ := offered.LoadOrStore(t.Name(), new(atomic.Int64))
	if count.(*atomic.Int64).Add(1)%sampleEvery == 1 || allCases() {
		t.Run(name, test)
	}
}

func allCases() bool {
	return Full() || os.Getenv("COORDD_TEST_ALL_CASES") == "1" ||
		flag.Lookup("test.run").Value.String() != ""
}
