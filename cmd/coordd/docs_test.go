package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/coordd/coordd/cmd/coordd/internal/cli"
	"github.com/coordd/coordd/internal/freeport"
	"github.com/coordd/coordd/internal/pages"
)

// TestPagesShowWhatHappens types every command of the pages that use a cluster, in order, into one
// shell, against a cluster of the page's own. "go run ./test/pages" also starts the cluster as the
// pages say, with the default ports.
func TestPagesShowWhatHappens(t *testing.T) {
	t.Parallel()
	for _, one := range []struct {
		page  string
		fewer int // commands than there must be
	}{
		{"README.md", 4}, {"docs/cli.md", 18}, {"docs/http.md", 20}, {"docs/redis.md", 5},
		{"docs/protocol/README.md", 30}, {"docs/protocol/pools.md", 8},
		{"docs/operations/deploy.md", 4}, {"docs/operations/secure.md", 2},
		{"docs/operations/monitor.md", 2}, {"docs/operations/members.md", 3},
		{"docs/operations/backup.md", 4}, {"docs/operations/troubleshoot.md", 2},
	} {
		t.Run(one.page, func(t *testing.T) {
			t.Parallel()
			needsCurl := one.page == "docs/http.md" || strings.HasPrefix(one.page, "docs/operations/")
			if _, err := exec.LookPath("curl"); err != nil && needsCurl {
				t.Skip("curl is not installed")
			}
			if _, err := exec.LookPath("python3"); err != nil && one.page == "docs/http.md" {
				t.Skip("python3 is not installed")
			}
			commands, err := pages.Read(filepath.Join("..", "..", filepath.FromSlash(one.page)))
			if err != nil {
				t.Fatal(err)
			}
			cluster := threeNodes(t)
			addresses := addressesOf(t, cluster)
			var typed []pages.Command
			for _, command := range commands {
				if strings.HasPrefix(command.Text, "go ") || strings.HasSuffix(command.Text, "coordd dev") {
					continue
				}
				command.Text = addresses.Replace(command.Text)
				command.Text = strings.ReplaceAll(command.Text, "./coordd ", "coordd ")
				typed = append(typed, command)
			}
			if len(typed) < one.fewer {
				t.Fatalf("found only %d command lines", len(typed))
			}
			shell := pages.Shell{Dir: t.TempDir(), Env: append(os.Environ(),
				"no_proxy=127.0.0.1", "COORDD_ENDPOINTS="+endpointsOf(cluster))}
			wrong, err := shell.Type(t.Context(), typed)
			if err != nil {
				t.Fatal(err)
			}
			for _, problem := range wrong {
				t.Errorf("%s, %v", one.page, problem)
			}
		})
	}
}

// addressesOf replaces the addresses that the pages name, of the first node and of one that joins
// it.
func addressesOf(t *testing.T, cluster devReady) *strings.Replacer {
	t.Helper()
	pairs := []string{
		"127.0.0.1:7480", cluster.Nodes[0].HTTP, "127.0.0.1:7680", cluster.Nodes[0].Gossip,
		"127.0.0.1:7481", cluster.Nodes[1].HTTP, "127.0.0.1:7482", cluster.Nodes[2].HTTP,
	}
	for _, address := range []string{
		"127.0.0.1:7390", "127.0.0.1:7490", "127.0.0.1:7590", "127.0.0.1:7690",
	} {
		free, err := freeport.Address()
		if err != nil {
			t.Fatal(err)
		}
		pairs = append(pairs, address, free)
	}
	return strings.NewReplacer(pairs...)
}

// documentedCluster runs a cluster of three nodes until the test ends, and gives its endpoints.
func documentedCluster(t *testing.T) string {
	t.Helper()
	return endpointsOf(threeNodes(t))
}

func endpointsOf(cluster devReady) string {
	var endpoints []string
	for _, node := range cluster.Nodes {
		endpoints = append(endpoints, node.Redis)
	}
	return strings.Join(endpoints, ",")
}

// threeNodes runs a cluster until the test ends.
func threeNodes(t *testing.T) devReady {
	t.Helper()
	c, ready, err := startCoorddDev(os.Getenv, "--nodes", "3")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if code := c.end(); code != cli.ExitOK {
			t.Error(fmt.Errorf("the cluster ended with exit code %d: %s", code, c.stderr))
		}
	})
	return ready
}
