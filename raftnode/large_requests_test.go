package raftnode_test

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/lua"
	"github.com/coordd/coordd/raftnode"
	"github.com/coordd/coordd/raftnode/clustertest"
	"github.com/coordd/coordd/raftnode/internal/replica"
	"github.com/hashicorp/raft"
)

// largeTransaction has about size bytes, and counts its runs in the key "runs".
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
	t.Parallel()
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
	t.Parallel()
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

// slowScripts makes every entry with a long command take 400 ms of virtual time.
type slowScripts struct{ raft.BatchingFSM }

func (m slowScripts) ApplyBatch(logs []*raft.Log) (responses []any) {
	for i := range logs {
		response := m.BatchingFSM.ApplyBatch(logs[i : i+1])[0]
		if result, ok := response.(replica.Result); ok && len(result.Long) > 0 {
			result.Took = 400 * time.Millisecond
			time.Sleep(result.Took)
			response = result
		}
		responses = append(responses, response)
	}
	return responses
}

// Eight clients pipeline scripts of 400 ms, and another one renews a lock with a TTL of 2 s.
func TestSlowScriptsCauseNoElectionAndNoExpiry(t *testing.T) {
	t.Parallel()
	program, err := lua.Compile([]byte("for i = 1, 150000 do end return redis.call('INCR', KEYS[1])"))
	if err != nil {
		t.Fatal(err)
	}
	script := command.Script{Program: program.Encode(), Keys: [][]byte{[]byte("runs")}}
	renew := command.ExpireKey{
		Name:   command.Name{Key: "lock"},
		Expiry: command.Expiry{Mode: command.ExpiryRelative, Milliseconds: 2000},
	}
	options := clustertest.Options{Configure: func(_ int, config *raftnode.Config) {
		config.AroundMachine = func(m raft.BatchingFSM) raft.BatchingFSM { return slowScripts{m} }
	}}
	inBubble(t, options, func(t *testing.T, c *clustertest.Cluster) {
		leader, follower := c.AwaitLeader(-1), c.Follower()
		time.Sleep(time.Second) // the machine version is raised
		term := c.Node(leader).Status().Term
		c.Do(follower, lease("lock", "me", 2*time.Second))
		var clients sync.WaitGroup
		for client := range 8 {
			node := c.Node([]int{leader, follower}[client%2])
			clients.Go(func() {
				ops := slices.Repeat([]command.Op{script}, 3)
				replies, err := node.Execute(context.Background(), node.OpenLane(), ops)
				if len(replies) != len(ops) || slices.ContainsFunc(replies, command.Reply.IsError) {
					t.Errorf("client %d has %d replies: %v", client, len(replies), err)
				}
			})
		}
		for round := range 30 {
			time.Sleep(600 * time.Millisecond)
			if reply := c.Do(follower, renew)[0]; reply.Integer != 1 {
				t.Errorf("the lock has expired before renewal %d", round)
				break
			}
		}
		clients.Wait()
		runs := c.Do(leader, get("runs"))[0]
		if now := c.Node(leader).Status().Term; now != term || string(runs.Text) != "24" {
			t.Errorf("%s scripts ran, and the term went from %d to %d", runs.Text, term, now)
		}
	})
}
