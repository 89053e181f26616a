package raftnode_test

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/raftnode/clustertest"
	"github.com/coordd/coordd/transport"
)

func increment(key string) command.Op {
	return command.Increment{Name: command.Name{Key: key}, Delta: 1}
}

// delayAllLinks makes a fault likely to meet requests in flight.
func delayAllLinks(c *clustertest.Cluster, delay time.Duration) {
	for from := range c.Size() {
		for to := range c.Size() {
			c.Network.SetDelay(fmt.Sprint("n", from), fmt.Sprint("n", to), delay)
		}
	}
}

// countInPipelines alternates GET and INCR of a key until stop is set, and checks every reply.
func countInPipelines(
	c *clustertest.Cluster, node, pairs int, key string, stop *atomic.Bool,
) error {
	var ops []command.Op
	for range pairs {
		ops = append(ops, get(key), increment(key))
	}
	for count := int64(0); !stop.Load(); time.Sleep(3 * time.Millisecond) {
		replies, err := c.Try(node, ops...)
		if err != nil && transport.CodeOf(err) != command.CodeNoLeader {
			return err
		}
		for i, reply := range replies {
			got, _ := strconv.ParseInt(string(reply.Text), 10, 64)
			if i%2 == 1 {
				got = reply.Integer
				count++
			}
			if got != count || reply.IsError() {
				return fmt.Errorf("reply %d is %+v, want %d", i, reply, count)
			}
		}
	}
	return nil
}

func TestLeaderChangeKeepsRepliesOfMixedPipelines(t *testing.T) {
	t.Parallel()
	for name, fault := range map[string]func(*testing.T, *clustertest.Cluster, int){
		"kill":      func(_ *testing.T, c *clustertest.Cluster, leader int) { c.Kill(leader) },
		"partition": func(_ *testing.T, c *clustertest.Cluster, leader int) { c.Isolate(leader) },
		"disk": func(_ *testing.T, c *clustertest.Cluster, leader int) {
			c.Disk(leader).SetSyncDelay(time.Hour)
			time.Sleep(1500 * time.Millisecond)
			c.Disk(leader).SetSyncDelay(0)
		},
		"transfer": func(t *testing.T, c *clustertest.Cluster, leader int) {
			if err := c.Node(leader).TransferLeadership(t.Context(), ""); err != nil {
				t.Error(err)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, clustertest.Options{Founded: true}, func(t *testing.T, c *clustertest.Cluster) {
				delayAllLinks(c, 5*time.Millisecond)
				leader := c.AwaitLeader(-1)
				var stop atomic.Bool
				var clients sync.WaitGroup
				for i, pairs := range []int{1, 1, 1, 2, 2, 2, 30, 30, 300} {
					node := (leader + i) % c.Size()
					if node == leader && name == "kill" {
						continue
					}
					clients.Go(func() {
						if err := countInPipelines(c, node, pairs, fmt.Sprint(i), &stop); err != nil {
							t.Errorf("client %d: %v", i, err)
						}
					})
					time.Sleep(7 * time.Millisecond)
				}
				fault(t, c, leader)
				c.AwaitLeader(leader)
				c.Rejoin(leader)
				time.Sleep(200 * time.Millisecond)
				stop.Store(true)
				clients.Wait()
			})
		})
	}
}

// tryWithLostResponse runs ops at a follower, and kills the leader when only the followers have
// stored them.
func tryWithLostResponse(c *clustertest.Cluster, ops []command.Op) ([]command.Reply, error) {
	leader, follower := c.Leader(), c.Follower()
	c.Disk(leader).SetSyncDelay(time.Hour)
	var kill sync.WaitGroup
	defer kill.Wait()
	kill.Go(func() {
		time.Sleep(100 * time.Millisecond)
		c.Isolate(leader)
		c.Kill(leader)
	})
	return c.Try(follower, ops...)
}

func TestPipelineWithLostResponse(t *testing.T) {
	t.Parallel()
	reads := slices.Repeat([]command.Op{get("value")}, 10)
	writeFirst := append([]command.Op{increment("n")}, reads...)
	readFirst := slices.Concat(reads, writeFirst)
	for name, test := range map[string]struct {
		bytes   int
		ops     []command.Op
		unknown bool
	}{
		"small read":               {10, readFirst, false},
		"room before the write":    {40 << 10, readFirst, false},
		"no room":                  {60 << 10, readFirst, true},
		"no room after last write": {60 << 10, writeFirst, false},
	} {
		t.Run(name, func(t *testing.T) {
			options := clustertest.Options{Founded: true}
			inBubble(t, options, func(t *testing.T, c *clustertest.Cluster) {
				follower := c.Follower()
				c.Do(follower, set("value", strings.Repeat("v", test.bytes)))
				c.Do(follower, test.ops...)
				replies, err := tryWithLostResponse(c, test.ops)
				if test.unknown != (err != nil) ||
					test.unknown && transport.CodeOf(err) != command.CodeUnknownOutcome {
					t.Errorf("the pipeline ended with %v", err)
				}
				for i, reply := range replies {
					if test.ops[i].ReadOnly() && len(reply.Text) != test.bytes {
						t.Errorf("reply %d is %.50q", i, reply.Text)
					}
				}
				c.AwaitLeader(-1)
				if got := c.Do(follower, increment("n"))[0].Integer; got != 3 {
					t.Errorf("the third increment returned %d", got)
				}
			})
		})
	}
}
