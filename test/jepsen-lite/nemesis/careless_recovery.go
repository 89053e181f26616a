package nemesis

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"time"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/internal/testkit/localcluster"
	"github.com/coordd/coordd/internal/testkit/process"
	"github.com/coordd/coordd/test/jepsen-lite/cluster"
)

// recoveryTimeout bounds recoverTooEarly.
const recoveryTimeout = 2 * time.Minute

// recoverTooEarly recovers a cluster from one of three nodes, although the other two return. One
// side starts first and grants a lock. The other side must then stop without committing anything.
//
// A recovery begins a new log, which the checkers cannot judge together with the old one. So this
// uses a second cluster beside the one that the workloads use.
func recoverTooEarly(ctx context.Context, env *Env) error {
	folder, err := os.MkdirTemp(env.Scratch, "recovery-")
	if err != nil {
		return err
	}
	group := process.NewGroup(folder)
	ctx, cancel := context.WithTimeout(ctx, recoveryTimeout)
	defer cancel()
	err = env.recoverBeside(ctx, group, folder)
	group.Close(time.Second)
	if err != nil {
		return fmt.Errorf("%w (the logs of this recovery are in %s)", err, folder)
	}
	return os.RemoveAll(folder)
}

func (e *Env) recoverBeside(ctx context.Context, group *process.Group, folder string) error {
	side, err := localcluster.Found(ctx, group, localcluster.Plan{
		Binary: e.Cluster.Binary(), Folder: folder, Nodes: 3,
		Secure: e.Access.WrittenBy(e.Cluster.Binary()), // an old release has no init
	})
	if err != nil {
		return err
	}
	for _, node := range side.Nodes {
		node.Kill()
	}
	at := e.Random.IntN(len(side.Nodes))
	survivor := side.Nodes[at]
	recovered := survivor.DataDir + "-recovered"
	output, err := exec.CommandContext(ctx, e.Cluster.Binary(), "recover", survivor.DataDir,
		"--data-dir", recovered, "--grant-after", "0s").CombinedOutput()
	if err != nil {
		return fmt.Errorf("coordd recover: %w: %s", err, output)
	}
	survivor.Further = []string{"--data-dir", recovered}
	first, second := side.Nodes[at:at+1], slices.Delete(slices.Clone(side.Nodes), at, at+1)
	order := "after"
	if e.Random.IntN(3) == 0 {
		first, second, order = second, first, "before"
	}
	if err := (&localcluster.Cluster{Nodes: first}).Start(ctx); err != nil {
		return err
	}
	for !grantsLock(ctx, first[0]) {
		if err := cluster.Pause(ctx, 100*time.Millisecond); err != nil {
			return fmt.Errorf("%s grants no lock: %w", first[0].Name, err)
		}
	}
	for _, node := range second {
		if err := node.Start(); err != nil {
			return err
		}
	}
	attempts := 0
	for ; slices.ContainsFunc(second, (*localcluster.Node).Running); attempts++ {
		if node := second[attempts%len(second)]; grantsLock(ctx, node) {
			return &Broken{fmt.Sprintf("after a recovery, %s and %s grant the same lock",
				first[0].Name, node.Name)}
		}
		if err := cluster.Pause(ctx, 10*time.Millisecond); err != nil {
			return fmt.Errorf("two clusters of one name keep running: %w", err)
		}
	}
	e.Printf("the old majority returned %s the recovered node; the later side stopped, and refused "+
		"%d acquires", order, attempts)
	return nil
}

// grantsLock reports whether a node commits a write of one fixed lock. The write is unconditional,
// so that it can be repeated after an unknown outcome.
func grantsLock(ctx context.Context, node *localcluster.Node) bool {
	return succeeds(ctx, client.Options{
		Endpoints: []string{node.RedisAddr},
		Username:  node.Login.User, Password: node.Login.Password, TLS: node.Login.TLS,
	}, "SET", "job", node.Name)
}
