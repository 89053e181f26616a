package overload

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/internal/testkit/testsize"
)

func TestOneLongSyncCausesNoSignal(t *testing.T) {
	testsize.Slow(t)
	for _, name := range []string{"slow syncs", "slow syncs and one client"} {
		for _, stall := range []time.Duration{500 * time.Millisecond, 1200 * time.Millisecond} {
			t.Run(fmt.Sprint(name, "/", stall), func(t *testing.T) {
				t.Parallel()
				synctest.Test(t, func(t *testing.T) {
					test := bottlenecks[name]
					test.deadline = 5 * time.Second
					c := startCluster(t, test.setup)
					c.raft.Disk(0).SetSyncDelay(stall)
					time.AfterFunc(stall, func() { c.raft.Disk(0).SetSyncDelay(test.sync) })
					c.wantNoOverload(t, c.offerJobs(0.7*test.capacity, 7*stall))
				})
			})
		}
	}
}
