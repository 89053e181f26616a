//go:build integration

package main

import (
	"flag"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/coordd/coordd/internal/testkit/localcluster"
	"github.com/coordd/coordd/internal/testkit/process"
	"github.com/coordd/coordd/internal/testkit/releases"
)

var (
	initDirectories = flag.Bool("init", false,
		"build every release, and test the directories that its coordd init writes")
	builtReleases = flag.String("built", "",
		"a `directory` that has the releases' programs, named as in coordd-0.5")
)

// firstWithInit is the index of release 0.5.
const firstWithInit = 4

// Directories of coordd init contain private keys, so they cannot be in the archives.
func TestInitDirectoriesOfEveryRelease(t *testing.T) {
	if !*initDirectories {
		t.Skip("it needs -init")
	}
	current, err := localcluster.Build(t.Context(), t.TempDir())
	check(t, err)
	for _, release := range releases.All[firstWithInit:] {
		t.Run(release.Name, func(t *testing.T) {
			released := releasedProgram(t, release)
			t.Run("cluster", func(t *testing.T) { testInitCluster(t, released, current) })
			help, err := exec.Command(released, "init", "--help").CombinedOutput()
			check(t, err)
			for _, arguments := range [][]string{
				{"--kubernetes", "coordd"},
				{"--voters", "3", "locks.internal"},
				{"--env-syntax", "export", "db1"},
				{"--env-syntax", "plain", "db1"},
			} {
				if !strings.Contains(string(help), arguments[0]) {
					continue
				}
				t.Run(strings.Join(arguments, " "), func(t *testing.T) {
					dir := filepath.Join(t.TempDir(), "cluster")
					_, err := localcluster.Init(t.Context(), released, dir, arguments...)
					check(t, err)
					updateDirectory(t, current, dir)
				})
			}
		})
	}
}

// testInitCluster stops all nodes of a release, and starts this build with their files: first as
// they are, and then as this build's coordd init has updated them.
func testInitCluster(t *testing.T, released, current string) {
	dir := t.TempDir()
	group := process.NewGroup(dir)
	defer group.Close(0)
	c, err := localcluster.Found(t.Context(), group,
		localcluster.Plan{Binary: released, Folder: dir, Nodes: 3, Secure: true})
	check(t, err)
	ask := func(node *localcluster.Node, command ...string) any {
		reply, err := c.App.Once(node.RedisAddr, timeout, command...)
		check(t, err)
		check(t, reply.Err())
		return plain(reply)
	}
	ask(c.Nodes[0], "SET", "job", "me", "NX", "PX", "86400000")
	token := ask(c.Nodes[0], "FENCE", "job", "me")
	restart := func() {
		for _, node := range c.Nodes {
			node.Kill()
			node.Spec.Path = current
		}
		check(t, c.Start(t.Context()))
		for _, node := range c.Nodes {
			if got := ask(node, "FENCE", "job", "me"); got != token || got == nil {
				t.Errorf("%s reports the token %v, want %v", node.Name, got, token)
			}
		}
		_, err := c.SameState(t.Context())
		check(t, err)
		check(t, run(t.Context(), c.Env(c.Operator), current, "status"))
	}
	restart()
	updateDirectory(t, current, c.Files.Dir)
	for _, node := range c.Nodes {
		_, err := c.Files.ConfigForPlace(node.Name)
		check(t, err)
	}
	restart()
}

// updateDirectory runs coordd init without arguments, which must keep the secrets.
func updateDirectory(t *testing.T, binary, dir string) {
	before := readSecrets(t, dir)
	check(t, run(t.Context(), nil, binary, "init", "--dir", dir))
	after := readSecrets(t, dir)
	for _, name := range slices.Sorted(maps.Keys(before)) {
		if after[name] != before[name] {
			t.Errorf("coordd init has changed or removed the secret in %s", name)
		}
	}
}

// readSecrets returns the keys and the passwords in a directory of coordd init, by path. It leaves
// out the keys of nodes, whose certificates a later release may issue again with further names.
func readSecrets(t *testing.T, dir string) map[string]string {
	secrets := map[string]string{}
	check(t, filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, "ca.key") && filepath.Base(path) != "gossip-key" {
			return err
		}
		content, err := os.ReadFile(path)
		secrets[path] = string(content)
		return err
	}))
	if len(secrets) == 0 {
		t.Fatalf("%s has no keys", dir)
	}
	for _, name := range []string{"app.env", "operator.env"} {
		login, err := localcluster.ReadLogin(filepath.Join(dir, name))
		check(t, err)
		secrets[name] = login.User + ":" + login.Password
	}
	return secrets
}
