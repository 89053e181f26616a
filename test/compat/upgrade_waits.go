package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"flag"
	"fmt"
	"net/http"
	"os"
	"time"

	"github.com/coordd/coordd/internal/testkit"
	"github.com/coordd/coordd/internal/testkit/localcluster"
	"github.com/coordd/coordd/test/compat/cluster"
)

const (
	// reportDelay is longer than nodes need to learn which build a member runs.
	reportDelay = 4 * time.Second
	// conditionTimeout bounds each wait for a condition.
	conditionTimeout = 30 * time.Second
)

// upgradeWaits upgrades a cluster from machine version 13 while HTTP clients give up before their
// wait_ms. Their waits must leave the queue, or they would take the lock in turn. Only while a
// member runs 0.10, which gives the grant of such a wait to a retry, must they stay.
type upgradeWaits struct {
	*setup
	servers *cluster.Cluster
	// The paths of the programs.
	released, sharing, current string
}

func upgradeWaitsCommand(set *flag.FlagSet) func(context.Context, *setup) error {
	from := set.String("from", "0.9", "the release to upgrade from, or the path of its program")
	sharing := set.String("sharing", "0.10", "the release that shares waits, or its program's path")
	return func(ctx context.Context, s *setup) (err error) {
		u := &upgradeWaits{setup: s}
		if u.current, err = s.ownProgram(ctx); err != nil {
			return err
		}
		if u.released, err = releasedProgram(ctx, s, *from); err != nil {
			return err
		}
		if u.sharing, err = releasedProgram(ctx, s, *sharing); err != nil {
			return err
		}
		nodes, err := localcluster.Found(ctx, s.group, localcluster.Plan{
			Binary: u.released, Folder: s.work, Nodes: 3, Flags: s.storeFlags(),
		})
		if err != nil {
			return err
		}
		u.servers = &cluster.Cluster{Cluster: *nodes}
		for _, phase := range []func(context.Context) error{
			u.upgradeUnderLoad, u.restartWithMemberDown, u.mixWithSharingRelease, u.finalizeUnderLoad,
		} {
			if err := phase(ctx); err != nil {
				return err
			}
		}
		return nil
	}
}

func (u *upgradeWaits) upgradeUnderLoad(ctx context.Context) error {
	nodes := u.servers.Nodes
	workers := startHTTPWorkers(ctx, nodes, "job")
	defer workers.stop()
	if err := u.checkQueue(ctx, workers, "the release"); err != nil {
		return err
	}
	for i, node := range nodes {
		if err := node.Replace(ctx, u.current); err != nil {
			return err
		}
		phase := fmt.Sprintf("%d of %d nodes upgraded", i+1, len(nodes))
		if err := u.checkQueue(ctx, workers, phase); err != nil {
			return err
		}
	}
	return nil
}

// restartWithMemberDown checks a node that has never heard from one of the members.
func (u *upgradeWaits) restartWithMemberDown(ctx context.Context) error {
	nodes := u.servers.Nodes
	nodes[2].Stop()
	err := errors.Join(nodes[1].Replace(ctx, u.current), testkit.Sleep(ctx, reportDelay))
	if err != nil {
		return err
	}
	workers := startHTTPWorkers(ctx, nodes[:2], "job")
	defer workers.stop()
	return u.checkQueue(ctx, workers, "a member is down")
}

// mixWithSharingRelease requires that a paused node does not free the grant that a node of 0.10
// has given to a retry.
func (u *upgradeWaits) mixWithSharingRelease(ctx context.Context) error {
	nodes := u.servers.Nodes
	err := errors.Join(nodes[2].Replace(ctx, u.sharing), testkit.Sleep(ctx, reportDelay))
	if err != nil {
		return err
	}
	leader, _, err := u.servers.Leader(ctx)
	if err != nil {
		return err
	}
	late := nodes[0]
	if late == leader {
		late = nodes[1]
	}
	lock, owner := httpLock{nodes[2], "retried"}, rand.Text()
	rival, err := lock.acquire(ctx, "rival", longWait, 0)
	if err != nil {
		return err
	}
	first, disconnect := context.WithCancel(ctx)
	defer disconnect()
	go func() { _, _ = httpLock{late, lock.name}.acquire(first, owner, longWait, longWait) }()
	if err := awaitCondition(ctx, "the first attempt is queued", func() (bool, error) {
		state, err := lock.call(ctx, "", nil)
		return len(state.Waiters) == 1, err
	}); err != nil {
		return err
	}
	retried := make(chan error, 1)
	go func() {
		_, err := lock.acquire(ctx, owner, longWait, conditionTimeout)
		retried <- err
	}()
	if err := errors.Join(testkit.Sleep(ctx, time.Second), late.Process.Suspend()); err != nil {
		return err
	}
	disconnect()
	if err := errors.Join(lock.release(ctx, rival), <-retried, late.Process.Resume(),
		late.WaitReady(ctx), testkit.Sleep(ctx, reportDelay)); err != nil {
		return fmt.Errorf("a retry at a node that shares waits: %w", err)
	}
	_, err = lock.acquire(ctx, "rival", longWait, 0)
	if !errors.Is(err, statusError(http.StatusConflict)) {
		return errors.Join(errors.New("a rival was not refused while the retry held the lock"), err)
	}
	u.printf("  %-26s a retry there kept its lock\n", "a member shares waits:")
	return errors.Join(nodes[2].Replace(ctx, u.current), testkit.Sleep(ctx, reportDelay))
}

func (u *upgradeWaits) finalizeUnderLoad(ctx context.Context) error {
	workers := startHTTPWorkers(ctx, u.servers.Nodes, "job")
	defer workers.stop()
	if err := u.checkQueue(ctx, workers, "that member is upgraded"); err != nil {
		return err
	}
	if err := finalize(ctx, u.servers); err != nil {
		return err
	}
	return u.checkQueue(ctx, workers, "finalized")
}

// checkQueue holds the workers' lock until they have given up twice each. Their waits must then
// leave the queue, and the jobs must go on after the release.
func (u *upgradeWaits) checkQueue(ctx context.Context, w *httpWorkers, phase string) (err error) {
	defer func() {
		if err != nil {
			err = fmt.Errorf("%s: %w", phase, err)
		}
	}()
	lock := httpLock{u.servers.Nodes[0], "job"}
	hold, err := lock.acquire(ctx, rand.Text(), longWait, conditionTimeout)
	if err != nil {
		return fmt.Errorf("the slow holder did not get the lock: %w", err)
	}
	before := w.gaveUp.Load()
	if err := awaitCondition(ctx, "the workers give up", func() (bool, error) {
		return w.gaveUp.Load() >= before+2*waitingWorkers, nil
	}); err != nil {
		return err
	}
	now, gaveUp := time.Now(), w.gaveUp.Load()-before
	if err := awaitCondition(ctx, "the abandoned waits leave the queue", func() (bool, error) {
		queued, err := w.countAbandoned(ctx, lock, now)
		return queued == 0, err
	}); err != nil {
		return err
	}
	if err := lock.release(ctx, hold); err != nil {
		return err
	}
	const jobs = 10 * waitingWorkers
	released, before := time.Now(), w.jobs.Load()
	if err := awaitCondition(ctx, "the jobs go on", func() (bool, error) {
		return w.jobs.Load() >= before+jobs, nil
	}); err != nil {
		return err
	}
	u.printf("  %-26s %d abandoned waits left the queue, then %.0f jobs/s ran\n", phase+":", gaveUp,
		jobs/time.Since(released).Seconds())
	return nil
}

// awaitCondition polls until holds returns true without an error, or conditionTimeout has passed.
func awaitCondition(ctx context.Context, what string, holds func() (bool, error)) error {
	var err error
	if !testkit.Holds(ctx, conditionTimeout, func() (done bool) {
		done, err = holds()
		return done && err == nil
	}) {
		ended := cmp.Or(ctx.Err(), context.DeadlineExceeded)
		return fmt.Errorf("wait until %s: %w", what, errors.Join(ended, err))
	}
	return nil
}

// releasedProgram returns release if it is the path of a program, and builds it otherwise.
func releasedProgram(ctx context.Context, s *setup, release string) (string, error) {
	if _, err := os.Stat(release); err == nil {
		return release, nil
	}
	return localcluster.BuildCommit(ctx, release, s.work)
}
