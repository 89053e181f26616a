//go:build integration

package localcluster

import (
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/coordd/coordd/internal/testkit"
	"github.com/coordd/coordd/internal/testkit/process"
)

func TestSecureClusterRequiresTLSAndUsers(t *testing.T) {
	const timeout = 30 * time.Second
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	dir := t.TempDir()
	binary, err := Build(t.Context(), dir)
	must(err)
	group := process.NewGroup(dir)
	defer group.Close(0)
	c, err := Found(t.Context(), group, Plan{Binary: binary, Folder: dir, Nodes: 3, Secure: true})
	must(err)

	for _, address := range c.Endpoints() {
		reply, err := c.App.Once(address, timeout, "SET", address, "app")
		must(err)
		must(reply.Err())
		if reply, err := (Login{}).Once(address, timeout, "GET", "a"); err == nil && reply.Err() == nil {
			t.Errorf("%s serves a client without TLS", address)
		}
		reply, err = Login{TLS: c.App.TLS}.Once(address, timeout, "GET", "a")
		if err != nil || reply.Err() == nil {
			t.Errorf("%s answers a client without a user with %v, %v", address, reply, err)
		}
	}
	wrong := c.App
	wrong.Password = "wrong"
	if _, err := wrong.Dial(c.Nodes[0].RedisAddr, timeout); err == nil {
		t.Error("Dial accepts a wrong password")
	}
	for user, login := range map[string]Login{"app": c.App, "ops": c.Operator} {
		command := exec.Command(binary, "cli", "ACL", "WHOAMI")
		command.Env = append(os.Environ(), c.Env(login)...)
		output, err := command.CombinedOutput()
		if err != nil || !strings.Contains(string(output), user) {
			t.Errorf("the environment of %s gives %s, %v", user, output, err)
		}
	}
	_, err = c.Nodes[0].Metrics(t.Context())
	must(err)

	newcomer, err := c.Newcomer()
	must(err)
	must(newcomer.Start())
	must(testkit.Await(t.Context(), timeout, func() error {
		add := exec.Command(binary, "members", "add", newcomer.Name, newcomer.PeerAddr)
		add.Env = append(os.Environ(), c.Env(c.Operator)...)
		return add.Run()
	}))
	must(newcomer.WaitReady(t.Context()))
}

// coordd init creates only clusters with an odd number of nodes.
func TestSecureClusterWithEvenNumberOfNodes(t *testing.T) {
	binary, err := Build(t.Context(), t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	for _, count := range []int{2, 4} {
		dir := t.TempDir()
		group := process.NewGroup(dir)
		defer group.Close(0)
		plan := Plan{Binary: binary, Folder: dir, Nodes: count, Secure: true}
		c, err := Found(t.Context(), group, plan)
		if err != nil {
			t.Fatal(err)
		}
		if _, status, err := c.Leader(t.Context()); err != nil || len(status.Members) != count {
			t.Errorf("the members of %d nodes are %v (%v)", count, status.Members, err)
		}
	}
}
