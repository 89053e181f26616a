package raftnode_test

import (
	"context"
	"fmt"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/testkit/testsize"
	"github.com/coordd/coordd/raftnode"
	"github.com/coordd/coordd/raftnode/clustertest"
	"github.com/coordd/coordd/transport/peer"
)

// narrow is a network with a limited bandwidth, in bytes per second.
type narrow struct {
	peer.Network
	rate float64
}

func (n narrow) Dial(ctx context.Context, address string) (net.Conn, error) {
	conn, err := n.Network.Dial(ctx, address)
	if err != nil {
		return nil, err
	}
	return narrowConn{conn, n.rate}, nil
}

type narrowConn struct {
	net.Conn
	rate float64
}

func (c narrowConn) Write(data []byte) (written int, err error) {
	for len(data) > 0 && err == nil {
		part := data[:min(len(data), 16<<10)]
		time.Sleep(time.Duration(float64(len(part)) / c.rate * float64(time.Second)))
		var n int
		n, err = c.Conn.Write(part)
		written, data = written+n, data[n:]
	}
	return written, err
}

// A node that was away gets the entries that it missed, however large they are and narrow its link.
func TestFollowerCatchesUpOverSlowLink(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for _, megabits := range []float64{100, 20, 5} {
		testsize.Sample(t, fmt.Sprint(megabits, " Mbit a second"), func(t *testing.T) {
			configure := func(_ int, config *raftnode.Config) {
				config.Network = narrow{config.Network, megabits / 8 * 1e6}
			}
			options := clustertest.Options{Founded: true, Configure: configure, Patience: time.Minute}
			inBubble(t, options, func(_ *testing.T, c *clustertest.Cluster) {
				sleeper := c.Follower()
				c.Kill(sleeper)
				leader := c.AwaitLeader(-1)
				for i := range 100 {
					var ops []command.Op
					for j := range 4 {
						name := command.Name{Key: fmt.Sprint(i, j)}
						ops = append(ops, command.Set{Name: name, Value: make([]byte, 60<<10)})
					}
					c.Do(leader, ops...)
				}
				c.Restart(sleeper)
				c.AwaitReady(sleeper)
			})
		})
	}
}

// The node that is to take over vanishes at that moment, and the leader must continue.
func TestLeaderSurvivesTransferToDeadNode(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.Start(t, clustertest.Options{Founded: true, Log: verboseLog()})
		time.Sleep(10 * time.Second)
		leader := c.AwaitLeader(-1)
		node, target := c.Node(leader), (leader+1)%3
		a, b := fmt.Sprintf("n%d", leader), fmt.Sprintf("n%d", target)
		c.Network.SetDelay(a, b, 20*time.Millisecond)
		c.Network.SetDelay(b, a, 20*time.Millisecond)
		time.Sleep(time.Second)
		transferred := make(chan error, 1)
		go func() {
			transferred <- node.TransferLeadership(context.Background(), c.Node(target).Status().NodeID)
		}()
		time.Sleep(135 * time.Millisecond) // it has reported its last index by now
		c.Isolate(target)
		start := time.Now()
		c.Do(leader, set("k", "v"))
		if took := time.Since(start); took > time.Second {
			t.Errorf("a write took %s", took)
		}
		<-transferred //nolint:errcheck // the transfer only has to end
		time.Sleep(10 * time.Second)
		if err := node.Err(); err != nil {
			t.Errorf("two of three nodes are well, and the leader ended itself: %v", err)
		}
	})
}
