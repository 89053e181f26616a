package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"slices"
	"strconv"
	"time"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/internal/testkit"
	"github.com/coordd/coordd/internal/testkit/localcluster"
	"github.com/coordd/coordd/internal/testkit/releases"
	"github.com/coordd/coordd/test/compat/cluster"
	"github.com/coordd/coordd/test/compat/foreign"
	"github.com/coordd/coordd/test/compat/resp"
)

// releasedProgram returns release if it is the path of a program, and builds it otherwise.
func releasedProgram(ctx context.Context, s *setup, release string) (string, error) {
	if _, err := os.Stat(release); err == nil {
		return release, nil
	}
	return localcluster.BuildCommit(ctx, release, s.work)
}

// upgradeFleet lists the third-party clients that run during the upgrade, in addition to coordd's
// own.
const upgradeFleet = "redsync-goredis,redislock,goredis"

// balancerDelay is longer than the load balancer needs to notice that a node's readiness changed.
const balancerDelay = 2 * time.Second

// shutdownDelay lets the load balancer drain a node.
var shutdownDelay = []string{"--shutdown-delay", balancerDelay.String()}

// upgrade follows docs/operations/upgrade.md under load: from a release to this build, back, to
// this build again, the finalization, and then a raise of the tokens. It judges the committed log,
// and counts the calls that fail behind a load balancer that never retries.
type upgrade struct {
	killLeader
	released, current string // paths of programs
	servers           *cluster.Cluster
	replaced          []time.Time
}

func upgradeCommand(set *flag.FlagSet) func(context.Context, *setup) error {
	from := set.String("from", releases.Last().Name,
		"the release to upgrade from: a name, a commit, or the path of its program")
	k := killLeader{ttl: 3 * time.Second, loops: 2, names: 5, harm: "A node was replaced"}
	set.DurationVar(&k.duration, "limit", 5*time.Minute,
		"how long the replacements may take")
	return func(ctx context.Context, s *setup) error {
		current, err := s.ownProgram(ctx)
		if err != nil {
			return err
		}
		if missing := cluster.ProxyMissing(); missing != "" {
			s.printf("note: %s\n", missing)
		}
		s.printf("\nUpgrade from %s\n", *from)
		u := &upgrade{killLeader: k, current: current}
		if u.released, err = releasedProgram(ctx, s, *from); err != nil {
			return err
		}
		return u.run(ctx, s)
	}
}

func (u *upgrade) run(ctx context.Context, s *setup) error {
	thirdParty, err := foreign.Select(upgradeFleet)
	if err != nil {
		return err
	}
	clients, skipped, err := s.prepare(ctx, slices.Concat(foreign.Native, thirdParty))
	if err != nil {
		return err
	}
	if err := u.startReleased(ctx, s); err != nil {
		return err
	}
	workers, err := u.startWorkers(s, u.servers, clients)
	if err != nil {
		return err
	}
	elections := watchElections(ctx, u.servers)
	if err := u.replaceAll(ctx, s); err != nil {
		return err
	}
	for _, worker := range workers {
		worker.Process.Stop(30 * time.Second)
	}
	seen, err := u.collect(ctx, workers)
	if err != nil {
		return err
	}
	seen.lost = elections()
	history, violations, err := readHistory(ctx, s, u.servers)
	if err != nil {
		return err
	}
	return u.judge(s, clients, skipped, u.replaced, seen, history,
		append(violations, failedInSession(seen.errors)...))
}

// startReleased starts a cluster of the release. The nodes take frequent snapshots, so that each
// build restores the other's, and keep the whole log for the checks.
func (u *upgrade) startReleased(ctx context.Context, s *setup) error {
	folder, err := os.MkdirTemp(s.work, "cluster-")
	if err != nil {
		return err
	}
	flags := s.storeFlags("--snapshot-entries", "200", "--trailing-entries", strconv.Itoa(wholeLog))
	u.servers, err = cluster.StartWithoutRetries(ctx, s.group, localcluster.Plan{
		Binary: u.released, Folder: folder, Nodes: 3,
		Flags: append(flags, shutdownDelay...),
	})
	if err != nil {
		return err
	}
	u.servers.Binary = u.current // used to read the logs afterwards
	return testkit.Sleep(ctx, balancerDelay)
}

func (u *upgrade) replaceAll(ctx context.Context, s *setup) (err error) {
	ctx, cancel := context.WithTimeoutCause(ctx, u.duration,
		fmt.Errorf("the replacements took longer than %v", u.duration))
	defer cancel()
	_, released, err := u.servers.Leader(ctx)
	if err != nil {
		return err
	}
	lock, err := takeKeptLock(ctx, u.servers.Address)
	if err != nil {
		return err
	}
	defer func() { _ = lock.client.Close() }()
	load, err := startSteadyLoad(ctx, u.servers.Address)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, load.finish(ctx)) }()
	for _, phase := range []struct{ name, binary string }{
		{"upgrade", u.current}, {"rollback", u.released}, {"second upgrade", u.current},
	} {
		for _, node := range u.servers.Nodes {
			u.replaced = append(u.replaced, time.Now())
			if err = node.Replace(ctx, phase.binary); err == nil {
				err = u.compareStates(ctx)
			}
			if err != nil {
				return fmt.Errorf("%s of %s: %w", phase.name, node.Name, err)
			}
		}
		s.printf("  %s\n%s", phase.name, load.report())
	}
	if released.MachineVersion == fsm.NewestVersion {
		s.printf("  the release has this build's machine version, so there is nothing to finalize\n")
		return u.checkRaise(ctx, s, lock)
	}
	if err := finalize(ctx, u.servers); err != nil {
		return err
	}
	if err := u.compareStates(ctx); err != nil {
		return fmt.Errorf("finalization: %w", err)
	}
	s.printf("  finalization\n%s", load.report())
	return u.checkRaise(ctx, s, lock)
}

// compareStates waits until the load balancer uses all nodes, and compares their state hashes.
func (u *upgrade) compareStates(ctx context.Context) error {
	if err := testkit.Sleep(ctx, balancerDelay); err != nil {
		return err
	}
	_, err := u.servers.SameState(ctx)
	return err
}

// finalize ends an upgrade, which must still have been open, and waits for the newest version.
func finalize(ctx context.Context, servers *cluster.Cluster) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	leader, status, err := servers.Leader(ctx)
	if err != nil {
		return err
	}
	if status.MachineVersion == fsm.NewestVersion {
		return errors.New("the machine version rose before the upgrade was finalized")
	}
	conn, err := resp.Dial(ctx, leader.RedisAddr)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	if _, err := conn.Do("COORDD.FINALIZE"); err != nil {
		return fmt.Errorf("finalize the upgrade: %w", err)
	}
	return awaitVersion(ctx, servers, fsm.NewestVersion)
}

// awaitVersion waits until every node reports the machine version.
func awaitVersion(ctx context.Context, servers *cluster.Cluster, version uint32) error {
	for _, node := range servers.Nodes {
		for {
			status, err := node.Status(ctx)
			if err == nil && status.MachineVersion == version {
				break
			}
			if ctx.Err() != nil || status.MachineVersion > version {
				return fmt.Errorf("%s has machine version %d instead of %d: %w",
					node.Name, status.MachineVersion, version, errors.Join(err, context.Cause(ctx)))
			}
			if err := testkit.Sleep(ctx, 50*time.Millisecond); err != nil {
				return err
			}
		}
	}
	return nil
}

// failedInSession returns the failed calls of session clients. The client library numbers and
// retries requests, so a node replacement must be invisible to its callers.
func failedInSession(failed []clientError) (violations []string) {
	for _, err := range failed {
		if err.client == "coordd-lock" {
			violations = append(violations, fmt.Sprintf("%s: %s of %s failed: %s",
				err.client, err.line.Operation, err.line.Name, err.line.Message))
		}
	}
	return violations
}
