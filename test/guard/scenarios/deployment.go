package scenarios

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/coordd/coordd/internal/testkit"
	"github.com/coordd/coordd/internal/testkit/localcluster"
	"github.com/coordd/coordd/internal/testkit/process"
)

// deployment is three nodes, with the commands that their operator runs.
type deployment struct {
	*localcluster.Cluster
	binary, folder string
	group          *process.Group
}

// install bootstraps a cluster on empty disks. The caller must close its group.
func install(ctx context.Context, place *Place, flags ...string) (*deployment, error) {
	folder, err := os.MkdirTemp(place.Folder, "cluster-")
	if err != nil {
		return nil, err
	}
	d := &deployment{binary: place.Binary, folder: folder, group: process.NewGroup(folder)}
	plan := localcluster.Plan{Binary: d.binary, Folder: folder, Nodes: 3, Flags: flags}
	if d.Cluster, err = localcluster.Found(ctx, d.group, plan); err != nil {
		d.group.Close(0)
		return nil, err
	}
	for _, node := range d.Nodes { // as coordd init --formed does
		at := slices.Index(node.Spec.Args, "--bootstrap-expect")
		node.Spec.Args = slices.Delete(node.Spec.Args, at, at+2)
	}
	return d, nil
}

func (d *deployment) listEndpoints() (endpoints []string) {
	for _, node := range d.Nodes {
		endpoints = append(endpoints, node.RedisAddr)
	}
	return endpoints
}

func (d *deployment) killNodes() {
	for _, node := range d.Nodes {
		node.Kill()
	}
}

func runProgram(ctx context.Context, program string, arguments ...string) error {
	if output, err := exec.CommandContext(ctx, program, arguments...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s %s: %w: %s", program, strings.Join(arguments, " "), err, output)
	}
	return nil
}

// runCommand runs an operator's command against the cluster. It repeats a failed one for a while,
// because a node may still be starting or electing a leader.
func (d *deployment) runCommand(ctx context.Context, arguments ...string) error {
	arguments = append(arguments, "--endpoints", strings.Join(d.listEndpoints(), ","))
	deadline := time.Now().Add(20 * time.Second)
	for {
		err := runProgram(ctx, d.binary, arguments...)
		if err == nil || time.Now().After(deadline) || testkit.Sleep(ctx, time.Second/4) != nil {
			return err
		}
	}
}

// replaceCluster runs coordd restore or coordd recover on the first node, and adds the others with
// empty disks. All clients have stopped, so the new cluster may grant at once.
func (d *deployment) replaceCluster(ctx context.Context, arguments ...string) error {
	d.killNodes()
	first := d.Nodes[0]
	arguments = append(arguments, "--data-dir", first.DataDir, "--rename-existing", "--grant-after=0s")
	if err := runProgram(ctx, d.binary, arguments...); err != nil {
		return err
	}
	if err := first.Start(); err != nil {
		return err
	}
	if err := first.WaitReady(ctx); err != nil {
		return err
	}
	for _, node := range d.Nodes[1:] {
		if err := os.RemoveAll(node.DataDir); err != nil {
			return err
		}
		if err := node.Start(); err != nil {
			return err
		}
		address := node.Spec.Args[slices.Index(node.Spec.Args, "--peer-addr")+1]
		if err := d.runCommand(ctx, "members", "add", node.Name, address); err != nil {
			return err
		}
	}
	return d.WaitReady(ctx)
}

// snapshotSuffix names the copy of a data directory.
const snapshotSuffix = ".snapshot"

// snapshotDisks copies all data directories at one moment, as volume snapshots do.
func (d *deployment) snapshotDisks(ctx context.Context) error {
	for _, node := range d.Nodes {
		if err := node.Process.Suspend(); err != nil {
			return err
		}
	}
	for _, node := range d.Nodes {
		err := runProgram(ctx, "cp", "-a", "--sparse=always", node.DataDir, node.DataDir+snapshotSuffix)
		if err != nil {
			return err
		}
	}
	for _, node := range d.Nodes {
		if err := node.Process.Resume(); err != nil {
			return err
		}
	}
	return nil
}

// revertDisks kills the nodes, and returns their disks to the copies of snapshotDisks.
func (d *deployment) revertDisks() error {
	d.killNodes()
	for _, node := range d.Nodes {
		if err := os.RemoveAll(node.DataDir); err != nil {
			return err
		}
		if err := os.Rename(node.DataDir+snapshotSuffix, node.DataDir); err != nil {
			return err
		}
	}
	return nil
}
