//go:build integration && linux

package year

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// counterKey is written once in every step, so that a lost write shows.
const counterKey = "counter"

func (c *cluster) restartLeader() {
	leader, _ := c.leader()
	c.stop(leader)
	c.start(leader)
}

// requireStatus waits until coordd status --check exits with a code.
func (c *cluster) requireStatus(code int) {
	c.t.Helper()
	for _, h := range c.working() { // this is cheaper than repeating the command
		c.awaitReady(h)
	}
	c.eventually(fmt.Sprint("status --check exits with ", code), func() error {
		if done := c.try("status", "--check"); done.code != code {
			return fmt.Errorf("%v", done)
		}
		return nil
	})
}

// requireHealthy makes the checks that end every step.
func (c *cluster) requireHealthy() {
	c.t.Helper()
	c.requireStatus(0)
	for _, h := range c.members {
		c.eventually(h.name+" sees all members", func() error { return c.checkMembers(h) })
	}
	c.requireLocks()
	c.requireCounter()
	c.setCounter(c.counter + 1)
	c.requireCounter()
	c.requireSecrets(c.members)
	if c.allCurrent() {
		c.require(c.try("status", "--dir", "cluster", "--wait", "50s"))
	}
}

// checkMembers checks that a node sees exactly the expected members, as voters that are alive.
func (c *cluster) checkMembers(h *host) error {
	status, err := c.status(h)
	if err != nil {
		return err
	}
	var got, want []string
	for _, m := range status.Members {
		got = append(got, fmt.Sprint(m.PeerAddress, " ", m.Voter, " ", m.Gossip))
	}
	for _, m := range c.members {
		want = append(want, m.port(peerPort)+" true alive")
	}
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		return fmt.Errorf("it sees %q, want %q", got, want)
	}
	return nil
}

// requireLocks runs the commands of the README with the settings of an application, and waits for
// further grants to the workloads.
func (c *cluster) requireLocks() {
	c.t.Helper()
	cli := func(arguments ...string) string {
		c.t.Helper()
		return c.require(c.as("app.env", append([]string{"cli"}, arguments...)...))
	}
	// The reply is nil if the command was repeated after it had taken effect. FENCE shows the holder.
	cli("SET", "job", "me", "NX", "PX", "600000")
	c.requireHigherToken(strings.TrimPrefix(cli("FENCE", "job", "me"), "(integer) "))
	if reply := cli("SET", "job", "you", "NX", "PX", "600000"); reply != "(nil)" {
		c.t.Fatalf("SET NX of a held lock returned %q", reply)
	}
	cli("DEL", "job")
	output := c.require(c.as("app.env", "lock", "nightly-report", "--",
		"sh", "-c", `echo "token=$COORDD_FENCING_TOKEN"`))
	_, token, _ := strings.Cut(output, "token=")
	token, _, _ = strings.Cut(token, "\n")
	c.requireHigherToken(token)
	c.awaitGrants()
}

func (c *cluster) requireHigherToken(text string) {
	c.t.Helper()
	token, err := strconv.ParseInt(text, 10, 64)
	if err != nil || token <= c.token {
		c.t.Fatalf("a lock has the token %q, after an earlier one had %d", text, c.token)
	}
	c.token = token
}

func (c *cluster) setCounter(value int) {
	c.t.Helper()
	c.counter = value
	c.eventually("the counter is written", func() error {
		_, err := c.query(c.working()[0], c.login("app.env"), "SET", counterKey, strconv.Itoa(value))
		return err
	})
}

func (c *cluster) readCounter(h *host) (value int) {
	c.t.Helper()
	c.eventually("the counter is read", func() error {
		reply, err := c.query(h, c.login("app.env"), "GET", counterKey)
		if err == nil && len(reply.Text) > 0 {
			value, err = strconv.Atoi(string(reply.Text))
		}
		return err
	})
	return value
}

func (c *cluster) requireCounter() {
	c.t.Helper()
	for _, h := range c.working() {
		if got := c.readCounter(h); got != c.counter {
			c.t.Fatalf("the counter is %d at %s, want %d", got, h, c.counter)
		}
	}
}
