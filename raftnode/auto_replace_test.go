package raftnode_test

import (
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/testkit"
	"github.com/coordd/coordd/internal/testkit/testsize"
	"github.com/coordd/coordd/raftnode"
	"github.com/coordd/coordd/raftnode/clustertest"
	"github.com/coordd/coordd/transport"
)

func autoReplace(_ int, config *raftnode.Config) { config.AutoReplace = true }

// awaitMembers waits until the leader's members satisfy holds.
func awaitMembers(t *testing.T, c *clustertest.Cluster, holds func([]transport.Member) bool) {
	t.Helper()
	var members []transport.Member
	if !testkit.Holds(t.Context(), 2*time.Minute, func() bool {
		members = c.Node(c.AwaitLeader(-1)).Status().Members
		return holds(members)
	}) {
		t.Fatalf("members: %+v", members)
	}
}

// awaitAllVoters waits until the members are exactly the running nodes, as voters.
func awaitAllVoters(t *testing.T, c *clustertest.Cluster) {
	t.Helper()
	awaitMembers(t, c, func(members []transport.Member) bool {
		for i := range c.Size() {
			if !slices.ContainsFunc(members, func(m transport.Member) bool {
				return m.NodeID == nodeID(c, i) && m.Voter && m.PeerAddress == c.Config(i).PeerAddress
			}) {
				return false
			}
		}
		return len(members) == c.Size()
	})
}

func TestAutoReplaceEachNodeInTurn(t *testing.T) {
	t.Parallel()
	skipAddressChangeUnderRace(t)
	options := clustertest.Options{Configure: autoReplace}
	inBubble(t, options, func(t *testing.T, c *clustertest.Cluster) {
		c.Do(0, lease("job", "A", time.Hour))
		fence := command.Fence{Name: command.Name{Key: "job"}}
		token := c.Do(0, fence)[0].Integer
		for i := range c.Size() {
			loseDisk(t, c, i)
			awaitAllVoters(t, c)
			c.AwaitReady(i)
			if got := c.Do(i, fence)[0].Integer; got != token {
				t.Fatalf("node %d has token %d, want %d", i, got, token)
			}
		}
	})
}

func TestAutoReplaceTwoOfFive(t *testing.T) {
	t.Parallel()
	skipAddressChangeUnderRace(t)
	options := clustertest.Options{Nodes: 5, Configure: autoReplace}
	inBubble(t, options, func(t *testing.T, c *clustertest.Cluster) {
		loseDisk(t, c, 0)
		loseDisk(t, c, 1)
		awaitAllVoters(t, c)
	})
}

func TestNoAutoReplace(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		configure func(int, *raftnode.Config)
		lost      int
	}{
		"without the setting": {nil, 1},
		"without a majority":  {autoReplace, 2},
	} {
		t.Run(name, func(t *testing.T) {
			options := clustertest.Options{Configure: test.configure}
			inBubble(t, options, func(t *testing.T, c *clustertest.Cluster) {
				before := c.Node(2).Status().Members
				for i := range test.lost {
					loseDisk(t, c, i)
				}
				time.Sleep(30 * time.Second)
				after := c.Node(2).Status().Members
				if !slices.EqualFunc(before, after, func(a, b transport.Member) bool {
					return a.NodeID == b.NodeID
				}) || c.Node(0).Status().Ready {
					t.Errorf("members changed from %+v to %+v", before, after)
				}
			})
		})
	}
}

// The replacement is interrupted while the new node catches up: by a change of leader, and by the
// loss of the new node's disk.
func TestAutoReplaceResumes(t *testing.T) {
	t.Parallel()
	skipAddressChangeUnderRace(t)
	for name, interrupt := range map[string]func(*testing.T, *clustertest.Cluster){
		"new leader": func(_ *testing.T, c *clustertest.Cluster) {
			leader := c.AwaitLeader(-1)
			c.Kill(leader)
			c.Restart(leader)
		},
		"second loss": func(t *testing.T, c *clustertest.Cluster) { loseDisk(t, c, 0) },
	} {
		t.Run(name, func(t *testing.T) {
			var paused atomic.Bool
			options := clustertest.Options{Configure: func(i int, config *raftnode.Config) {
				config.AutoReplace = true
				if i == 0 {
					config.AroundMachine = func(m raft.BatchingFSM) raft.BatchingFSM {
						return slowMachine{m, &paused}
					}
				}
			}}
			inBubble(t, options, func(t *testing.T, c *clustertest.Cluster) {
				loseDisk(t, c, 0)
				paused.Store(true)
				defer paused.Store(false)
				awaitMembers(t, c, func(members []transport.Member) bool { return len(members) == 4 })
				time.Sleep(6 * time.Second) // the new node asks to move meanwhile
				time.AfterFunc(time.Millisecond, func() { paused.Store(false) })
				interrupt(t, c)
				awaitAllVoters(t, c)
			})
		})
	}
}

func TestSurveyShowsHostAndZoneWithoutGossip(t *testing.T) {
	t.Parallel()
	zones := []string{"a", "b", "c"}
	options := clustertest.Options{Founded: true, Configure: func(i int, config *raftnode.Config) {
		config.Zone = zones[i]
	}}
	inBubble(t, options, func(t *testing.T, c *clustertest.Cluster) {
		for i, health := range c.Node(0).Survey(t.Context()) {
			if health.Zone != zones[i] || health.Host == "" {
				t.Errorf("member %d has host %q and zone %q", i, health.Host, health.Zone)
			}
		}
	})
}

// The new node is lost again as soon as the leader has proposed a step. The two other voters must
// still be a majority.
func TestAutoReplaceSurvivesLossAfterEachStep(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	skipAddressChangeUnderRace(t)
	for name, reached := range map[string]func(m transport.Member, oldID, newID string) bool{
		"added":    func(m transport.Member, _, id string) bool { return m.NodeID == id },
		"demoted":  func(m transport.Member, id, _ string) bool { return m.NodeID == id && !m.Voter },
		"promoted": func(m transport.Member, _, id string) bool { return m.NodeID == id && m.Voter },
	} {
		t.Run(name, func(t *testing.T) {
			options := clustertest.Options{Configure: autoReplace}
			inBubble(t, options, func(t *testing.T, c *clustertest.Cluster) {
				oldID := nodeID(c, 0)
				loseDisk(t, c, 0)
				newID := nodeID(c, 0)
				for i := range c.Size() {
					c.Disk(i).SetSyncDelay(10 * time.Millisecond)
				}
				step := func(m transport.Member) bool { return reached(m, oldID, newID) }
				for end := time.Now().Add(time.Minute); ; time.Sleep(2 * time.Millisecond) {
					if slices.ContainsFunc(c.Node(c.AwaitLeader(-1)).Status().Members, step) {
						break
					}
					if time.Now().After(end) {
						t.Fatal("the step was not reached")
					}
				}
				loseDisk(t, c, 0)
				c.Do(1, set("job", "v"))
				awaitAllVoters(t, c)
			})
		})
	}
}

func TestAutoReplaceKeepsNonVoterWithoutVote(t *testing.T) {
	t.Parallel()
	options := clustertest.Options{Configure: autoReplace}
	inBubble(t, options, func(t *testing.T, c *clustertest.Cluster) {
		i := addNonVoter(t, c)
		loseDisk(t, c, i)
		replaced := func(members []transport.Member) bool {
			return len(members) == 4 && slices.ContainsFunc(members, func(m transport.Member) bool {
				return m.NodeID == nodeID(c, i) && !m.Voter && m.PeerAddress == c.Config(i).PeerAddress
			})
		}
		awaitMembers(t, c, replaced)
		time.Sleep(10 * time.Second)
		awaitMembers(t, c, replaced)
	})
}
