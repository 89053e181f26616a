//go:build integration && linux

package platform

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"
)

// The cases in this file are an operator's procedures from the manual.

// change runs coordd init and deploys the result. The manual's check must tell both states apart.
func (s *service) change(arguments ...string) {
	s.t.Helper()
	s.init(arguments...)
	// Some steps change only the files of clients.
	if !slices.Equal(s.running[0].environment, s.environment()) {
		if _, err := s.operate("status", "--dir", "cluster"); err == nil {
			s.faultf("status --dir passes before the deploy of init %v", arguments)
		}
	}
	s.deploy()
	s.awaitCommand("status", "--dir", "cluster")
}

// forbidFounding is the last step of an installation.
func (s *service) forbidFounding() { s.change("--formed") }

// olderRelease is the last one whose newest machine version is 16.
const olderRelease = "0.15"

// foundWithOlderRelease founds a cluster with fixed members, and adopts the bundle by restarts in
// place. Only such a cluster waits for a finalization: if its founders could have run a newer
// machine version, there is no build to go back to.
func (s *service) foundWithOlderRelease() {
	must(s.t, run("install", "-m", "755", *older, s.path("image/older")))
	config := s.path("image/etc/coordd/coordd.toml")
	must(s.t, run("cp", "-a", s.path("cluster", clusterHost), filepath.Dir(config)))
	must(s.t, run("chown", "-R", s.template.user, filepath.Dir(config)))
	setting := regexp.MustCompile(`(?m)^voters = .*$`)
	must(s.t, os.WriteFile(config, setting.ReplaceAll([]byte(readFile(s.t, config)), nil), 0o600))
	for _, i := range s.create(voters) {
		i.environment = slices.Clone(s.template.imageEnvironment)
		i.olderCommand = []string{"/older", "serve", "--config", "/etc/coordd/coordd.toml"}
		i.advertiseAddress()
		s.start(i)
	}
	s.awaitFounding()
	for _, i := range s.running {
		s.signalAndWait(i)
		i.environment, i.olderCommand = s.environment(), nil
		s.serve(i)
		s.awaitReady(i)
		s.awaitTargets(len(s.running), s.running)
	}
}

// machineVersion upgrades a cluster that is held at the previous machine version, goes back before
// the finalization, and upgrades again.
func (s *service) machineVersion() {
	const previous = 15
	settings := s.path("cluster/settings.toml")
	lifted := readFile(s.t, settings)
	held := fmt.Sprintf("machine-version = %d\n%s", previous, lifted)
	use := func(text string) { must(s.t, os.WriteFile(settings, []byte(text), 0o600)) }
	requireVersion := func(want int) {
		for _, i := range s.running {
			s.eventually(fmt.Sprint(i, " has machine version ", want), func() error {
				if version := s.mustStatus(i).MachineVersion; version != want {
					return fmt.Errorf("it has %d", version)
				}
				return nil
			})
		}
	}

	use(held)
	s.init()
	s.foundWithOlderRelease()
	requireVersion(previous)
	use(lifted)
	s.change("--formed")
	requireVersion(previous)

	use(held)
	s.change()
	outdated := s.environment()
	if _, err := s.operate("upgrade", "finalize"); err == nil {
		s.faultf("the upgrade was finalized although all nodes are held back")
	}
	requireVersion(previous)

	use(lifted)
	s.change()
	requireVersion(previous)
	s.awaitCommand("upgrade", "finalize")
	newest := s.mustStatus(s.running[0]).NewestVersion
	if newest <= previous {
		s.t.Fatalf("the newest machine version is %d", newest)
	}
	requireVersion(newest)

	// A rollback that comes too late must not take the votes.
	s.withOutdatedInstance(outdated, func(late *instance, leader nodeStatus) error {
		if leader.hasVoter(late) {
			return errors.New("a node that is held back got a vote after the finalization")
		}
		return nil
	})
}

// withOutdatedInstance runs an instance with earlier variables while a condition must hold.
func (s *service) withOutdatedInstance(
	environment []string, condition func(outdated *instance, leader nodeStatus) error,
) {
	s.mayExit.Store(true)
	defer s.mayExit.Store(false)
	current, outdated := slices.Clone(s.running), s.create(1)[0]
	outdated.environment = environment
	s.start(outdated)
	s.throughout(absence, func() error {
		_, status := s.leader(current)
		return condition(outdated, status)
	})
	s.logf("%s has an outdated bundle: %v", outdated, s.readyz(outdated))
	s.kill(outdated)
}

// rotate takes a secret through the three steps of a rotation, each with a deploy.
func (s *service) rotate(secret string, afterDeploy func(step int)) {
	s.t.Helper()
	for step := 1; step <= 3; step++ {
		s.change("--rotate", secret, "--step", fmt.Sprint(step))
		afterDeploy(step)
	}
}

func refused(outdated *instance, leader nodeStatus) error {
	if leader.hasMember(outdated) {
		return errors.New("a node with a replaced secret became a member")
	}
	return nil
}

// replaceAuthorities replaces the authority of the nodes, and then that of the client ports.
func (s *service) replaceAuthorities() {
	s.init("--formed")
	outdated := s.environment()
	s.rotate("nodes-ca", func(int) {})
	s.withOutdatedInstance(outdated, refused) // it still has the gossip key

	oldTrust := s.login("app.env")
	s.rotate("ca", func(step int) {
		if step == 1 { // clients read their authorities only once
			s.stopApplication()
			s.startApplication()
		}
	})
	for _, i := range s.running {
		s.mustStatus(i)
		if _, err := oldTrust.once(i.address, "PING"); err == nil {
			s.faultf("%s still has a certificate of the old authority", i)
		}
	}
}

// replaceGossipKey completes each step on the workers too.
func (s *service) replaceGossipKey() {
	s.init("--formed")
	outdated, oldKey := s.environment(), s.gossipKey("gossip-key")
	var newKey []byte
	s.rotate("gossip-key", func(step int) {
		if step == 1 {
			newKey = s.gossipKey("gossip-key-next")
		}
		keys := [][][]byte{{oldKey, newKey}, {newKey, oldKey}, {newKey}}[step-1]
		for _, worker := range s.app.gossip {
			must(s.t, worker.SetKeys(keys[0], keys[1:]...))
		}
		s.app.awaitGossip()
	})
	s.withOutdatedInstance(outdated, refused)
}

// lostMajority follows the manual's way back after two instances have died at once.
func (s *service) lostMajority() {
	s.forbidFounding()
	s.twoDie()
	s.mayExit.Store(false)
	s.stop(slices.DeleteFunc(slices.Clone(s.running), func(i *instance) bool {
		return !i.node.Running()
	})...)
	s.kill(s.running...)
	time.Sleep(longTTL)

	// Without the operator's consent, even a complete set of empty nodes waits.
	s.requireNoOtherCluster(s.launch(s.tasks()))
	s.stop(s.running...)

	s.init("--allow-founding")
	s.allowFounding()
	s.requireSafeNewCluster()
	s.forbidFounding()
}

// requireWarning checks whether coordd status has a warning. No warning may fail its check.
func (s *service) requireWarning(text string, want bool) {
	s.t.Helper()
	s.eventually(fmt.Sprintf("the warning %q is shown: %t", text, want), func() error {
		output, err := s.operate("status", "--check")
		if err == nil && strings.Contains(output, text) != want {
			err = errors.New(output)
		}
		if err != nil {
			time.Sleep(time.Second) // each attempt starts a process
		}
		return err
	})
}

// Parts of the warnings of coordd status.
const secondClusterWarning, sparesWarning = "a second cluster", "during a deploy"

// rollback abandons a deploy whose instances cannot join, and rolls back one that has succeeded.
func (s *service) rollback() {
	first := s.stack.parameters[versionParameter]
	s.forbidFounding()
	formed := s.stack.parameters[versionParameter]

	s.setParameter(versionParameter, s.storeForeignBundle())
	old := slices.Clone(s.running)
	foreign := s.launch(s.tasks())
	s.throughout(absence, func() error {
		_, status := s.leader(old)
		if len(status.Members) != len(old) {
			return fmt.Errorf("the members are %v", status.Members)
		}
		return nil
	})
	s.setParameter(versionParameter, formed)
	s.stop(foreign...)

	// The newest version of the secret is still the wrong one.
	s.kill(old[0])
	s.launchReady(1)
	s.awaitCommand("status", "--dir", "cluster")
	s.requireWarning(secondClusterWarning, false)

	s.setParameter(versionParameter, first)
	s.deploy()
	s.requireWarning(secondClusterWarning, true)
	s.change() // the directory is ahead of the nodes
	s.requireWarning(secondClusterWarning, false)

	// Without a version, a new instance reads the newest bundle.
	s.setParameter(versionParameter, "")
	replaced := s.running[0]
	s.launchReady(1)
	s.stopWithSpares(replaced)
	s.awaitCommand("status", "--dir", "cluster")
}

// fiveVoters goes from three voters to five and back. There are never fewer instances than voters.
func (s *service) fiveVoters() {
	s.forbidFounding()
	s.requireWarning(sparesWarning, false)
	if s.checkParameter(tasksParameter, "4") == nil {
		s.faultf("the template allows a lasting spare")
	}
	setVoters := func(n int) {
		s.change("--voters", fmt.Sprint(n))
		s.voters = n
		s.awaitMembers()
	}

	s.setParameter(tasksParameter, "5")
	s.launchReady(s.tasks() - len(s.running))
	s.requireWarning(sparesWarning, true)
	setVoters(5)
	s.requireWarning(sparesWarning, false)

	leader, _ := s.leader(s.running)
	s.kill(leader, without(s.running, leader)[0])
	s.launchReady(2)
	s.app.awaitRenewals()
	s.awaitMembers()

	setVoters(3)
	s.requireWarning(sparesWarning, true)
	s.setParameter(tasksParameter, "3")
	s.stopWithSpares(s.voting()[:len(s.running)-s.tasks()]...) // ECS may choose any tasks
	s.requireWarning(sparesWarning, false)
}
