package raftnode_test

import (
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/internal/testkit/testsize"
	"github.com/coordd/coordd/raftnode"
	"github.com/coordd/coordd/raftnode/clustertest"
	"github.com/hashicorp/raft"
)

// withSlowFollower runs a test for each follower in turn. That follower has stored the log, but
// applies it 20 s late.
func withSlowFollower(t *testing.T, test func(t *testing.T, c *clustertest.Cluster, slow int)) {
	for offset := 1; offset <= 2; offset++ {
		t.Run(fmt.Sprint("follower ", offset), func(t *testing.T) {
			var lags [3]atomic.Int64
			options := clustertest.Options{Configure: func(i int, config *raftnode.Config) {
				config.AroundMachine = func(m raft.BatchingFSM) raft.BatchingFSM {
					return laggingMachine{m, &lags[i]}
				}
			}}
			inBubble(t, options, func(t *testing.T, c *clustertest.Cluster) {
				leader := c.Leader()
				slow := (leader + offset) % c.Size()
				lags[slow].Store(int64(20 * time.Second))
				c.Do(leader, set("k", "v"))
				time.Sleep(6 * time.Second)
				// A periodic entry is due at this instant. If it reached only the slow follower, no
				// other node could win the next election.
				synctest.Wait()
				test(t, c, slow)
				lags[slow].Store(0)
				time.Sleep(20 * time.Second)
			})
		})
	}
}

func TestSuccessorIsReadyVoter(t *testing.T) {
	t.Parallel()
	for name, fail := range map[string]func(c *clustertest.Cluster, leader int){
		"stop":  (*clustertest.Cluster).StopNode,
		"crash": (*clustertest.Cluster).Kill,
		"stall": func(c *clustertest.Cluster, leader int) {
			c.Disk(leader).SetSyncDelay(2 * time.Second)
		},
	} {
		testsize.Sample(t, name, func(t *testing.T) {
			withSlowFollower(t, func(t *testing.T, c *clustertest.Cluster, slow int) {
				old := c.Leader()
				ready, term := 3-old-slow, c.Node(old).Status().Term
				fail(c, old)
				c.Do(ready, set("k", "v"))
				c.Disk(old).SetSyncDelay(0)
				if s := c.Node(ready).Status(); s.LeaderID != s.NodeID || s.Term != term+1 {
					t.Errorf("%s leads term %d, want %s and %d", s.LeaderID, s.Term, s.NodeID, term+1)
				}
			})
		})
	}
}

func TestLeaderWithBacklogYields(t *testing.T) {
	t.Parallel()
	withSlowFollower(t, func(t *testing.T, c *clustertest.Cluster, slow int) {
		old := c.Leader()
		c.Node(old).HandOverNow(c.Node(slow).Status().NodeID)
		time.Sleep(1500 * time.Millisecond)
		c.Do(old, set("k", "v"))
		wantClientsKept(t, c, slow)
	})
}
