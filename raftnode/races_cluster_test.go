package raftnode_test

import (
	"sync"
	"testing"
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/raftnode"
	"github.com/coordd/coordd/raftnode/clustertest"
)

func TestACrowdThatLosesAWatchedKeyIsToldInRounds(t *testing.T) {
	for _, off := range []bool{false, true} {
		configure := func(_ int, config *raftnode.Config) { config.NoBulkBackoff = off }
		options := clustertest.Options{Configure: configure}
		inBubble(t, options, func(t *testing.T, c *clustertest.Cluster) {
			name, node := command.Name{Key: "hot"}, c.Node(c.Follower())
			lost := []command.Op{command.Transaction{
				Watches: []command.Watch{{Name: name, Revision: 1 << 40}},
				Ops:     []command.Op{command.Set{Name: name, Value: []byte("v")}},
			}}
			var clients sync.WaitGroup
			begun := time.Now()
			for range 120 {
				clients.Go(func() {
					replies, err := node.Execute(t.Context(), node.OpenLane(), lost)
					if err != nil || replies[0].Type != command.ReplyNilArray {
						t.Errorf("%v, %v", replies, err)
					}
				})
			}
			clients.Wait()
			if took := time.Since(begun); (took < 200*time.Millisecond) != off {
				t.Errorf("NoBulkBackoff is %t, and they took %s of virtual time", off, took)
			}
		})
	}
}
