package raftnode

import (
	"testing"
	"time"

	"github.com/coordd/coordd/transport/peer"
)

func TestTimeoutsAreConsistent(t *testing.T) {
	for _, election := range []time.Duration{
		minRaftTimeout, DefaultRaftTimeout, time.Second, 10 * time.Second, time.Minute,
	} {
		own, port := Config{RaftTimeout: election}.timeouts(), peer.TimeoutsFor(election)
		for _, pair := range []struct {
			longer  string
			a, b    time.Duration
			shorter string
		}{
			{"a Raft request", port.Request, port.Dial, "the dial that it may begin with"},
			{"a transfer", own.transfer, port.TakeOver + election, "asking, and an election"},
			{"Raft's refusals", own.refusal, own.transfer + port.TakeOver, "a transfer that fails"},
			{"the look at the clocks", own.clocks, port.Dial + 2*election, "a dial and two questions"},
			{"a hanging disk", own.disk, own.stall + 4*election, "another node's election"},
			{"the early election", own.early, own.dialCheck + election/2, "the check of the dial"},
		} {
			if pair.a <= pair.b {
				t.Errorf("with elections after %s, %s may take %s, but %s takes up to %s",
					election, pair.longer, pair.a, pair.shorter, pair.b)
			}
		}
	}
}
