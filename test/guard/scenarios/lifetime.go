package scenarios

import (
	"context"
	"fmt"
	"math/rand/v2"
	"path/filepath"

	"github.com/coordd/coordd/client/guard"
)

const (
	// smallTokens is the setting with which a reinstall makes the tokens go back.
	smallTokens = "--tokens-from-clock=false"
	// lifetimeName is the name of the scenario outliveClusters.
	lifetimeName = "L1"
)

// lifetime is one counter in the database, and the clusters that serve its locks in turn.
type lifetime struct {
	*stage
	random           *rand.Rand
	serving, standby *deployment // standby is stopped, or nil
	installed        []*deployment
	backups          []string      // of all clusters so far
	former           []guard.Fence // of all holders that have written, oldest first
	increments       int64         // that the database has accepted
	workers          int
}

// action is one step of a procedure.
type action func(*lifetime, context.Context) error

// procedures follow docs/reference/recovery.md. Where tokens are certain to have gone back, they
// first show that the guard refuses new holders.
var procedures = []struct {
	name    string
	actions []action
}{
	{"reinstall", []action{(*lifetime).reinstallCluster}},
	{"reinstall with small tokens", []action{
		(*lifetime).reinstallWithSmallTokens, (*lifetime).expectRefusals, (*lifetime).raiseTokens,
	}},
	{"restore", []action{(*lifetime).restoreBackup}},
	{"recover", []action{(*lifetime).recoverCluster}},
	{"disk snapshots and recover", []action{(*lifetime).rollBackDisks, (*lifetime).recoverCluster}},
	{"disk snapshots and raise", []action{
		(*lifetime).rollBackDisks, (*lifetime).startNodes, (*lifetime).expectRefusals,
		(*lifetime).raiseTokens,
	}},
	{"switch and switch back", []action{
		(*lifetime).switchClusters, (*lifetime).raiseTokens, (*lifetime).checkHolders,
		(*lifetime).switchClusters, (*lifetime).expectRefusals, (*lifetime).raiseTokens,
	}},
	{"accidental cluster", []action{
		(*lifetime).useAccidentalCluster, (*lifetime).expectRefusals, (*lifetime).raiseTokens,
	}},
}

// outliveClusters runs procedures in a seeded order, in rounds that have each of them once.
func outliveClusters(ctx context.Context, s *stage) error {
	l := &lifetime{stage: s, random: rand.New(rand.NewPCG(s.Seed, 0))}
	defer func() {
		for _, d := range l.installed {
			d.group.Close(0)
		}
	}()
	err := l.runActions(ctx, (*lifetime).addRows, (*lifetime).reinstallCluster)
	if err != nil {
		return err
	}
	var order []int
	for range s.Rounds {
		order = append(order, l.random.Perm(len(procedures))...)
	}
	if !s.guarded {
		order = order[:1] // that suffices to let a stale write in
	}
	s.note("%d procedures with --seed %d", len(order), s.Seed)
	for step, i := range order {
		if err := l.runActions(ctx, procedures[i].actions...); err != nil {
			return fmt.Errorf("step %d of --seed %d, %s: %w", step+1, s.Seed, procedures[i].name, err)
		}
	}
	return nil
}

// runActions runs a procedure, checks its result, and takes a backup.
func (l *lifetime) runActions(ctx context.Context, actions ...action) error {
	for _, act := range actions {
		if err := act(l, ctx); err != nil {
			return err
		}
	}
	if err := l.checkHolders(ctx); err != nil {
		return err
	}
	path := filepath.Join(l.serving.folder, fmt.Sprint(len(l.backups), ".backup"))
	l.backups = append(l.backups, path)
	return l.serving.runCommand(ctx, "backup", path)
}

// installCluster directs the clients to a new cluster.
func (l *lifetime) installCluster(ctx context.Context, flags ...string) error {
	d, err := install(ctx, l.Place, flags...)
	if err == nil {
		l.serving, l.installed = d, append(l.installed, d)
	}
	return err
}

func (l *lifetime) reinstallCluster(ctx context.Context) error {
	if l.serving != nil {
		l.serving.killNodes()
	}
	return l.installCluster(ctx)
}

func (l *lifetime) reinstallWithSmallTokens(ctx context.Context) error {
	l.serving.killNodes()
	return l.installCluster(ctx, smallTokens)
}

func (l *lifetime) startNodes(ctx context.Context) error { return l.serving.Start(ctx) }

func (l *lifetime) raiseTokens(ctx context.Context) error {
	return l.serving.runCommand(ctx, "tokens", "raise", "--yes")
}

// restoreBackup restores any backup, which may be that of an earlier cluster.
func (l *lifetime) restoreBackup(ctx context.Context) error {
	backup := l.backups[l.random.IntN(len(l.backups))]
	return l.serving.replaceCluster(ctx, "restore", backup, "--replace")
}

func (l *lifetime) recoverCluster(ctx context.Context) error {
	nodes := l.serving.Nodes
	survivor := l.random.IntN(len(nodes))
	nodes[0], nodes[survivor] = nodes[survivor], nodes[0]
	return l.serving.replaceCluster(ctx, "recover", nodes[0].DataDir)
}

// rollBackDisks leaves the nodes stopped, with disks that lack the grants of the last holders.
func (l *lifetime) rollBackDisks(ctx context.Context) error {
	if err := l.serving.snapshotDisks(ctx); err != nil {
		return err
	}
	// The raise stands for a long time of use, which the reverted log cannot make up at once.
	if err := l.runActions(ctx, (*lifetime).raiseTokens); err != nil {
		return err
	}
	return l.serving.revertDisks()
}

func (l *lifetime) switchClusters(ctx context.Context) error {
	l.serving.killNodes()
	l.serving, l.standby = l.standby, l.serving
	if l.serving == nil {
		return l.installCluster(ctx)
	}
	return l.startNodes(ctx)
}

// useAccidentalCluster lets the holders of a second cluster write, and then stops that cluster.
func (l *lifetime) useAccidentalCluster(ctx context.Context) error {
	original := l.serving
	if err := l.installCluster(ctx); err != nil {
		return err
	}
	err := l.checkHolders(ctx)
	l.serving.killNodes()
	l.serving = original
	return err
}
