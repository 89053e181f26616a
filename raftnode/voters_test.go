package raftnode_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/testkit/testsize"
	"github.com/coordd/coordd/raftnode"
	"github.com/coordd/coordd/raftnode/clustertest"
	"github.com/coordd/coordd/transport"
	"github.com/hashicorp/raft"
)

func TestVotersReplaceEachDeadLeader(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	withVoters(t, nil, func(t *testing.T, c *clustertest.Cluster) {
		for range 4 { // the next one dies as soon as the replacement is ready
			c.Kill(c.AwaitLeader(-1))
			if spare := addReady(c, 1)[0]; !hasVote(c, nodeID(c, spare)) {
				t.Fatal("a new node is ready while a vote is vacant")
			}
		}
		awaitSettled(t, c, 3)
	})
}

func TestVotersSurviveDeployThatStopsAllAtOnce(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	withVoters(t, nil, func(t *testing.T, c *clustertest.Cluster) {
		for range 2 {
			old := runningPlaces(c)
			spares := addReady(c, 3)
			if hasVote(c, nodeID(c, spares[0])) {
				t.Fatal("a spare has displaced a working voter")
			}
			if _, most := beginStop(c, old...)(); most > 3*time.Second {
				t.Errorf("the hand-over took %s", most)
			}
			awaitSettled(t, c, 3)
		}
	})
}

func TestVotersWaitForSparesThatStartAfterTheSignal(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	withVoters(t, handoverTimeout(110*time.Second), func(t *testing.T, c *clustertest.Cluster) {
		wait := beginStop(c, 0, 1, 2)
		time.Sleep(20 * time.Second)
		c.Do(1, set("served", "meanwhile"))
		for range 3 {
			c.Add()
			time.Sleep(10 * time.Second)
		}
		if least, most := wait(); least < 20*time.Second || most > 45*time.Second {
			t.Errorf("the hand-overs took %s to %s", least, most)
		}
		awaitSettled(t, c, 3)
	})
}

// slowStart applies nothing before a given time.
type slowStart struct {
	raft.BatchingFSM
	until time.Time
}

func (s slowStart) ApplyBatch(logs []*raft.Log) []any {
	time.Sleep(time.Until(s.until))
	return s.BatchingFSM.ApplyBatch(logs)
}

func TestVoterWaitsForSlowSpareUpToItsLimit(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	const catchUp = 40 * time.Second
	for _, test := range []struct{ limit, took time.Duration }{
		{0, raftnode.DefaultHandoverTimeout}, {30 * time.Second, 30 * time.Second},
		{110 * time.Second, catchUp},
	} {
		testsize.Sample(t, test.limit.String(), func(t *testing.T) {
			t.Parallel()
			configure := func(i int, config *raftnode.Config) {
				config.HandoverTimeout = test.limit
				if i == 3 {
					config.AroundMachine = func(machine raft.BatchingFSM) raft.BatchingFSM {
						return slowStart{machine, time.Now().Add(catchUp)}
					}
				}
			}
			withVoters(t, configure, func(t *testing.T, c *clustertest.Cluster) {
				voter := c.AwaitLeader(-1)
				id := nodeID(c, voter)
				c.Add()
				awaitSettled(t, c, 3)
				if _, took := beginStop(c, voter)(); (took - test.took).Abs() > 3*time.Second {
					t.Errorf("the hand-over took %s, want about %s", took, test.took)
				}
				if kept, want := hasVote(c, id), test.limit < catchUp; kept != want {
					t.Errorf("the stopped node has a vote: %t, want %t", kept, want)
				}
				awaitSettled(t, c, 3)
			})
		})
	}
}

func TestHandOverLeavesTimeBeforeTheDeadline(t *testing.T) {
	t.Parallel()
	withVoters(t, handoverTimeout(time.Minute), func(t *testing.T, c *clustertest.Cluster) {
		leader := c.AwaitLeader(-1)
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
		defer cancel()
		started := time.Now()
		if err := c.Node(leader).Stop(ctx); err != nil || ctx.Err() != nil {
			t.Fatalf("Stop returned %v after %s", err, time.Since(started))
		}
		if took := time.Since(started); took < 15*time.Second {
			t.Errorf("the voter waited only %s for a spare", took)
		}
		c.StopNode(leader)
	})
}

func TestVoterWithoutSpareStopsAtOnceAndKeepsItsVote(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	withVoters(t, nil, func(t *testing.T, c *clustertest.Cluster) {
		leader := c.AwaitLeader(-1)
		id := nodeID(c, leader)
		if _, took := beginStop(c, leader)(); took > 0 {
			t.Errorf("the hand-over took %s", took)
		}
		time.Sleep(time.Minute)
		if !hasVote(c, id) {
			t.Fatal("a voter lost its vote during a reboot")
		}
		c.Restart(leader)
		c.AwaitReady(leader)

		c.Isolate(leader)
		time.Sleep(time.Minute)
		if _, err := c.Try(leader, set("minority", "1")); err == nil {
			t.Error("the minority has granted a lock")
		}
		if !hasVote(c, id) {
			t.Fatal("a voter lost its vote during a partition")
		}
		c.Rejoin(leader)
		awaitSettled(t, c, 3)
	})
}

func TestStoppingVoterOutlastsShortOutage(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for name, promoted := range map[string]bool{"silent spare": false, "promoted spare": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withVoters(t, nil, func(t *testing.T, c *clustertest.Cluster) {
				spare, leader := addReady(c, 1)[0], c.AwaitLeader(-1)
				stopping, other := (leader+1)%3, (leader+2)%3
				id, cutOff := nodeID(c, stopping), []int{spare, leader}
				for i := range c.Size() {
					c.Network.SetDelay(fmt.Sprint("n", leader), fmt.Sprint("n", i), 10*time.Millisecond)
				}
				wait := beginStop(c, stopping)
				for promoted && c.Node(stopping).Status().Voters() < 4 {
					cutOff = []int{other, leader}
					time.Sleep(time.Millisecond)
				}
				for _, i := range cutOff {
					c.Isolate(i)
				}
				time.Sleep(4 * time.Second)
				for _, i := range cutOff {
					c.Rejoin(i)
				}
				if _, took := wait(); took < 4*time.Second || hasVote(c, id) {
					t.Errorf("the voter stopped after %s, with its vote: %t", took, hasVote(c, id))
				}
				awaitSettled(t, c, 3)
			})
		})
	}
}

func TestWholeClusterWithSparesRestartsFromItsDisks(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	withVoters(t, nil, func(t *testing.T, c *clustertest.Cluster) {
		addReady(c, 2)
		all := runningPlaces(c)
		if _, most := beginStop(c, all...)(); most > 3*time.Second {
			t.Errorf("the stop took %s", most)
		}
		for _, i := range all {
			c.Restart(i)
		}
		for _, i := range all {
			c.AwaitReady(i)
		}
		awaitSettled(t, c, 3)
	})
}

func TestVotersChangeNothingWithoutQuorum(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	withVoters(t, nil, func(t *testing.T, c *clustertest.Cluster) {
		addReady(c, 2)
		survivor := c.AwaitLeader(-1)
		dead := slices.DeleteFunc([]int{0, 1, 2}, func(i int) bool { return i == survivor })
		for _, i := range dead {
			c.Kill(i)
		}
		time.Sleep(time.Minute)
		if status := c.Node(survivor).Status(); c.Leader() >= 0 || len(status.Members) != 5 {
			t.Fatalf("leader %d, members %+v", c.Leader(), status.Members)
		}
		c.Restart(dead[0])
		awaitSettled(t, c, 3)
	})
}

func TestFormerMemberReturnsWithItsDisk(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for _, restart := range []bool{false, true} {
		t.Run(fmt.Sprint("restart=", restart), func(t *testing.T) {
			t.Parallel()
			withVoters(t, nil, func(t *testing.T, c *clustertest.Cluster) {
				addReady(c, 1)
				gone := c.AwaitLeader(-1)
				if restart {
					c.Kill(gone)
				} else {
					c.Isolate(gone)
				}
				awaitMembers(t, c, func(members []transport.Member) bool { return len(members) == 3 })
				if restart {
					c.Restart(gone)
				} else {
					c.Rejoin(gone)
				}
				awaitSettled(t, c, 3)
				c.AwaitReady(gone)
				c.Do(gone, set("back", "1"))
			})
		})
	}
}

func TestNewNodeTakesTheAddressOfDeadVoter(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	skipAddressChangeUnderRace(t)
	withVoters(t, nil, func(t *testing.T, c *clustertest.Cluster) {
		for i := range 3 {
			c.Config(i).NodeID = ""
			loseDisk(t, c, i)
			awaitSettled(t, c, 3)
			c.AwaitReady(i)
		}
	})
}

// crashAtConfiguration calls crash for each configuration that its node applies.
type crashAtConfiguration struct {
	raft.BatchingFSM
	crash func()
}

func (c crashAtConfiguration) ApplyBatch(logs []*raft.Log) []any {
	for _, entry := range logs {
		if entry.Type == raft.LogConfiguration {
			c.crash()
		}
	}
	return c.BatchingFSM.ApplyBatch(logs)
}

// The leader crashes when it has committed the first, second, ... change of a deploy.
func TestNewLeaderFinishesHalfDoneChanges(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for changes := int32(1); changes <= 5; changes++ {
		testsize.Sample(t, fmt.Sprint("after ", changes), func(t *testing.T) {
			t.Parallel()
			var victim, left atomic.Int32
			var cutOff atomic.Pointer[func()]
			victim.Store(-1)
			configure := func(i int, config *raftnode.Config) {
				config.HandoverTimeout = time.Minute
				config.AroundMachine = func(machine raft.BatchingFSM) raft.BatchingFSM {
					return crashAtConfiguration{machine, func() {
						if int(victim.Load()) == i && left.Add(-1) == 0 {
							(*cutOff.Load())()
						}
					}}
				}
			}
			withVoters(t, configure, func(t *testing.T, c *clustertest.Cluster) {
				addReady(c, 3)
				leader, crashed := c.AwaitLeader(-1), make(chan struct{})
				cutOff.Store(new(func() {
					c.Isolate(leader)
					close(crashed)
				}))
				left.Store(changes)
				victim.Store(int32(leader))
				wait := beginStop(c, 0, 1, 2)
				<-crashed
				c.Kill(leader)
				if _, most := wait(); most > raftnode.DefaultHandoverTimeout {
					t.Errorf("the hand-over took %s", most)
				}
				awaitSettled(t, c, 3)
			})
		})
	}
}

func TestMixedVotersSettle(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	settings := []int{3, 5, 0, 3, 0, 3}
	configure := func(i int, config *raftnode.Config) { config.Voters = settings[i] }
	withVoters(t, configure, func(t *testing.T, c *clustertest.Cluster) {
		lead := func(i int) {
			if err := c.Node(i).TransferLeadership(t.Context(), nodeID(c, i)); err != nil {
				t.Fatal(err)
			}
		}
		lead(0)
		addReady(c, 3)
		awaitSettled(t, c, 5)
		voters := func() (ids []string) {
			for _, member := range c.Node(0).Status().Members {
				if member.Voter {
					ids = append(ids, member.NodeID)
				}
			}
			return ids
		}
		time.Sleep(time.Second)
		before := voters()
		for _, i := range []int{1, 2, 0} {
			lead(i)
			for range 100 {
				time.Sleep(100 * time.Millisecond)
				if now := voters(); !slices.Equal(now, before) {
					t.Fatalf("under leader %d, the voters %v became %v", i, before, now)
				}
			}
		}
		for _, health := range c.Node(0).Survey(t.Context()) {
			i := slices.IndexFunc(runningPlaces(c), func(i int) bool {
				return nodeID(c, i) == health.NodeID
			})
			if got := health.Status.WantedVoters; got != settings[i] {
				t.Errorf("node %d reports voters %d, want %d", i, got, settings[i])
			}
		}
	})
}

func TestRemoveRefusesRunningNodeWithVoters(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	withVoters(t, nil, func(t *testing.T, c *clustertest.Cluster) {
		leader, follower := c.AwaitLeader(-1), c.Follower()
		id := nodeID(c, follower)
		for _, running := range []string{id, nodeID(c, leader)} {
			err := c.Node(follower).RemoveMember(t.Context(), running)
			if err == nil || !strings.Contains(err.Error(), "would return") {
				t.Fatalf("the removal of a running node returned %v", err)
			}
		}
		c.Kill(follower)
		if err := c.Node(leader).RemoveMember(t.Context(), id); err != nil {
			t.Fatal(err)
		}
		awaitSettled(t, c, 2)
	})
}

func TestCrashingSpareDisplacesNoVoterAndBlocksNoJoin(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	skipAddressChangeUnderRace(t)
	withVoters(t, nil, func(t *testing.T, c *clustertest.Cluster) {
		crashing, healthy := c.Add(), -1
		for round := range 20 {
			time.Sleep(500 * time.Millisecond)
			loseDisk(t, c, crashing)
			if round == 10 {
				healthy = c.Add()
			}
		}
		if status := c.Node(healthy).Status(); !status.Ready {
			t.Errorf("the healthy node is not ready: %s", status.ReadyReason)
		}
		c.Kill(crashing)
		awaitSettled(t, c, 3)
		for i := range 3 {
			if !hasVote(c, nodeID(c, i)) {
				t.Errorf("node %d has lost its vote", i)
			}
		}
	})
}

// The leader crashes as soon as a member has heard of the change of its own vote, which is sooner
// than the other voters would if all were told at once.
func TestCrashDuringChangeOfVoteLeavesAQuorum(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for _, change := range []string{"promotion", "demotion"} {
		t.Run(change, func(t *testing.T) {
			t.Parallel()
			withVoters(t, nil, func(t *testing.T, c *clustertest.Cluster) {
				spare := addReady(c, 1)[0]
				addReady(c, 1)
				leader := c.AwaitLeader(-1)
				stopping, other := (leader+1)%3, (leader+2)%3
				// One voter has the promotion at the crash, so the old majority cannot undo it.
				subject, delays := spare, map[int]time.Duration{stopping: 10, other: 40}
				if change == "demotion" {
					subject, delays = stopping, map[int]time.Duration{spare: 40, other: 40}
				}
				for i, ms := range delays {
					c.Network.SetDelay(fmt.Sprint("n", leader), fmt.Sprint("n", i), ms*time.Millisecond)
				}
				knows := func(i int) bool {
					return slices.ContainsFunc(c.Node(i).Status().Members, func(m transport.Member) bool {
						return m.NodeID == nodeID(c, subject) && m.Voter == (change == "promotion")
					})
				}
				wait, node := beginStop(c, stopping), c.Node(leader)
				for !knows(subject) || !knows(stopping) {
					go func() { // the member with the fastest link gets the longest log
						_, _ = node.Execute(t.Context(), node.OpenLane(), []command.Op{set("k", "v")})
					}()
					time.Sleep(5 * time.Millisecond)
				}
				c.Isolate(leader)
				c.Kill(leader)
				if _, took := wait(); took >= raftnode.DefaultHandoverTimeout {
					t.Fatal("the stopping voter was not released")
				}
				awaitSettled(t, c, 3)
			})
		})
	}
}

// lagging applies each batch late, by less than the time after which a node is not ready.
type lagging struct {
	raft.BatchingFSM
	lag *atomic.Int64
}

func (l lagging) ApplyBatch(logs []*raft.Log) []any {
	time.Sleep(time.Until(logs[len(logs)-1].AppendedAt.Add(time.Duration(l.lag.Load()))))
	return l.BatchingFSM.ApplyBatch(logs)
}

func TestSpareThatNeverCatchesUpIsPassedOver(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	var lag atomic.Int64
	configure := func(i int, config *raftnode.Config) {
		if i == 3 {
			config.AroundMachine = func(machine raft.BatchingFSM) raft.BatchingFSM {
				return lagging{machine, &lag}
			}
		}
	}
	withVoters(t, configure, func(t *testing.T, c *clustertest.Cluster) {
		slow, fast := addReady(c, 1)[0], addReady(c, 1)[0]
		leader, dead := c.AwaitLeader(-1), c.Follower()
		lag.Store(int64(time.Second))
		defer lag.Store(0)
		c.Kill(dead)
		for end := time.Now().Add(20 * time.Second); !hasVote(c, nodeID(c, fast)); {
			if hasVote(c, nodeID(c, slow)) || time.Now().After(end) {
				t.Fatalf("members: %+v", c.Node(leader).Status().Members)
			}
			c.Do(leader, set("k", "v"))
			time.Sleep(3 * time.Millisecond) // more than 256 entries per second
		}
	})
}

func TestMemberWithoutTheSettingReturnsAfterReboot(t *testing.T) {
	t.Parallel()
	configure := func(i int, config *raftnode.Config) {
		if i == 2 {
			config.Voters = 0
		}
	}
	withVoters(t, configure, func(t *testing.T, c *clustertest.Cluster) {
		if err := c.Node(0).TransferLeadership(t.Context(), nodeID(c, 0)); err != nil {
			t.Fatal(err)
		}
		addReady(c, 1)
		c.StopNode(2)
		awaitSettled(t, c, 3)
		// It stops if it applies its removal before it hears of its return, but not a second time.
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := c.Restart(2).WaitReady(ctx); err != nil {
			if !strings.Contains(err.Error(), "was removed from its cluster") {
				t.Fatal(err)
			}
			c.Kill(2)
			c.Restart(2)
		}
		awaitSettled(t, c, 3)
		c.AwaitReady(2)
	})
}
