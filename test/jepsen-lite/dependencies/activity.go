package dependencies

import (
	"cmp"
	"context"
	"os/exec"
	"strings"
	"time"

	"github.com/coordd/coordd/internal/testkit/respclient"
)

// activity is an ordinary event that makes nodes and clients use their dependencies.
type activity struct {
	name string
	// begin may return before the event has had its effects.
	begin func(context.Context, *cluster) error
	// span is how long its effects may take.
	span time.Duration
}

const (
	idle           = "idle"
	restartLeader  = "restart-leader"
	transferLeader = "transfer"
	startClient    = "start-client"
)

// activities are ordered so that those that leave the leader in place come first.
var activities = []activity{
	{"load", load, 5 * time.Second},
	// The span exceeds the longest period of a node's timers.
	{idle, func(context.Context, *cluster) error { return nil }, 35 * time.Second},
	{startClient, func(_ context.Context, c *cluster) error { return c.clients[2].start() },
		5 * time.Second},
	{"restart-follower", func(_ context.Context, c *cluster) error { return c.nodes[1].restart() },
		5 * time.Second},
	{transferLeader, transfer, 5 * time.Second},
	{restartLeader, func(_ context.Context, c *cluster) error { return c.nodes[0].restart() },
		5 * time.Second},
}

// load writes enough for a snapshot and for a new segment of the log.
func load(_ context.Context, c *cluster) error {
	conn, err := respclient.Dial(c.nodes[2].address+redisPort, maxPause)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	value := strings.Repeat("v", 9<<20/snapshotEntries)
	for range snapshotEntries {
		reply, err := conn.Do("SET", "large", value)
		if err := cmp.Or(err, reply.Err()); err != nil {
			return err
		}
	}
	return nil
}

func transfer(ctx context.Context, c *cluster) error {
	command := exec.CommandContext(ctx, c.binary, "transfer", "--endpoints",
		c.nodes[0].address+redisPort)
	if err := command.Start(); err != nil {
		return err
	}
	c.tasks.Go(func() { _ = command.Wait() })
	return nil
}

func (h *host) restart() error {
	h.process.Kill()
	return h.start()
}
