package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"strings"
	"syscall"
	"time"

	"github.com/coordd/coordd/internal/testkit"
	"github.com/coordd/coordd/internal/testkit/localcluster"
	"github.com/coordd/coordd/test/compat/foreign"
	"github.com/coordd/coordd/test/compat/resp"
)

// slowStart restarts the node that all libraries are connected to, and makes it replay its log for
// a long time.
type slowStart struct {
	selection  string
	took, work time.Duration
}

// slowStartCases are the cases of the scale command whose watchdogs retry, or that wait.
const slowStartCases = "redisson/locks,redisson/read-locks,redisson/semaphore,redisson/latch," +
	"redisson/fair-waiters,spring,redis-semaphore/mutexes,redis-semaphore/semaphore"

func slowStartCommand(set *flag.FlagSet) func(context.Context, *setup) error {
	c := &slowStart{}
	set.StringVar(&c.selection, "client", slowStartCases, "what to run, as for scale")
	set.DurationVar(&c.took, "start", 10*time.Second, "how long the node needs to start, at least")
	set.DurationVar(&c.work, "work", 3*time.Second, "how long scripts run to fill the log")
	return c.run
}

func (c *slowStart) run(ctx context.Context, s *setup) error {
	suites, err := foreign.SelectSuites(c.selection)
	if err != nil {
		return err
	}
	skipped, err := prepareSuites(ctx, s, suites)
	if err != nil {
		return err
	}
	binary, err := s.ownProgram(ctx)
	if err != nil {
		return err
	}
	servers, err := localcluster.Found(ctx, s.group,
		localcluster.Plan{Binary: binary, Folder: s.work, Nodes: 3, Flags: s.storeFlags()})
	if err != nil {
		return err
	}
	leader, _, err := servers.Leader(ctx)
	if err != nil {
		return err
	}
	node := servers.Nodes[0]
	if node == leader {
		node = servers.Nodes[1]
	}
	if err := c.fillLog(ctx, leader); err != nil {
		return err
	}
	count := tally{}
	run := scaleRun{size: 4, turns: 4, lease: 30 * time.Second}
	cases, _, err := run.acquireAll(ctx, s, suites, skipped, []string{node.RedisAddr}, &count)
	if err != nil {
		return err
	}
	plain, err := startPlainClients(ctx, node.RedisAddr, run.lease)
	if err != nil {
		return err
	}
	defer plain.close()

	began := time.Now()
	if err := c.restart(ctx, node); err != nil {
		return err
	}
	s.printf("%s needed %.1f s to start\n", node.Name, time.Since(began).Seconds())
	// A lock that is not renewed after the restart expires within one lease.
	if err := testkit.Sleep(ctx, run.lease); err != nil {
		return err
	}
	report := func(name string, err error) {
		outcome := "ok"
		if err != nil {
			outcome = "FAILED: " + err.Error()
		}
		s.printf("%-36s %s\n", name, outcome)
		count.add(err == nil)
	}
	report("go-redis/holder", plain.checkHolder())
	report("go-redis/subscribers", plain.checkSubscribers(ctx))
	for _, each := range cases {
		ctx, cancel := context.WithTimeoutCause(ctx, run.lease, errors.New("a client still waits"))
		run.release(ctx, each)
		cancel()
		report(each.suite+"/"+each.Name, each.err)
	}
	return count.end(s)
}

// fillLog writes entries that take about c.work to apply.
func (c *slowStart) fillLog(ctx context.Context, leader *localcluster.Node) error {
	const script = "local x = 0 for i = 1, 20000 do x = x + i end return redis.call('set', 'sum', x)"
	conn, err := resp.Dial(ctx, leader.RedisAddr)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	// Processor time, unlike elapsed time, does not depend on the machine's load or disk.
	for used := time.Duration(0); used < c.work; {
		for range 20 {
			if _, err := conn.Do("EVAL", script, "0"); err != nil {
				return err
			}
		}
		if used, err = processorTime(ctx, leader); err != nil {
			return err
		}
	}
	return nil
}

func processorTime(ctx context.Context, node *localcluster.Node) (time.Duration, error) {
	metrics, err := node.Metrics(ctx)
	if err != nil {
		return 0, err
	}
	_, rest, _ := strings.Cut(metrics, "\nprocess_cpu_seconds_total ")
	seconds, _, _ := strings.Cut(rest, "\n")
	return time.ParseDuration(seconds + "s")
}

// restart kills the node and starts it with a small share of a processor until c.took has passed.
// The node answers its clients meanwhile, and does about a third of the work.
func (c *slowStart) restart(ctx context.Context, node *localcluster.Node) error {
	const period = 100 * time.Millisecond
	running := time.Duration(float64(period) * min(1, c.work.Seconds()/3/c.took.Seconds()))
	node.Kill()
	if err := node.Start(); err != nil {
		return err
	}
	for end := time.Now().Add(c.took); time.Now().Before(end) && ctx.Err() == nil; {
		time.Sleep(running)
		err := syscall.Kill(node.PID(), syscall.SIGSTOP)
		time.Sleep(period - running)
		if err := errors.Join(err, syscall.Kill(node.PID(), syscall.SIGCONT)); err != nil {
			return err
		}
	}
	if status, err := node.Status(ctx); err == nil && status.Ready {
		return fmt.Errorf("%s was ready within %v; raise --work", node.Name, c.took)
	}
	return node.WaitReady(ctx)
}
