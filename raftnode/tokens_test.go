package raftnode_test

import (
	"io"
	"log/slog"
	"sync/atomic"
	"testing"
	"time"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/tokenscale"
	"github.com/coordd/coordd/raftnode"
	"github.com/coordd/coordd/raftnode/clustertest"
	"github.com/coordd/coordd/raftnode/recovery"
	"github.com/coordd/coordd/raftnode/store"
	"github.com/coordd/coordd/transport"
)

const testClockToken = 22_000_000_000_000

// wantTokenAfter checks that a new grant at node i has one of the first tokens above start.
func wantTokenAfter(t *testing.T, c *clustertest.Cluster, i int, start uint64) {
	t.Helper()
	name := command.Name{Key: "token"}
	c.Do(i, command.Delete{Names: []command.Name{name}})
	got := uint64(c.Do(i, set(name.Key, "v"), command.Fence{Name: name})[1].Integer)
	if got <= start || got >= start+tokenscale.Margin {
		t.Fatalf("token %d, want a little more than %d", got, start)
	}
}

// useClockTokens enables TokensFromClock, and sets the node's clock to the time of a token.
func useClockTokens(config *raftnode.Config, token uint64) {
	clock := clustertest.NewClock()
	clock.SetWallOffset(time.Until(tokenscale.Time(token)))
	config.TokensFromClock, config.Clock = true, clock
}

func TestTokensFromClockActsOnlyAtBootstrap(t *testing.T) {
	t.Parallel()
	for floor, start := range map[uint64]uint64{
		0: testClockToken, 7000: testClockToken, 3e13: 3e13 + tokenscale.Margin,
	} {
		clock := uint64(testClockToken)
		options := clustertest.Options{Configure: func(_ int, config *raftnode.Config) {
			useClockTokens(config, clock)
			config.TokenFloor = floor
		}}
		inBubble(t, options, func(t *testing.T, c *clustertest.Cluster) {
			wantTokenAfter(t, c, 0, start)
			for _, clock = range []uint64{9e13, 0} {
				for i := range c.Size() {
					c.StopNode(i)
					c.Restart(i)
					c.AwaitReady(i)
				}
				wantTokenAfter(t, c, 0, start)
			}
			joiner := c.Add()
			must(t, addVoter(t.Context(), c, 0, joiner))
			c.AwaitReady(joiner)
			wantTokenAfter(t, c, joiner, start)

			clock = 9e13
			restored := startCopy(t, c, backupOf(t, c, 0), recovery.Options{TokenFloor: 4e13})
			wantTokenAfter(t, c, restored, 4e13+tokenscale.Margin)
		})
	}
}

func TestBootstrapFailsUntilClockIsOnTokenScale(t *testing.T) {
	t.Parallel()
	inBubble(t, clustertest.Options{Nodes: 1}, func(t *testing.T, c *clustertest.Cluster) {
		c.Kill(0)
		config := c.Config(0)
		config.DataDir, config.OpenStores = t.TempDir(), store.NewMemory().Open
		for _, wrong := range []uint64{0, tokenscale.FirstLong} {
			useClockTokens(config, wrong)
			config.Network = c.Network.Host("n0")
			node, err := raftnode.Open(*config)
			if err == nil {
				time.Sleep(10 * time.Second)
				err = node.Err()
				_ = node.Stop(t.Context()) // it has failed already
			}
			wantError(t, err, "set this machine's clock")
		}
		useClockTokens(config, testClockToken)
		node, err := raftnode.Open(*config)
		must(t, err)
		time.Sleep(10 * time.Second)
		if status := node.Status(); !status.Ready || status.AppliedIndex <= testClockToken {
			t.Errorf("with the right clock: %+v", status)
		}
		must(t, node.Stop(t.Context()))
	})
}

func TestRaiseSatisfiesTokenFloor(t *testing.T) {
	t.Parallel()
	const floor = 5_000_000_000
	inBubble(t, clustertest.Options{}, func(t *testing.T, c *clustertest.Cluster) {
		leader, follower := c.Leader(), c.Follower()
		c.StopNode(follower)
		c.Config(follower).TokenFloor = floor
		node := c.Restart(follower)
		time.Sleep(10 * time.Second)
		wantError(t, node.Err(), "coordd tokens raise --above 5000000000")
		c.Kill(follower)

		c.Do(leader, command.RaiseTokens{Above: floor})
		c.Restart(follower)
		c.AwaitReady(follower)
		c.Kill(leader)
		c.AwaitLeader(leader)
		wantTokenAfter(t, c, follower, floor)
	})
}

// The first followers get a snapshot, before which Raft reports a missing entry.
func TestBootstrapAtClockLogsNoError(t *testing.T) {
	t.Parallel()
	var message atomic.Value
	handler := slog.NewTextHandler(io.Discard, &slog.HandlerOptions{
		Level: slog.LevelError,
		ReplaceAttr: func(_ []string, attr slog.Attr) slog.Attr {
			if attr.Key == slog.MessageKey {
				message.Store(attr.Value.String())
			}
			return attr
		},
	})
	options := clustertest.Options{
		Log:       slog.New(handler),
		Configure: func(_ int, config *raftnode.Config) { useClockTokens(config, testClockToken) },
	}
	inBubble(t, options, func(t *testing.T, _ *clustertest.Cluster) {
		if got := message.Load(); got != nil {
			t.Errorf("a node logged the error %q", got)
		}
	})
}

func TestBootstrapAtClockServesEventsFromIndexZero(t *testing.T) {
	t.Parallel()
	options := clustertest.Options{
		Configure: func(_ int, config *raftnode.Config) { useClockTokens(config, testClockToken) },
	}
	inBubble(t, options, func(t *testing.T, c *clustertest.Cluster) {
		readAfter := func(node int, index uint64) (transport.EventPage, error) {
			isJob := func(event *fsm.Event) bool { return event.Name.Key == "job" }
			return c.Node(node).Events(t.Context(), command.Position{Index: index}, 1, isJob, false)
		}
		c.Do(0, set("job", "v"))
		c.StopNode(1)
		c.Restart(1)
		c.AwaitReady(1)
		time.Sleep(time.Second)
		for i := range c.Size() {
			if page, err := readAfter(i, 0); len(page.Events) != 1 {
				t.Errorf("node %d: got %v, %v, want the grant", i, page, err)
			}
			if _, err := readAfter(i, 509); transport.CodeOf(err) != command.CodeTooOld {
				t.Errorf("node %d, position of an earlier installation: got %v, want TOOOLD", i, err)
			}
		}
		restored := startCopy(t, c, backupOf(t, c, 0), recovery.Options{TokenFloor: 4e13})
		if _, err := readAfter(restored, 0); transport.CodeOf(err) != command.CodeTooOld {
			t.Errorf("restored cluster: got %v, want TOOOLD", err)
		}
	})
}
