package nemesis

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/coordd/coordd/test/jepsen-lite/cluster"
)

var operatorNemeses = []Nemesis{
	{Name: "forget", Row: 25, MinNodes: 3,
		About:  "a part of a node's directory is removed: it serves only if it lost nothing vital",
		Inject: forget},
	{Name: "move-one", Row: 33, Needs: movable,
		About: "one node, or the leader, comes back with other addresses",
		Inject: func(ctx context.Context, env *Env) error {
			return env.move(ctx, env.anyOrLeader(ctx))
		}},
	{Name: "move-all", Row: 33, Needs: movable,
		About: "all nodes come back with other addresses at once",
		Inject: func(ctx context.Context, env *Env) error {
			return env.move(ctx, env.Cluster.Nodes()...)
		}},
}

func movable(host Host) string { return host.Fixed }

// move restarts nodes with new addresses. Heal later checks that they all become ready.
func (e *Env) move(ctx context.Context, victims ...*cluster.Node) error {
	for _, victim := range victims {
		victim.Kill()
	}
	for _, victim := range victims {
		before := victim.PeerAdvertise
		if err := victim.Move(); err != nil {
			return err
		}
		e.Printf("%s moves from %s to %s", victim.Name, before, victim.PeerAdvertise)
	}
	return e.comeBack(ctx, time.Second, victims)
}

// part is a file or folder in a data directory. Without a vital part, a node has lost votes or
// acknowledged entries.
type part struct {
	path  string
	vital bool
}

var parts = []part{
	{"raft", true}, {"raft/raft.db", true}, {"raft/wal", true}, {"raft/stable.db", true},
	{"raft/snapshots", false}, // the log may still start at its first entry
	{"identity.json", false},  // the ID is also given as an argument
}

func forget(ctx context.Context, env *Env) error {
	victim := env.anyNode()
	victim.Kill()
	existing := slices.DeleteFunc(slices.Clone(parts), func(one part) bool {
		_, err := os.Stat(filepath.Join(victim.DataDir, one.path))
		return errors.Is(err, fs.ErrNotExist)
	})
	if len(existing) == 0 {
		return fmt.Errorf("%s contains no known files", victim.DataDir)
	}
	lost := existing[env.Random.IntN(len(existing))]
	env.Printf("%s loses %s", victim.Name, lost.path)
	env.absent = append(env.absent, victim)
	if err := os.RemoveAll(filepath.Join(victim.DataDir, lost.path)); err != nil {
		return err
	}
	serves, err := env.servesAgain(ctx, victim)
	if err != nil {
		return err
	}
	if serves && lost.vital {
		return &Broken{fmt.Sprintf(
			"%s lost %s but serves under its old ID",
			victim.Name, lost.path)}
	}
	if serves {
		env.Printf("%s lost nothing vital, and serves", victim.Name)
		env.present(victim)
		return nil
	}
	env.Printf("%s does not serve, and is replaced", victim.Name)
	if err := env.removeMember(ctx, victim); err != nil {
		return err
	}
	victim.Kill()
	return env.comeBackEmpty(ctx, victim)
}

// servesAgain starts a node and reports whether it becomes ready under its old ID within the hold
// time.
func (e *Env) servesAgain(ctx context.Context, node *cluster.Node) (bool, error) {
	if err := node.Start(); err != nil {
		return false, err
	}
	wait, cancel := context.WithTimeout(ctx, e.Hold)
	defer cancel()
	if e.Cluster.WaitReady(wait, node) != nil {
		return false, ctx.Err()
	}
	status, err := node.Status(ctx)
	return err == nil && status.NodeID == node.ID(), ctx.Err()
}
