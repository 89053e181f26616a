package resp

import (
	"flag"
	"testing"

	"go.uber.org/goleak"
)

// No test may leave a goroutine behind: each would be a connection that is never given back.
func TestMain(m *testing.M) {
	// The parallel tests mostly wait, so more run at once than there are CPUs. CPU-bound tests are
	// serial, or they would starve the others. -parallel overrides this default.
	if err := flag.Set("test.parallel", "8"); err != nil {
		panic(err)
	}
	goleak.VerifyTestMain(m)
}
