//go:build integration && linux

package platform

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/coordd/coordd/internal/testkit/process"
)

// ECS keeps a task pending while one of its containers waits for another. It publishes the address
// of a task, and counts it in a deploy, only when the task runs.

// gateStopTimeout is the default of ECS.
const gateStopTimeout = 30 * time.Second

// isGated reports whether a task that starts now is pending until its node is healthy.
func (s *service) isGated() bool {
	return !s.balanced && slices.ContainsFunc(s.template.gate.DependsOn, func(d dependency) bool {
		return s.evaluate(d.Condition) == "HEALTHY"
	})
}

// launchTasks starts instances, and returns those that ECS would consider running. When the start
// timeout has passed, AWS's published agent gives up the gate. That ends the task only if the gate
// is essential (handleTerminalDependencyError in aws/amazon-ecs-agent).
func (s *service) launchTasks(n int) (running []*instance) {
	if s.balanced {
		return s.launch(n)
	}
	var pending []*instance
	for range n {
		i := s.newInstance()
		s.checkImage(i)
		pending = append(pending, i)
	}
	s.start(pending...)
	deadline := time.Now().Add(seconds(s.template.container.StartTimeout))
	for ; len(pending) > 0 && time.Now().Before(deadline); time.Sleep(time.Second / 4) {
		for _, i := range pending {
			if !s.isGated() || i.healthy.Load() {
				s.logf("the task of %s runs", i)
				s.startGate(i)
				s.publish(i)
				running = append(running, i)
			}
		}
		pending = without(pending, running...)
	}
	for _, i := range pending {
		s.logf("the gate of %s has timed out: %v", i, s.readyz(i))
		if !s.template.gate.Essential {
			s.publish(i)
			running = append(running, i)
		}
	}
	if pending = without(pending, running...); len(pending) > 0 {
		s.stop(pending...)
	}
	return running
}

// startSidecar starts a container that has none of the template's variables.
func (s *service) startSidecar(i *instance, container sidecar) (started *process.Process) {
	bare := &instance{name: i.name, root: i.root, environment: s.template.imageEnvironment}
	words := s.inContainer(bare, append([]string{"/coordd"}, container.Command...)...)
	must(s.t, s.network.Inside(i.name, func() (err error) {
		started, err = s.processes.Start(process.Spec{
			Name: "sidecar-" + container.Name + "-" + i.name, Path: words[0], Args: words[1:],
		})
		return err
	}))
	return started
}

// checkImage runs the containers that must succeed before the node starts.
func (s *service) checkImage(i *instance) {
	for _, check := range s.template.checks {
		ctx, cancel := context.WithTimeout(s.ctx, timeout)
		err := s.startSidecar(i, check).Wait(ctx)
		cancel()
		if err != nil {
			s.t.Fatalf("ECS would end the task of %s before its node starts: %v", i, err)
		}
	}
}

// startGate runs the gate. The agent ends a task whose essential container has exited.
func (s *service) startGate(i *instance) {
	gate := s.startSidecar(i, s.template.gate)
	ctx, unwatch := context.WithCancel(s.ctx)
	i.stopGate = func() {
		unwatch()
		gate.Stop(gateStopTimeout)
	}
	s.background.Go(func() {
		select {
		case <-ctx.Done():
		case <-gate.Exited():
			if ctx.Err() == nil && s.template.gate.Essential {
				s.faultf("ECS would end %s, because its gate has exited:\n%s", i, gate.LogTail(5))
			}
		}
	})
}

// awaitHealthy waits until the platform has seen the health check of each instance pass.
func (s *service) awaitHealthy(instances ...*instance) {
	s.t.Helper()
	for _, i := range instances {
		s.eventually(i.name+" is healthy", func() error {
			if !i.healthy.Load() {
				return errors.New("its health check has not passed yet")
			}
			return nil
		})
	}
}

// storeForeignBundle stores the bundle of another directory, which has other keys.
func (s *service) storeForeignBundle() (version string) {
	for _, arguments := range [][]string{
		{"--voters", fmt.Sprint(voters), "--cluster-name", clusterName, clusterHost}, {"--formed"},
	} {
		_, err := s.coordd(nil, append([]string{"init", "--dir", "other"}, arguments...)...)
		must(s.t, err)
	}
	return s.storeBundle("other")
}

// failedDeploy deploys tasks that cannot join. It assumes the worst that the documentation allows:
// during the grace period, ECS stops an old task for every new one that runs, even if unhealthy.
func (s *service) failedDeploy() {
	s.awaitHealthy(s.running...)
	working := s.stack.parameters[versionParameter]
	s.setParameter(versionParameter, s.storeForeignBundle())
	if running := s.launchTasks(s.tasks()); len(running) > 0 {
		s.t.Fatalf("ECS would stop the old tasks and erase the state, although %v cannot join", running)
	}
	s.setParameter(versionParameter, working) // the circuit breaker rolls the deploy back

	// A node that has been ready stays healthy without a quorum, also after a restart in place.
	s.requireHealthyCluster()
	s.stopApplication()
	survivor := s.running[0]
	s.kill(s.running[1:]...)
	survivor.unwatch()
	survivor.node.Kill()
	s.serve(survivor)
	s.eventually(survivor.name+" is healthy without a quorum", func() error {
		return s.checkHealth(s.ctx, survivor)
	})
	if s.readyz(survivor) == nil {
		s.faultf("%s is ready without a quorum", survivor)
	}
}
