package admin

import (
	"crypto/rand"
	"fmt"
	"maps"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/coordd/coordd/cmd/coordd/internal/bundle"
	"github.com/coordd/coordd/cmd/coordd/internal/serve"
	"github.com/coordd/coordd/embedded"
	"github.com/coordd/coordd/internal/authority"
	"github.com/coordd/coordd/internal/fingerprint"
)

// loadBundle returns the bundle of a directory and its settings. On Linux, it also requires that a
// node would start with nothing else.
func loadBundle(t *testing.T, dir string) (bundle.Bundle, embedded.Config) {
	t.Helper()
	value := readTree(t, dir)[bundleFile]
	b, err := bundle.Decode(value)
	if err != nil || len(value) > bundle.MaxBytes {
		t.Fatalf("the bundle has %d bytes, %v", len(value), err)
	}
	config, _, err := serve.ParseConfig(b.Settings)
	if err != nil {
		t.Fatal(err)
	}
	if runtime.GOOS == "linux" {
		env := quietEnv()
		env.Getenv = func(name string) string { return map[string]string{bundle.Variable: value}[name] }
		if err := serve.RunConfig(t.Context(), env, []string{"check"}); err != nil {
			t.Fatal(err)
		}
	}
	return b, config
}

func TestInitVotersWritesOneBundle(t *testing.T) {
	dir := t.TempDir()
	mustInit(t, dir, "--voters 3 nodes.test")
	_, config := loadBundle(t, dir)
	if config.Voters != 3 || config.BootstrapExpect != 3 || config.SmallTokens ||
		!slices.Equal(config.Join, []string{"nodes.test:7680"}) ||
		config.AdvertiseRedisAddr != "nodes.test:7379" ||
		config.AdvertisePeerAddr+config.AdvertiseGossipAddr+config.AdvertiseHTTPAddr != "" {
		t.Errorf("the settings are %+v", config)
	}
	for _, again := range []string{"", "--voters 3 nodes.test", "nodes.test", "--allow-founding"} {
		if changed := mustInit(t, dir, again); changed != "" {
			t.Errorf("init %s changed %s", again, changed)
		}
	}
	for _, step := range []struct {
		arguments      string
		voters, expect int
	}{{"--formed", 3, 0}, {"--formed", 3, 0}, {"--voters 5", 5, 0}, {"--allow-founding", 5, 5}} {
		mustInit(t, dir, step.arguments)
		if _, c := loadBundle(t, dir); c.Voters != step.voters || c.BootstrapExpect != step.expect {
			t.Errorf("%s: voters is %d, bootstrap-expect %d", step.arguments, c.Voters, c.BootstrapExpect)
		}
	}
	mustInit(t, dir, "--also localhost --also locks.test")
	if _, config := loadBundle(t, dir); config.AdvertiseRedisAddr != "locks.test:7379" {
		t.Errorf("with a load balancer, nodes advertise %s", config.AdvertiseRedisAddr)
	}
	writeFile(t, dir, settingsFile, "\ufeffadvertise-redis-addr = 'other.test:1'\r\n")
	mustInit(t, dir, "")
	if _, config := loadBundle(t, dir); config.AdvertiseRedisAddr != "other.test:1" {
		t.Errorf("despite the setting, nodes advertise %s", config.AdvertiseRedisAddr)
	}
}

func TestInitVotersRefusesWithoutWriting(t *testing.T) {
	dir, machines := t.TempDir(), t.TempDir()
	for _, arguments := range []string{
		"--voters 3", "--voters 3 a b c", "--voters 1 a", "--voters 4 a", "--voters 7 a",
		"--voters 3 --kubernetes coordd", "--voters 3 bundle", "--voters 3 a --allow-founding",
	} {
		mustRefuse(t, dir, arguments)
	}
	mustInit(t, dir, "--voters 3 a")
	for _, arguments := range []string{
		"b", "a b", "--remove a", "--remove a b", "--formed --allow-founding",
	} {
		mustRefuse(t, dir, arguments)
	}
	for _, text := range []string{
		"voters = 5", "node-id = 'n1'", "[a]\nzone = 'z'", "tls-client-ca = '/etc/coordd/missing.pem'",
	} {
		writeFile(t, dir, settingsFile, text)
		mustRefuse(t, dir, "")
	}
	mustInit(t, machines, "a")
	mustRefuse(t, machines, "--voters 3")
	mustRefuse(t, machines, "--allow-founding")
}

func TestBundleIncludesAFileThatTheSettingsName(t *testing.T) {
	dir := t.TempDir()
	mustInit(t, dir, "--voters 3 a")
	pem := readTree(t, dir)["ca.pem"]
	writeFile(t, dir, "a/clients.pem", "\ufeff"+strings.ReplaceAll(pem, "\n", "\r\n"))
	writeFile(t, dir, settingsFile, "tls-client-ca = '/etc/coordd/clients.pem'")
	mustInit(t, dir, "")
	if b, _ := loadBundle(t, dir); b.Files["tls-client-ca"] != pem {
		t.Errorf("the bundle has %q", b.Files["tls-client-ca"])
	}
}

func TestInitRepairsOnlyADamagedBundle(t *testing.T) {
	dir := t.TempDir()
	mustInit(t, dir, "--voters 3 a")
	value := readTree(t, dir)[bundleFile]
	writeFile(t, dir, bundleFile, value+"\r\n")
	if changed := mustInit(t, dir, ""); changed != "" {
		t.Errorf("a line ending made init change %s", changed)
	}
	writeFile(t, dir, bundleFile, value[:100])
	if _, err := readExpectation(dir); err == nil {
		t.Error("status --dir accepts a damaged bundle")
	}
	if mustInit(t, dir, ""); readTree(t, dir)[bundleFile] != value {
		t.Error("the bundle was not written again")
	}
}

// The largest users file that init accepts leaves room to replace all secrets at once.
func TestLargestBundleSurvivesEveryRotation(t *testing.T) {
	dir := t.TempDir()
	mustInit(t, dir, "--voters 3 --also locks.example.com nodes.example.com")
	lines := make([]string, 2048)
	for i := range lines {
		lines[i] = fmt.Sprintf("user u%d:%s\n", i, rand.Text())
	}
	setUsers := func(count int) { writeFile(t, dir, usersFile, strings.Join(lines[:count], "")) }
	fits := 1
	for step := len(lines) / 2; step > 0; step /= 2 {
		if setUsers(fits + step); runInit(t, dir) == nil {
			fits += step
		}
	}
	setUsers(fits + 1)
	mustRefuse(t, dir, "")
	setUsers(fits)
	for step, want := range []int{2, 2, 1} {
		for _, secret := range rotatable {
			mustInit(t, dir, fmt.Sprintf("--rotate %s --step %d", secret, step+1))
		}
		b, config := loadBundle(t, dir)
		authorities := authority.Certificates([]byte(b.Files["peer-tls-ca"]))
		if len(authorities) != want || len(config.GossipKeys) != want {
			t.Errorf("step %d has %d authorities and %d keys", step+1, len(authorities),
				len(config.GossipKeys))
		}
		t.Logf("step %d: %d users, %d bytes", step+1, fits, len(b.Encode()))
	}
}

func TestCompareWithInstances(t *testing.T) {
	e := mustExpect(t, t.TempDir(), "--voters 3 a")
	current := managedPod(t, e)
	delete(current, "join")
	delete(current, "election-timeout")
	for flag, name := range map[string]string{"tls-cert": "server", "peer-tls-cert": "node"} {
		current[flag] = fingerprint.Certificates(e.certificates("a/" + name + ".pem"))
	}
	for name, c := range map[string]struct {
		changes  map[string]string
		problems int
	}{
		"files":          {nil, 0},
		"bundle":         {map[string]string{bundle.Setting: e.bundle}, 0},
		"another bundle": {map[string]string{bundle.Setting: "0"}, 1},
		"other users":    {map[string]string{bundle.Setting: "0", "users-file": "0"}, 1},
		"other setting":  {map[string]string{"allow-flush": "true"}, 1},
		"platform": {map[string]string{
			"handover-timeout": "100s", "data-dir": "/data", "advertise-peer-addr": "10.0.0.7:7580",
		}, 0},
	} {
		members := []memberHealth{{State: memberReady, settings: maps.Clone(current)}}
		members[0].PeerAddress = "10.0.0.7:7580"
		maps.Copy(members[0].settings, c.changes)
		err := e.compare(members)
		if m := members[0]; err != nil || len(m.Problems) != c.problems || len(m.Warnings) > 0 {
			t.Errorf("%s: got %q, %q, %v", name, m.Problems, m.Warnings, err)
		}
	}
}
