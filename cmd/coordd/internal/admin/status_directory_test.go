package admin

import (
	"maps"
	"strings"
	"testing"

	"github.com/coordd/coordd/internal/authority"
	"github.com/coordd/coordd/internal/fingerprint"
	"github.com/coordd/coordd/transport"
)

func mustExpect(t *testing.T, dir, arguments string) *expectation {
	t.Helper()
	mustInit(t, dir, arguments)
	e, err := readExpectation(dir)
	if err != nil {
		t.Fatal(err)
	}
	return e
}

// managedPod returns the report of a pod whose certificates are from cert-manager.
func managedPod(t *testing.T, e *expectation) map[string]string {
	t.Helper()
	report := map[string]string{
		"users-file": e.users, "gossip-key": fingerprint.Keys(e.nodes[0].config.GossipKeys),
		"peer-tls-ca": fingerprint.Certificates(e.certificates("nodes-ca.pem")),
		"join":        "coordd-0.coordd-nodes:7680", "election-timeout": "1s",
	}
	for flag, name := range map[string]string{"tls-cert": "ca", "peer-tls-cert": "nodes-ca"} {
		signer, err := e.signer(name)
		if err != nil {
			t.Fatal(err)
		}
		pair, err := signer.Sign(authority.Request{Subject: "coordd", Life: day})
		if err != nil {
			t.Fatal(err)
		}
		report[flag] = fingerprint.Certificates(authority.Certificates([]byte(pair.Certificate)))
	}
	return report
}

func TestCompareWithPods(t *testing.T) {
	dir := t.TempDir()
	mustInit(t, dir, "--kubernetes coordd")
	writeFile(t, dir, settingsFile, "election-timeout = '1000ms'")
	before := managedPod(t, mustExpect(t, dir, "--rotate ca --step 1"))
	e := mustExpect(t, dir, "--rotate ca --step 2")
	for name, c := range map[string]struct {
		changes            map[string]string
		problems, warnings int
	}{
		"current":            {nil, 0, 0},
		"previous authority": {before, 1, 0},
		"previous values":    {map[string]string{"election-timeout": "300ms"}, 1, 0},
		"extraArgs":          {map[string]string{"allow-flush": "true"}, 0, 1},
		"user in the log":    {map[string]string{"overridden-users": "app"}, 0, 1},
	} {
		pods := []memberHealth{{settings: managedPod(t, e)}}
		maps.Copy(pods[0].settings, c.changes)
		if err := e.compare(pods); err != nil || len(pods[0].Problems) != c.problems ||
			len(pods[0].Warnings) != c.warnings {
			t.Errorf("%s: got %q, %q, %v", name, pods[0].Problems, pods[0].Warnings, err)
		}
	}
}

func TestCompareNeedsAReportFromEveryNode(t *testing.T) {
	members := []memberHealth{
		{Member: transport.Member{PeerAddress: "db1:7580"}, State: memberReady},
		{Member: transport.Member{PeerAddress: "db9:7580"}, State: memberReady},
	}
	err := mustExpect(t, t.TempDir(), "db1 db2 db3").compare(members)
	if err == nil || !strings.Contains(err.Error(), ": db2 db3;") ||
		len(memberProblems(members)) != 2 {
		t.Errorf("got %q, %v", memberProblems(members), err)
	}
}

func TestCheckPassesForAChartWithOneReplica(t *testing.T) {
	members := []memberHealth{{Member: transport.Member{Leader: true}, State: memberReady}}
	c := &clusterRecord{Kubernetes: true, Founders: []string{"coordd-locks"}, Namespace: "ops"}
	for host, passes := range map[string]bool{c.chartHosts()[listedPods]: true, "db2": false} {
		answers := []nodeAnswer{{Status: &transport.Status{Ready: true}}, {Endpoint: host + ":7379"}}
		if err := checkHealth(answers, members); (err == nil) != passes {
			t.Errorf("without an answer from %s: %v", host, err)
		}
	}
}

func TestSettingsOfPodsMayHaveVariables(t *testing.T) {
	dir := t.TempDir()
	mustInit(t, dir, "--kubernetes coordd")
	writeFile(t, dir, settingsFile, "zone = '$(RACK)'\nlog-level = '$(LEVEL)'")
	e := mustExpect(t, dir, "")
	if values := readTree(t, dir)[valuesFile]; !strings.Contains(values, "--zone=$(RACK)") {
		t.Errorf("the values are %s", values)
	}
	pods := []memberHealth{{settings: managedPod(t, e)}}
	maps.Copy(pods[0].settings, map[string]string{"zone": "r1", "log-level": "debug"})
	if err := e.compare(pods); err != nil || len(pods[0].Problems) > 0 {
		t.Errorf("got %q, %v", pods[0].Problems, err)
	}
}

func TestTokensFromClockIsCompared(t *testing.T) {
	for _, c := range []struct {
		setting, reported string
		problems          int
	}{
		{"", "", 0}, {"", "false", 1},
		{"tokens-from-clock = true", "true", 0}, {"tokens-from-clock = true", "", 1},
	} {
		dir := t.TempDir()
		mustInit(t, dir, "a")
		writeFile(t, dir, settingsFile, c.setting)
		e := mustExpect(t, dir, "")
		m := &memberHealth{settings: map[string]string{"tokens-from-clock": c.reported}}
		if e.compareSettings(m, &e.nodes[0]); len(m.Problems) != c.problems {
			t.Errorf("%+v: %q", c, m.Problems)
		}
	}
}
