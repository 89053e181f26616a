//go:build integration

package admin

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/coordd/coordd/cmd/coordd/internal/cli"
	"github.com/coordd/coordd/embedded"
)

// testCluster runs the nodes of a directory of coordd init. Each reads its files from a directory
// of its own, into which install copies them.
type testCluster struct {
	t             *testing.T
	dir, machines string
	hosts         []string
	nodes         []*embedded.Node
}

// testSettings has values that a node prints in another form.
const testSettings = `shutdown-delay = "10m"
finalize-after = "0s"
max-state-memory = "512MiB"
same-owner = ["a", "b"]
`

// The ports are fixed, so each node has a loopback address of its own.
func startCluster(t *testing.T) *testCluster {
	c := &testCluster{t: t, dir: t.TempDir(), machines: t.TempDir()}
	prefix := fmt.Sprintf("127.%d.%d.", 1+rand.N(250), rand.N(250))
	c.hosts = []string{prefix + "1", prefix + "2", prefix + "3"}
	mustInit(t, c.dir, "--cluster-name prod --days 5 "+strings.Join(c.hosts, " "))
	writeFile(t, c.dir, settingsFile, testSettings)
	for _, host := range c.hosts {
		machine := filepath.Join(c.machines, host)
		err := runInit(t, c.dir, "--install-dir", machine, "--data-dir", t.TempDir(), host)
		if err != nil {
			t.Fatal(err)
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for _, host := range c.hosts {
		c.install(host)
		file := filepath.Join(c.machines, host, configFile)
		config, err := embedded.LoadConfig(file)
		if err != nil {
			t.Fatal(err)
		}
		config.Logger, config.WatchFile = slog.New(slog.DiscardHandler), file
		config.Reread = func() (embedded.Config, error) { return embedded.LoadConfig(file) }
		node, err := embedded.StartNode(ctx, config)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = node.Stop(ctx) }) // at once, because ctx has ended
		c.nodes = append(c.nodes, node)
	}
	c.awaitCheck("")
	return c
}

func (c *testCluster) install(host string) {
	for name, content := range readTree(c.t, filepath.Join(c.dir, host)) {
		writeFile(c.t, filepath.Join(c.machines, host), name, content)
	}
}

// env returns the environment of operator.env or app.env.
func (c *testCluster) env(file string) *cli.Env {
	variables, env := map[string]string{}, quietEnv()
	for line := range strings.Lines(readTree(c.t, c.dir)[file]) {
		name, value, _ := strings.Cut(line, "=")
		variables[name] = strings.Trim(value, "'\n")
	}
	env.Getenv = func(name string) string { return variables[name] }
	return env
}

// awaitCheck waits until the verdict of --check is a failure and the output matches a pattern, or
// until the check passes if the pattern is empty. It skips the time in which problems may settle.
func (c *testCluster) awaitCheck(pattern string) {
	c.t.Helper()
	var output strings.Builder
	for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(settleInterval / 10) {
		env := c.env(operatorFile)
		output.Reset()
		env.Stdout = &output
		if pattern == "" {
			if RunStatus(c.t.Context(), env, []string{"--check"}) == nil {
				return
			}
			continue
		}
		var answers []nodeAnswer
		if RunStatus(c.t.Context(), env, []string{"--json"}) != nil ||
			json.Unmarshal([]byte(output.String()), &answers) != nil {
			continue
		}
		for _, answer := range answers {
			if checkHealth(answers, answer.Health) != nil && regexp.MustCompile(pattern).
				MatchString(strings.Join(memberProblems(answer.Health), "\n")) {
				return
			}
		}
	}
	c.t.Fatalf("want %q, got:\n%s", pattern, &output)
}

// daysLeft returns the expiry metric of the first node for a flag.
func (c *testCluster) daysLeft(flag string) time.Duration {
	registry := prometheus.NewRegistry()
	registry.MustRegister(c.nodes[0].Collector())
	families, _ := registry.Gather()
	for _, family := range families {
		for _, metric := range family.GetMetric() {
			if family.GetName() == "coordd_certificate_expiry_timestamp_seconds" &&
				metric.GetLabel()[0].GetValue() == flag {
				return time.Until(time.Unix(int64(metric.GetGauge().GetValue()), 0)).Round(day) / day
			}
		}
	}
	return 0
}

func TestInitWritesWorkingCluster(t *testing.T) {
	c := startCluster(t)
	for file, isOperator := range map[string]bool{operatorFile: true, appFile: false} {
		if err := RunMembers(t.Context(), c.env(file), nil); err != nil {
			t.Errorf("%s: %v", file, err)
		}
		if err := RunUsers(t.Context(), c.env(file), nil); (err == nil) != isOperator {
			t.Errorf("%s: listing the users returns %v", file, err)
		}
	}
	host, node := c.hosts[0], c.nodes[0]
	about, machine := regexp.QuoteMeta(host)+":7580: ", filepath.Join(c.machines, host)

	// The certificates are renewed without their keys.
	mustInit(t, c.dir, "--days 300")
	for _, name := range []string{"node.pem", "server.pem"} {
		writeFile(t, machine, name, readTree(t, c.dir)[host+"/"+name])
	}
	if err := node.Reload(); err == nil || c.daysLeft("tls-cert")+c.daysLeft("peer-tls-cert") != 10 {
		t.Errorf("the metric does not describe the certificates in use after the reload: %v", err)
	}
	c.awaitCheck(about + "it would not start again")
	if err := RunStatus(t.Context(), c.env(appFile), []string{"--check"}); err == nil ||
		strings.Contains(err.Error(), machine) {
		t.Errorf("an application's check returns %v", err)
	}
	c.install(host)
	if err := node.Reload(); err != nil || c.daysLeft("tls-cert")+c.daysLeft("peer-tls-cert") != 600 {
		t.Errorf("the metric does not describe the renewed certificates: %v", err)
	}
	c.awaitCheck("")

	config := readTree(t, machine)[configFile]
	writeFile(t, machine, configFile,
		regexp.MustCompile(`data-dir = "`).ReplaceAllString(config, `${0}/missing`))
	c.awaitCheck(about + ".*data-dir has changed")

	// Only one node gets the first two steps of a new authority.
	mustInit(t, c.dir, "--rotate nodes-ca --step 1")
	mustInit(t, c.dir, "--rotate nodes-ca --step 2")
	c.install(host)
	c.awaitCheck(about + ".*will refuse its peer certificate")
	for _, host := range c.hosts {
		c.install(host)
	}
	c.awaitCheck("")

	otherKey := tomlLine("gossip-key", strings.Repeat("test", 10)+"key=")
	writeFile(t, machine, configFile, regexp.MustCompile(`(?m)^gossip-key.*\n`).
		ReplaceAllString(readTree(t, machine)[configFile], otherKey))
	if err := node.Reload(); err != nil {
		t.Fatal(err)
	}
	c.awaitCheck(about + ".*not alive in the gossip")
}

func (c *testCluster) status(file string, arguments ...string) (string, error) {
	env, output := c.env(file), new(strings.Builder)
	env.Stdout, env.Stderr = output, output
	err := RunStatus(c.t.Context(), env, arguments)
	return fmt.Sprintln(output, err), err
}

// update installs the files of some nodes, and reloads them.
func (c *testCluster) update(indexes ...int) {
	for _, i := range indexes {
		c.install(c.hosts[i])
		if err := c.nodes[i].Reload(); err != nil {
			c.t.Fatal(err)
		}
	}
}

// awaitDifference waits until --dir fails with a text, which a slow node may delay.
func (c *testCluster) awaitDifference(file, want string) string {
	c.t.Helper()
	for end := time.Now().Add(time.Minute); ; time.Sleep(settleInterval) {
		output, err := c.status(file, "--dir", c.dir)
		if err != nil && strings.Contains(output, want) {
			return output
		}
		if err == nil || time.Now().After(end) {
			c.t.Fatalf("want a failure with %q, got:\n%s", want, output)
		}
	}
}

func TestStatusFindsAForgottenNode(t *testing.T) {
	c := startCluster(t)
	original := readTree(t, c.dir)
	c.awaitDifference(appFile, "needs an operator")
	writeFile(t, c.dir, usersFile, strings.Replace(original[usersFile], "app:", "app:new", 1))
	c.awaitDifference(operatorFile, "is out of date")
	for _, change := range [][2]string{
		{"", usersFile}, {"--renew", "server.pem"},
		{"--rotate nodes-ca --step 1", "nodes-ca.pem"}, {"--rotate nodes-ca --step 2", "node.pem"},
		{"--rotate nodes-ca --step 3", "nodes-ca.pem"}, {"--rotate gossip-key --step 1", configFile},
		{"--rotate gossip-key --step 2", configFile}, {"--rotate gossip-key --step 3", configFile},
	} {
		mustInit(t, c.dir, change[0])
		c.update(0, 1)
		output := c.awaitDifference(operatorFile, filepath.Join(c.hosts[2], change[1]))
		for _, unwanted := range []string{c.hosts[0] + "/", mayBeOutdated, original[gossipKeyFile]} {
			if strings.Contains(output, unwanted) {
				t.Errorf("after init %s, the output has %q:\n%s", change[0], unwanted, output)
			}
		}
		c.awaitCheck("") // a node may be restarted meanwhile
		c.update(2)
		if output, err := c.status(operatorFile, "--dir", c.dir, "--wait", "1m"); err != nil ||
			!strings.Contains(output, "tls-cert is valid only until") {
			t.Fatalf("after init %s:\n%s", change[0], output)
		}
	}
	writeFile(t, c.dir, settingsFile, "")
	mustInit(t, c.dir, "")
	c.update(0, 1, 2)
	c.awaitDifference(operatorFile, `same-owner is "a,b"`)

	for name, content := range original {
		writeFile(t, c.dir, name, content)
	}
	c.awaitDifference(operatorFile, mayBeOutdated)
}

func TestStatusWarnsUntilBootstrapExpectIsRemoved(t *testing.T) {
	c := startCluster(t)
	warns := func() bool {
		output, err := c.status(operatorFile, "--dir", c.dir, "--wait", "1m")
		if err != nil {
			t.Fatal(output)
		}
		return strings.Contains(output, "--formed")
	}
	if !warns() {
		t.Error("there is no warning before --formed")
	}
	mustInit(t, c.dir, "--formed")
	c.update(0, 1)
	c.awaitDifference(operatorFile, c.hosts[2]+":7580: its bootstrap-expect")
	c.update(2)
	if warns() {
		t.Error("the warning remains after --formed")
	}
}

func TestCheckFailsDuringShutdownDelay(t *testing.T) {
	c := startCluster(t)
	stopped := make(chan error)
	go func() { stopped <- c.nodes[1].Stop(t.Context()) }()
	t.Cleanup(func() { <-stopped }) //nolint:errcheck // Stop only has to end
	c.awaitCheck(regexp.QuoteMeta(c.hosts[1]) + ":7580: it is shutting down")
}
