package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/internal/testkit"
	"github.com/coordd/coordd/internal/testkit/localcluster"
	"github.com/coordd/coordd/test/compat/cluster"
	"github.com/coordd/coordd/test/compat/foreign"
)

// releasedCommit is the oldest build that nodes are upgraded from.
const releasedCommit = "18a9a77"

// upgradeFleet lists the third-party clients that run during the upgrade, in addition to coordd's
// own.
const upgradeFleet = "redsync-goredis,redislock,goredis"

// upgrade performs three rolling replacements under load: from the released build to this one,
// back to the released build, and to this build again. Then it finalizes the upgrade.
type upgrade struct {
	killLeader
	released, current string
	replaced          []time.Time
}

func upgradeCommand(set *flag.FlagSet) func(context.Context, *setup) error {
	u := &upgrade{killLeader: killLeader{
		ttl: 3 * time.Second, loops: 2, names: 5, harm: "A node was replaced",
	}}
	set.DurationVar(&u.duration, "limit", 2*time.Minute, "how long all replacements may take")
	return u.start
}

func (u *upgrade) start(ctx context.Context, s *setup) error {
	if s.against != "coordd" || s.address != "" {
		return errors.New("this command starts its own coordd; omit --against and --address")
	}
	thirdParty, err := foreign.Select(upgradeFleet)
	if err != nil {
		return err
	}
	clients, skipped, err := s.prepare(ctx, append(slices.Clone(foreign.Native), thirdParty...))
	if err != nil {
		return err
	}
	servers, err := u.startReleased(ctx, s)
	if err != nil {
		return err
	}
	workers, err := u.startWorkers(s, servers, clients)
	if err != nil {
		return err
	}
	elections := watchElections(ctx, servers)
	if err := u.replaceAll(ctx, s, servers); err != nil {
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
	history, violations, err := readHistory(ctx, s, servers)
	if err != nil {
		return err
	}
	return u.judge(s, clients, skipped, u.replaced, seen, history,
		append(violations, failedInSession(seen.errors)...))
}

// startReleased builds both binaries and starts the released one. The nodes take frequent
// snapshots, so that each build restores the other's, and keep the whole log for the checks.
func (u *upgrade) startReleased(ctx context.Context, s *setup) (*cluster.Cluster, error) {
	var err error
	if u.released, err = localcluster.BuildCommit(ctx, releasedCommit, s.work); err != nil {
		return nil, err
	}
	if u.current = s.binary; u.current == "" {
		if u.current, err = localcluster.Build(ctx, s.work); err != nil {
			return nil, err
		}
	}
	flags := s.storeFlags("--snapshot-entries", "200", "--trailing-entries", strconv.Itoa(wholeLog))
	servers, err := cluster.StartCoordd(ctx, s.group, localcluster.Plan{
		Binary: u.released, Flags: flags, Folder: s.work, Nodes: 3,
	})
	if err != nil {
		return nil, err
	}
	servers.Binary = u.current // used to read the logs afterwards
	return servers, nil
}

func (u *upgrade) replaceAll(ctx context.Context, s *setup, servers *cluster.Cluster) error {
	ctx, cancel := context.WithTimeoutCause(ctx, u.duration,
		fmt.Errorf("the replacements took longer than %v", u.duration))
	defer cancel()
	for _, phase := range []struct {
		what, binary string
		version      uint32 // the expected machine version
	}{
		{"this build", u.current, fsm.OldestVersion},
		{"the released build again", u.released, 0},
		{"this build again", u.current, fsm.OldestVersion},
	} {
		for _, node := range servers.Nodes {
			u.replaced = append(u.replaced, time.Now())
			if err := node.Replace(ctx, phase.binary); err != nil {
				return err
			}
			index, err := servers.SameState(ctx)
			if err != nil {
				return fmt.Errorf("%s runs %s: %w", node.Name, phase.what, err)
			}
			s.printf("%s %s runs %s; all states are equal after entry %d\n",
				time.Now().Format("15:04:05.000"), node.Name, phase.what, index)
			if err := testkit.Sleep(ctx, time.Second); err != nil {
				return err
			}
		}
		if err := awaitVersion(ctx, servers, phase.version); err != nil {
			return fmt.Errorf("all nodes run %s: %w", phase.what, err)
		}
	}
	if err := finalize(ctx, servers); err != nil {
		return err
	}
	// The version upgrade must leave all nodes in the same state too.
	if err := testkit.Sleep(ctx, 2*time.Second); err != nil {
		return err
	}
	_, err := servers.SameState(ctx)
	return err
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
