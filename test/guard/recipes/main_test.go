package recipes

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/internal/testkit/localcluster"
	"github.com/coordd/coordd/internal/testkit/process"
	tcprelay "github.com/coordd/coordd/internal/testkit/relay"
	"github.com/coordd/coordd/test/compat/cluster"
)

var (
	servers       *process.Group // stopped after all tests
	workFolder    string
	coorddProgram string
	coorddAt      string          // one address in front of three nodes
	coorddLink    *tcprelay.Relay // to coorddAt, for the Redis clients of the pages
)

func TestMain(m *testing.M) { os.Exit(run(m)) }

func run(m *testing.M) int {
	var err error
	if workFolder, err = os.MkdirTemp("", "coordd-recipes-"); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer func() { _ = os.RemoveAll(workFolder) }()
	servers = process.NewGroup(workFolder)
	defer servers.Close(5 * time.Second)
	ctx := context.Background()
	coorddProgram, err = localcluster.Build(ctx, workFolder)
	if err == nil {
		var nodes *cluster.Cluster
		plan := localcluster.Plan{Binary: coorddProgram, Folder: workFolder, Nodes: 3}
		if nodes, err = cluster.StartCoordd(ctx, servers, plan); err == nil {
			coorddAt = nodes.Address
			coorddLink, err = tcprelay.New(coorddAt)
		}
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer coorddLink.Close()
	return m.Run()
}

// must panics on an error, which keeps the examples short.
func must(err error) {
	if err != nil {
		panic(err)
	}
}

// newSession returns a new client and a session.
func newSession(t *testing.T) (*client.Client, *client.Session) {
	t.Helper()
	ctx := t.Context()
	cluster, err := client.Dial(ctx, client.Options{Endpoints: []string{coorddAt}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cluster.Close() })
	session, err := cluster.OpenSession(ctx, client.SessionOptions{TTL: 10 * time.Second})
	if err != nil {
		t.Fatal(err)
	}
	return cluster, session
}

// requireProgram returns the path of a program, or skips the test if it is missing.
func requireProgram(t *testing.T, program, packages string) string {
	t.Helper()
	path, err := exec.LookPath(program)
	if errors.Is(err, exec.ErrNotFound) {
		t.Skipf("%s is not installed (Debian: apt-get install %s)", program, packages)
	}
	if err != nil {
		t.Fatal(err)
	}
	return path
}
