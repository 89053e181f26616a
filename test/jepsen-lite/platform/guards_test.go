//go:build integration && linux

package platform

import (
	"fmt"
	"slices"
	"time"
)

// The cases in this file tempt empty nodes to create a second cluster.

// foundingTime is far longer than empty nodes need to found a cluster once the records of dead
// instances have expired.
const foundingTime = 40 * time.Second

// requireNoOtherCluster requires for a time that no instance is ready or in a new cluster. A new
// cluster grants nothing at first, so only its ID shows it in time.
func (s *service) requireNoOtherCluster(instances []*instance) {
	answers := 0
	s.throughout(foundingTime, func() error {
		for _, i := range instances {
			if !i.node.Running() {
				continue
			}
			status, err := s.status(i)
			if err != nil {
				continue
			}
			answers++
			if status.ClusterID != "" && status.ClusterID != s.clusterID {
				return fmt.Errorf("%s is in a second cluster, %s", i, status.ClusterID)
			}
			if status.Ready {
				return fmt.Errorf("%s is ready without a quorum", i)
			}
		}
		return nil
	})
	for _, i := range instances {
		if i.node.Running() {
			s.logf("%s: %v", i, s.readyz(i))
		} else {
			answers++
			s.logf("%s has exited:\n%s", i, i.node.LogTail(1))
		}
	}
	if answers == 0 {
		s.faultf("none of %v answered", instances)
	}
}

// unreachable starts three instances that cannot reach the old ones.
func (s *service) unreachable() {
	old, created := slices.Clone(s.running), s.create(s.tasks())
	s.cut(old, created)
	s.requireNoOtherCluster(s.start(created...))
	s.heal()
	s.awaitReady(created...)
	s.stopWithSpares(old...)
}

// allDie loses every instance, so that their replacements found a new cluster.
func (s *service) allDie() {
	s.app.mayLose.Store(true)
	s.kill(s.running...)
	// Until the workers have noticed, they tell new nodes of the old cluster, which those then await.
	time.Sleep(absence)
	s.requireSafeNewCluster()
}

// requireSafeNewCluster starts instances that found a cluster in place of a lost one. Its first
// grant must follow the end of all old locks, and have a higher token.
func (s *service) requireSafeNewCluster() {
	s.t.Helper()
	s.awaitReady(s.launchTasks(s.tasks())...)
	token := s.awaitGrant("first")
	s.app.requireLossReported()
	s.stopApplication()
	s.logf("the new cluster's first token is higher by %d", s.recordToken(token))
	lost := s.clusterID
	if s.clusterID = s.mustStatus(s.running[0]).ClusterID; s.clusterID == lost {
		s.faultf("the new cluster has the ID of the lost one")
	}
	s.startApplication()
}

// twoDie loses the quorum. The platform replaces both instances, and then a deploy begins.
func (s *service) twoDie() {
	s.awaitHealthy(s.running...)
	s.app.mayLose.Store(true)
	s.mayExit.Store(true)
	s.kill(s.running[:2]...)
	survivor := s.running[0]
	replacements := s.launch(2)
	s.requireNoOtherCluster(append(replacements, s.launch(s.tasks())...))
	s.requireNoGrant(survivor)
	if err := s.checkHealth(s.ctx, survivor); err != nil {
		s.faultf("the platform would erase the last disk: %v", err)
	}
}

// splitStart starts six empty instances in two groups that cannot reach each other.
func (s *service) splitStart() {
	s.mayExit.Store(true)
	created := s.create(2 * voters)
	s.cut(created[:voters], created[voters:])
	s.requireNoOtherCluster(s.start(created...))
}
