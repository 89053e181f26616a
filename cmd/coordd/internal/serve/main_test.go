package serve

import (
	"testing"

	"github.com/coordd/coordd/internal/testkit/testsize"
)

func TestMain(m *testing.M) {
	testsize.RaiseParallelism()
	m.Run()
}
