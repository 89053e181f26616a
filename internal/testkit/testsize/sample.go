package testsize

import (
	"sync"
	"sync/atomic"
	"testing"
)

// sampleEvery is how many cases of an expensive table share one run.
const sampleEvery = 4

// offered counts the cases that each test has passed to Sample, by the test's name.
var offered sync.Map

// Sample is t.Run for a table whose cases are expensive, as when each simulates a cluster. A plain
// "go test" runs every fourth case, beginning with the first; see [AllCases].
func Sample(t *testing.T, name string, test func(*testing.T)) {
	t.Helper()
	count, _ := offered.LoadOrStore(t.Name(), new(atomic.Int64))
	if count.(*atomic.Int64).Add(1)%sampleEvery == 1 || AllCases() {
		t.Run(name, test)
	}
}
