//go:build integration && linux

package platform

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"
)

// The cases in this file are what a platform does by itself. No client may notice them.

// death kills the leader, and then each other instance as soon as the last replacement is ready.
func (s *service) death() {
	leader, _ := s.leader(s.running)
	s.kill(leader)
	time.Sleep(absence)
	s.launchReady(1)
	for range voters - 1 {
		s.kill(s.running[0])
		s.launchReady(1)
	}
}

// terminateFirst starts each replacement only after the old instance has ended.
func (s *service) terminateFirst() {
	for _, old := range slices.Clone(s.running) {
		s.stop(old)
		s.launchReady(1)
	}
}

func (s *service) launchFirst() {
	for _, old := range slices.Clone(s.running) {
		s.launchReady(1)
		s.stopWithSpares(old)
	}
}

func (s *service) ecsDeploy() {
	for range 3 {
		s.deploy()
		time.Sleep(s.template.recordTTL)
	}
}

// scale grows to five instances twice. It shrinks by two voters, and then by a voter and a spare.
func (s *service) scale() {
	s.launchReady(2)
	s.awaitMembers()
	leader, _ := s.leader(s.running)
	s.stopWithSpares(leader, without(s.voting(), leader)[0])
	s.launchReady(2)
	voting := s.voting()
	s.stopWithSpares(voting[0], without(s.running, voting...)[0])
}

// reboot restarts the leader with its disk, without a spare and then with one.
func (s *service) reboot() {
	for spares := range 2 {
		extra := s.launchReady(spares)
		leader, before := s.leader(s.running)
		s.signalAndWait(leader)
		time.Sleep(absence)
		_, during := s.leader(without(s.running, leader))
		if kept := during.hasVoter(leader); kept != (spares == 0) {
			s.faultf("with %d spares, the members during a reboot are %v", spares, during.Members)
		}
		s.serve(leader)
		s.awaitReady(leader)
		if s.mustStatus(leader).NodeID != before.NodeID {
			s.faultf("%s did not keep its data", leader)
		}
		if spares > 0 {
			s.stopWithSpares(extra...)
		}
	}
}

// partition cuts the leader off, without a replacement and then with one. Clients still reach it.
func (s *service) partition() {
	for replacements := range 2 {
		leader, _ := s.leader(s.running)
		extra := s.create(replacements)
		s.cut([]*instance{leader}, append(without(s.running, leader), extra...))
		s.awaitReady(s.start(extra...)...)
		time.Sleep(absence)
		s.requireNoGrant(leader)
		_, during := s.leader(without(s.running, leader))
		if kept := during.hasVoter(leader); kept != (replacements == 0) {
			s.faultf("with %d replacements, the members during a partition are %v",
				replacements, during.Members)
		}
		s.heal()
		s.awaitReady(leader)
		if replacements > 0 {
			s.stopWithSpares(extra...)
		}
	}
}

// crashLoop kills a dozen spares, in turn when they are ready and while they start.
func (s *service) crashLoop() {
	before := s.voting()
	for n := range 12 {
		spare := s.launch(1)
		if n%2 == 0 {
			s.awaitReady(spare...)
		} else {
			time.Sleep(time.Duration(n) * 100 * time.Millisecond)
		}
		s.kill(spare...)
	}
	if after := s.voting(); !slices.Equal(before, after) {
		s.faultf("crashing spares changed the voters from %v to %v", before, after)
	}
}

// reusedAddress replaces the leader with an empty node at the same address.
func (s *service) reusedAddress() {
	leader, before := s.leader(s.running)
	leader.unwatch()
	leader.node.Kill()
	files, err := filepath.Glob(filepath.Join(leader.volume, "*"))
	must(s.t, err)
	for _, file := range files {
		must(s.t, os.RemoveAll(file))
	}
	s.serve(leader)
	s.awaitReady(leader)
	if s.mustStatus(leader).NodeID == before.NodeID {
		s.faultf("the empty node has the ID of its predecessor")
	}
}

// stopBeforeSpares is a deploy that does not wait for the new instances. They start just after the
// signal, and then as late as a platform that must first pull the image.
func (s *service) stopBeforeSpares() {
	for _, delay := range []time.Duration{200 * time.Millisecond, 40 * time.Second} {
		wait := s.beginStop(s.running...)
		time.Sleep(delay)
		s.launchReady(s.tasks())
		wait()
		s.app.awaitService()
		s.awaitTargets(len(s.running), s.running)
	}
}

// staleRecords deploys while more and more silent addresses come first in the name.
func (s *service) staleRecords() {
	var stale []string
	for _, wanted := range []int{6, 12, 30} {
		for len(stale) < wanted {
			address := s.newAddress(fmt.Sprint("stale", len(stale)))
			stale = append(stale, address)
			must(s.t, silence(address))
			s.zone.addFirst(clusterHost, address)
		}
		s.logf("the name has %d stale records", wanted)
		s.deploy()
		s.app.awaitRenewals()
		begun := time.Now()
		if _, err := s.coordd(s.app.login.variables(), "lock", "new", "--", "true"); err != nil {
			s.faultf("with %d stale records, %v", wanted, err)
		}
		s.logf("a new coordd lock took %.1f s", time.Since(begun).Seconds())
	}
	s.requireHealthyCluster()
	for _, address := range stale {
		s.zone.remove(address)
	}
}

// frozen stops the leader's process until its health check fails, and then replaces it.
func (s *service) frozen() {
	leader, _ := s.leader(s.running)
	s.awaitHealthy(leader)
	leader.frozen.Store(true)
	must(s.t, syscall.Kill(leader.node.PID(), syscall.SIGSTOP))
	check := s.template.container.HealthCheck
	time.Sleep(seconds((check.Retries - 1) * check.Interval)) // it cannot be unhealthy earlier
	s.eventually("the frozen node is unhealthy", func() error {
		if !leader.unhealthy.Load() {
			return errors.New("its health check has not failed often enough")
		}
		return nil
	})
	s.kill(leader)
	s.launchReady(1)
}

// withoutVoters restarts fixed members in place. If this case loses locks too, the machine is too
// busy for the others to say anything about the setting.
func (s *service) withoutVoters() {
	for _, i := range s.create(voters) {
		i.environment = append(i.environment, "COORDD_VOTERS=0", "COORDD_HANDOVER_TIMEOUT=0s")
		i.advertiseAddress()
		s.start(i)
	}
	s.awaitFounding()
	for n := range 3 * voters {
		restarted := s.running[n%voters]
		s.signalAndWait(restarted)
		s.serve(restarted)
		s.awaitReady(restarted)
		s.awaitTargets(len(s.running), s.running)
		time.Sleep(s.template.recordTTL)
	}
}
