//go:build integration && linux

package year

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/coordd/coordd/internal/testkit/releases"
)

// addNode follows "Add a node". The cluster keeps three or four members.
func (c *cluster) addNode() {
	if len(c.members) > 3 {
		c.removeNode()
	}
	h := pick(c.random, slices.DeleteFunc(slices.Clone(c.hosts), func(h *host) bool {
		return slices.Contains(c.members, h)
	}))
	c.t.Logf("  adding %s", h)
	c.init(h.name)
	c.distribute()
	h.image = c.current
	c.install(h)
	c.start(h)
	c.admit(h)
	c.members = append(c.members, h)
}

var advisedCommand = regexp.MustCompile(`coordd (members (?:add|remove) [^,\n]+)`)

// admit runs the commands that coordd members prints for a node that waits to be added.
func (c *cluster) admit(h *host) {
	c.t.Helper()
	status, err := c.status(h)
	must(c.t, err)
	add := "members add " + status.NodeID + " " + h.port(peerPort)
	var advice string
	c.eventually("coordd members says how to add "+h.name, func() error {
		done := c.try("members")
		for advice = range strings.Lines(done.output) {
			if strings.Contains(advice, add) {
				return nil
			}
		}
		return errors.New(done.String())
	})
	for _, command := range advisedCommand.FindAllStringSubmatch(advice, -1) {
		c.changeMembers(strings.Fields(command[1])...)
	}
	c.awaitReady(h)
}

// changeMembers runs members add or members remove until it has taken effect. After an election, a
// leader refuses a change until it has heard from the members, and may have made it already.
func (c *cluster) changeMembers(arguments ...string) {
	c.t.Helper()
	c.eventually("the members change", func() error {
		done := c.try(arguments...)
		if done.code == 0 {
			return nil
		}
		c.t.Logf("  repeating after %v", done)
		c.repeated++
		if arguments[1] == "remove" && !strings.Contains(c.memberList(), arguments[2]) {
			return nil
		}
		return done.err()
	})
}

// memberList describes the members as the leader knows them.
func (c *cluster) memberList() string {
	_, status := c.leader()
	var lines []string
	for _, m := range status.Members {
		lines = append(lines, fmt.Sprint(m.NodeID, " ", m.PeerAddress, " ", m.Voter))
	}
	slices.Sort(lines)
	return strings.Join(lines, "\n")
}

func (c *cluster) memberID(h *host) string {
	_, status := c.leader()
	for _, m := range status.Members {
		if m.PeerAddress == h.port(peerPort) {
			return m.NodeID
		}
	}
	c.t.Fatalf("%s is not among the members %v", h, status.Members)
	return ""
}

// removeNode follows "Remove a node".
func (c *cluster) removeNode() {
	if len(c.members) == 3 {
		if c.impaired != nil {
			id := c.memberID(pick(c.random, c.working()))
			c.requireRefusal(c.memberList, func() result { return c.try("members", "remove", id) })
		}
		c.addNode()
	}
	h := pick(c.random, c.members)
	c.t.Logf("  removing %s", h)
	c.changeMembers("members", "remove", c.memberID(h))
	if h != c.impaired {
		c.awaitExit(h, "it was removed")
	}
	c.wipe(h)
	if h == c.impaired {
		c.endFault()
	}
	c.members = without(c.members, h)
	c.init("--remove", h.name)
	c.distribute()
	c.startApplication()
}

// removeBootstrapExpect follows "Remove bootstrap-expect". A host that is down gets its files when
// it returns.
func (c *cluster) removeBootstrapExpect() {
	c.init("--formed")
	c.distribute()
}

// replaceNode follows "Replace a node that lost its disk". If a node has a fault, it is that one,
// because a second loss would end the quorum.
func (c *cluster) replaceNode() {
	c.removeBootstrapExpect()
	h := c.impaired
	if h == nil {
		h = pick(c.random, c.members)
	}
	c.wipe(h)
	if c.impaired != nil {
		c.endFault()
	}
	c.start(h)
	c.admit(h)
}

// restartAll stops all nodes and starts them again.
func (c *cluster) restartAll() {
	for _, h := range c.reachable() {
		c.stop(h)
	}
	c.start(c.reachable()...)
}

// upgrade follows "Upgrade a cluster", and finalizes half of the upgrades.
func (c *cluster) upgrade() {
	c.changeImage(c.current)
	if c.random.IntN(2) == 0 {
		return
	}
	version := func() string {
		_, status := c.leader()
		return fmt.Sprint("machine version ", status.MachineVersion)
	}
	finalize := func() result { return c.try("upgrade", "finalize") }
	if _, status := c.leader(); c.impaired != nil && status.MachineVersion < status.NewestVersion {
		c.requireRefusal(version, finalize)
	} else if c.impaired == nil {
		c.eventually("the upgrade is finalized", func() error { return finalize().err() })
	}
}

// rollBack follows "Roll back". Later steps thus also meet nodes of the previous release.
func (c *cluster) rollBack() {
	if _, status := c.leader(); status.MachineVersion <= int(releases.Last().MachineVersion) {
		c.changeImage(c.previous)
		return
	}
	h := pick(c.random, c.working())
	c.stop(h)
	h.image = c.previous
	c.require(c.inContainer(h, nil, "config", "check", "--config", configFile))
	c.launch(h)
	c.awaitExit(h, "its build is too old for the cluster")
	h.image = c.current
	c.start(h)
}

// changeImage restarts one node at a time with an image. A host that is down keeps its image.
func (c *cluster) changeImage(to *image) {
	for _, h := range c.reachable() {
		if h.image == to {
			continue
		}
		h.image = to
		c.require(c.inContainer(h, nil, "config", "check", "--config", configFile))
		c.stop(h)
		c.start(h)
		if h != c.impaired {
			c.awaitReady(h)
		}
	}
}
