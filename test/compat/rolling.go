package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/internal/testkit"
	"github.com/coordd/coordd/internal/testkit/localcluster"
	"github.com/coordd/coordd/test/compat/cluster"
	"github.com/coordd/coordd/test/compat/resp"
)

// balancerDelay is longer than the load balancer needs to notice that a node's readiness changed.
const balancerDelay = 2 * time.Second

// rollingCommand follows docs/operations/upgrade.md, and counts the calls that clients see fail.
func rollingCommand(set *flag.FlagSet) func(context.Context, *setup) error {
	from := set.String("from", "50b6563,18a9a77",
		"the releases to upgrade from: commits, or paths of their programs")
	return func(ctx context.Context, s *setup) error {
		current, err := s.ownProgram(ctx)
		if err != nil {
			return err
		}
		for _, release := range strings.Split(*from, ",") {
			old := release
			if _, err := os.Stat(old); err != nil {
				if old, err = localcluster.BuildCommit(ctx, release, s.work); err != nil {
					return err
				}
			}
			s.printf("%s\n", release)
			if err := rollFrom(ctx, s, old, current); err != nil {
				return fmt.Errorf("%s: %w", release, err)
			}
		}
		return nil
	}
}

// ownProgram returns the coordd program for a command that must start its own nodes.
func (s *setup) ownProgram(ctx context.Context) (string, error) {
	if s.against != "coordd" || s.address != "" {
		return "", errors.New("this command starts its own coordd; omit --against and --address")
	}
	if s.binary != "" {
		return s.binary, nil
	}
	return localcluster.Build(ctx, s.work)
}

func rollFrom(ctx context.Context, s *setup, old, current string) (err error) {
	folder, err := os.MkdirTemp(s.work, "cluster-")
	if err != nil {
		return err
	}
	servers, err := cluster.StartWithoutRetries(ctx, s.group, localcluster.Plan{
		Binary: old, Folder: folder, Nodes: 3, Flags: s.storeFlags("--snapshot-entries", "500"),
	})
	if err != nil {
		return err
	}
	defer servers.Stop()
	if err := testkit.Sleep(ctx, balancerDelay); err != nil {
		return err
	}
	load, err := startSteadyLoad(ctx, servers.Address)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, load.finish(ctx)) }()
	delay := []string{"--shutdown-delay", balancerDelay.String()}
	for _, phase := range []struct {
		what, binary string
		flags        []string
	}{
		{"upgrade", current, delay},
		{"rollback", old, nil},
		{"second upgrade", current, delay},
	} {
		for _, node := range servers.Nodes {
			if err := node.Replace(ctx, phase.binary, phase.flags...); err != nil {
				return fmt.Errorf("%s: %w", phase.what, err)
			}
			if err := testkit.Sleep(ctx, balancerDelay); err != nil {
				return err
			}
		}
		s.printf("  %s\n%s", phase.what, load.report())
	}
	if err := finalize(ctx, servers); err != nil {
		return err
	}
	if err := testkit.Sleep(ctx, time.Second); err != nil {
		return err
	}
	s.printf("  finalization\n%s", load.report())
	_, err = servers.SameState(ctx)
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
