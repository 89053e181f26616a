package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/coordd/coordd/internal/testkit"
	"github.com/coordd/coordd/internal/testkit/localcluster"
	"github.com/coordd/coordd/test/compat/cluster"
)

// replacementTimeout bounds the automatic replacement of one node.
const replacementTimeout = 2 * time.Minute

// wipeCommand kills each node in turn and restarts it with an empty disk. It sends no command that
// changes the members.
func wipeCommand(*flag.FlagSet) func(context.Context, *setup) error {
	return func(ctx context.Context, s *setup) (err error) {
		binary, err := s.ownProgram(ctx)
		if err != nil {
			return err
		}
		servers, err := cluster.StartWithoutRetries(ctx, s.group, localcluster.Plan{
			Binary: binary, Folder: s.work, Nodes: 3,
			Flags: s.storeFlags("--auto-replace",
				"--snapshot-entries", "500", "--trailing-entries", "500"),
		})
		if err != nil {
			return err
		}
		load, err := startSteadyLoad(ctx, servers.Address)
		if err != nil {
			return err
		}
		for _, node := range servers.Nodes {
			began := time.Now()
			if err := wipeNode(ctx, servers, node); err != nil {
				return errors.Join(err, load.finish(ctx))
			}
			s.printf("%s was wiped, and the cluster has three voters again after %s\n%s",
				node.Name, time.Since(began).Round(100*time.Millisecond), load.report())
		}
		if err := load.finish(ctx); err != nil {
			return err
		}
		index, err := servers.SameState(ctx)
		if err == nil {
			s.printf("no lock was lost, and all states are equal after entry %d\n", index)
		}
		return err
	}
}

// wipeNode restarts a node with an empty data directory and a random ID, and waits until it has
// replaced the member that it was.
func wipeNode(ctx context.Context, servers *cluster.Cluster, node *localcluster.Node) error {
	node.Kill()
	if err := os.RemoveAll(node.DataDir); err != nil {
		return err
	}
	at := slices.Index(node.Spec.Args, "--node-id")
	node.Spec.Args = slices.Delete(node.Spec.Args, at, at+2)
	if err := node.Start(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, replacementTimeout)
	defer cancel()
	unfinished := func(m localcluster.Member) bool { return !m.Voter || m.NodeID == node.Name }
	for {
		_, leader := localcluster.Leading(ctx, servers.Nodes)
		own, err := node.Status(ctx)
		if err == nil && own.Ready && len(leader.Members) == len(servers.Nodes) &&
			!slices.ContainsFunc(leader.Members, unfinished) {
			return nil
		}
		if err := testkit.Sleep(ctx, 100*time.Millisecond); err != nil {
			return fmt.Errorf("%s was not replaced (%s); the members are %+v: %w",
				node.Name, own.ReadyReason, leader.Members, err)
		}
	}
}
