//go:build integration && linux

package platform

import (
	"errors"
	"fmt"
	"slices"
	"time"
)

// ECS keeps a task pending while one of its containers waits for another. It publishes the address
// of a task, and counts it in a deploy, only when the task runs.

// isGated reports whether a task that starts now is pending until its node is healthy.
func (s *service) isGated() bool {
	return !s.balanced && slices.ContainsFunc(s.template.dependencies, func(d dependency) bool {
		return d.ContainerName == s.template.container.Name && s.evaluate(d.Condition) == "HEALTHY"
	})
}

// launchTasks starts instances, and returns those that ECS would consider running. It ends the
// others when their start timeout has passed.
func (s *service) launchTasks(n int) (running []*instance) {
	if !s.isGated() {
		return s.launch(n)
	}
	var pending []*instance
	for range n {
		pending = append(pending, s.newInstance())
	}
	s.start(pending...)
	deadline := time.Now().Add(seconds(s.template.container.StartTimeout))
	for len(pending) > 0 && time.Now().Before(deadline) {
		time.Sleep(time.Second / 4)
		for _, i := range pending {
			if i.healthy.Load() {
				s.logf("%s is healthy, and its task runs", i)
				s.publish(i)
				running = append(running, i)
			}
		}
		pending = without(pending, running...)
	}
	for _, i := range pending {
		s.logf("%s is still pending: %v", i, s.readyz(i))
	}
	if len(pending) > 0 {
		s.stop(pending...)
	}
	return running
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
