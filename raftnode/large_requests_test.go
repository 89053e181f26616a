package raftnode_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/raftnode"
	"github.com/coordd/coordd/raftnode/clustertest"
)

// largeTransaction has about so many bytes, and counts its runs in the key "runs".
func largeTransaction(size int) command.Op {
	value := bytes.Repeat([]byte("v"), 50_000)
	ops := []command.Op{command.Increment{Name: command.Name{Key: "runs"}, Delta: 1}}
	for i := range size / len(value) {
		ops = append(ops, command.Set{
			Name: command.Name{Key: fmt.Sprint(i)}, Value: value, Reply: command.SetReplyOld,
		})
	}
	return command.Transaction{Ops: ops}
}

func TestLargestRequestAndReplyPassAFollower(t *testing.T) {
	inBubble(t, clustertest.Options{}, func(t *testing.T, c *clustertest.Cluster) {
		leader, follower := c.AwaitLeader(-1), c.Follower()
		term := c.Node(leader).Status().Term
		c.Do(follower, largeTransaction(command.MaxRequestBytes))
		reply := c.Do(follower, largeTransaction(command.MaxRequestBytes))[0]
		if len(reply.Elements) != 84 || len(reply.Elements[83].Text) != 50_000 {
			t.Fatalf("%d replies, %s", len(reply.Elements), reply.Text)
		}
		c.Do(follower, set("after", "v"))
		_, err := c.Try(follower, largeTransaction(command.MaxRequestBytes+50_000))
		if err == nil || !strings.Contains(err.Error(), "4096 KiB") {
			t.Errorf("beyond the limit: %v", err)
		}
		if now := c.Node(leader).Status().Term; now != term {
			t.Errorf("the term went from %d to %d", term, now)
		}
	})
}

func TestLargeRequestIsResentOnceAfterFailover(t *testing.T) {
	inBubble(t, clustertest.Options{}, func(t *testing.T, c *clustertest.Cluster) {
		leader, follower := c.AwaitLeader(-1), c.Follower()
		c.Do(follower, largeTransaction(2<<20))
		c.Isolate(leader)
		reply := c.Do(follower, largeTransaction(2<<20))[0]
		runs := c.Do(follower, get("runs"))[0]
		if len(reply.Elements) != 42 || string(runs.Text) != "2" || c.Leader() == leader {
			t.Errorf("%d replies after %s runs", len(reply.Elements), runs.Text)
		}
	})
}

func TestNoLargeEntryBeforeVersion8(t *testing.T) {
	options := clustertest.Options{Configure: func(_ int, config *raftnode.Config) {
		config.MachineVersion = 7
	}}
	inBubble(t, options, func(t *testing.T, c *clustertest.Cluster) {
		leader := c.AwaitLeader(-1)
		time.Sleep(time.Second)
		for _, node := range []int{leader, c.Follower()} {
			_, err := c.Try(node, largeTransaction(300_000))
			if err == nil || !strings.Contains(err.Error(), "256 KiB before machine version 8") {
				t.Errorf("node %d: %v", node, err)
			}
		}
		if runs := c.Do(leader, get("runs"))[0]; !runs.IsNil() {
			t.Errorf("it ran %s times", runs.Text)
		}
	})
}
