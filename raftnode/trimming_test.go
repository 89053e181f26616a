package raftnode_test

import (
	"testing"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/raftnode/clustertest"
)

// A log of a few hundred large entries is trimmed, although Raft would keep 8,192 of them.
func TestLogIsTruncatedBySize(t *testing.T) {
	c := clustertest.Start(t, clustertest.Options{})
	leader := c.AwaitLeader(-1)
	set := command.Set{Name: command.Name{Key: "k"}, Value: make([]byte, command.MaxValueBytes)}
	for range 160 { // 10 MiB
		c.Do(leader, set)
	}
	if left, err := c.Node(leader).TrimLog(11<<20, 0); err != nil || left < 160 {
		t.Fatalf("%d entries are left of a short log: %v", left, err)
	}
	left, err := c.Node(leader).TrimLog(8<<20, 3<<20)
	if err != nil || left < 16 || left > 64 {
		t.Fatalf("%d entries are left, not 3 MiB of them: %v", left, err)
	}
	c.Do(leader, set)
}
