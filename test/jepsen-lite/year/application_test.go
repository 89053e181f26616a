//go:build integration && linux

package year

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/test/jepsen-lite/check"
	"github.com/coordd/coordd/test/jepsen-lite/history"
	"github.com/coordd/coordd/test/jepsen-lite/workload"
)

// lockTTL is short because a restored cluster must wait that long before it grants a lock.
const lockTTL = 2 * time.Second

// application runs workloads of the harness with the settings of app.env.
type application struct {
	history  *history.Writer
	grants   grantCounter
	began    int64
	starts   int
	restores []int64 // when each restored or recovered cluster was started
	stopLast context.CancelFunc
	running  sync.WaitGroup
}

// grantCounter counts the grants among the lines of a history.
type grantCounter struct{ atomic.Int64 }

func (g *grantCounter) Write(line []byte) (int, error) {
	var event history.Event
	err := json.Unmarshal(line, &event)
	if event.Type == history.OK && event.Op == workload.OpAcquire {
		g.Add(1)
	}
	return len(line), err
}

func (c *cluster) historyPath() string { return filepath.Join(c.dir, "history.jsonl") }

func (c *cluster) openHistory() {
	file, err := os.Create(c.historyPath())
	must(c.t, err)
	c.t.Cleanup(func() { _ = file.Close() })
	c.history, c.began = history.NewWriter(io.MultiWriter(file, &c.grants)), history.Now()
	c.stopLast = func() {}
}

// startApplication starts the application with its current settings, and then stops its previous
// instance, as a deployment does.
func (c *cluster) startApplication() {
	c.t.Helper()
	variables := c.settings("app.env")
	var conn *client.Client
	c.eventually("the application connects", func() (err error) {
		conn, err = client.Dial(c.commandContext(), client.Options{
			Endpoints: strings.Split(variables["ENDPOINTS"], ","), TLS: c.clientTLS(variables),
			Username: variables["USER"], Password: variables["PASSWORD"],
		})
		return err
	})
	c.starts++
	ctx, stop := context.WithCancel(c.t.Context())
	var actors sync.WaitGroup
	for _, name := range []string{"keepers", "waiters", "redis"} {
		found, err := workload.Find(name)
		must(c.t, err)
		around := &workload.Surroundings{
			Process: fmt.Sprint("app", c.starts), Cluster: conn, Writer: c.history, TTL: lockTTL,
			Patience: lockTTL, Slowdown: 8, Start: c.began, Seed: *seed,
		}
		for i := range found.Actors {
			actors.Go(func() { found.Act(ctx, workload.NewActor(around, name, i)) })
		}
	}
	c.running.Go(func() {
		actors.Wait()
		_ = conn.Close()
	})
	c.stopLast()
	c.stopLast = stop
}

func (c *cluster) awaitGrants() {
	c.t.Helper()
	before := c.grants.Load()
	c.eventually("the application gets locks", func() error {
		if c.grants.Load() < before+2 {
			return errors.New("it gets none")
		}
		return nil
	})
}

// judge stops the application and runs the checkers that need no complete log.
func (c *cluster) judge() {
	c.stopLast()
	c.running.Wait()
	c.processes.Close(0)
	events, err := history.ReadFile(c.historyPath())
	must(c.t, err)
	operations, err := history.Pair(events)
	must(c.t, err)
	whole := &check.Run{Events: events, Operations: operations, TTL: lockTTL}
	for _, h := range c.hosts {
		if h.node != nil {
			whole.NodeLogs = append(whole.NodeLogs, h.node.LogPath)
		}
	}
	results := check.JudgeBy(whole, "exclusion-holders", "tokens", "node-logs")
	whole.Operations = cutAtRestores(operations, c.restores)
	for _, result := range append(results, check.JudgeBy(whole, "linearizable")...) {
		c.t.Logf("%s is %s: %s", result.Name, result.Verdict, result.Says)
		if result.Verdict != check.Valid {
			c.t.Error(strings.Join(result.Violations, "\n"))
		}
		for name := range result.Pictures {
			c.logHistory(name, events)
		}
	}
	// Nodes are seldom queried at the same index, so finding nothing to compare is no failure.
	for _, states := range c.states {
		for _, violation := range check.JudgeBy(&check.Run{Said: states}, "agreement")[0].Violations {
			c.t.Error(violation)
		}
	}
}

// logHistory prints the events of one name, because CI keeps the output but not the files.
func (c *cluster) logHistory(name string, events []history.Event) {
	c.t.Logf("the history of %s, with restores at %v ns:", name, c.restores)
	lines := history.NewWriter(c.t.Output())
	for _, event := range events {
		if event.Key == name {
			must(c.t, lines.Write(event))
		}
	}
}
