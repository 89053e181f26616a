package install

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/coordd/coordd/internal/testkit/releases"
)

// releasedChart returns the chart of a release. That of the proxies has the suffix "-proxy".
func releasedChart(t *testing.T, release string) string {
	t.Helper()
	dir := t.TempDir()
	if err := releases.Extract(t.Context(), "../..", release, dir); err != nil {
		t.Fatal(err)
	}
	return filepath.Join(dir, "deploy/helm/coordd")
}

// upgrade installs or upgrades a release. It must succeed if wantError is empty.
func (s *apiServer) upgrade(wantError string, arguments ...string) {
	s.t.Helper()
	command := helm(s.t, append([]string{"upgrade", "--install"}, arguments...)...)
	command.Env = s.env
	output, err := command.CombinedOutput()
	if (err != nil) != (wantError != "") || !strings.Contains(string(output), wantError) {
		s.t.Fatalf("helm upgrade %v: %v, want the error %q:\n%s", arguments, err, wantError, output)
	}
}

func TestHelmUpgradeProtectsQuorum(t *testing.T) {
	server := startAPIServer(t, build(t))
	upgrade := func(wantError, values string) {
		t.Helper()
		server.upgrade(wantError, "coordd", chart, "--reuse-values", "--set", values)
	}
	setStatus := func(i int, ready, exit string) {
		run(t, server.kubectl("patch", "pod", fmt.Sprint("coordd-", i), "--subresource", "status",
			"--patch", fmt.Sprintf(`status: {conditions: [{type: Ready, status: %q}],
  containerStatuses: [{name: coordd-%d, lastState: {terminated: {%s}}}]}`, ready, i, exit)))
	}
	startPods := func(count int) {
		run(t, server.kubectl("delete", "pods", "--all"))
		for i := range count {
			run(t, server.kubectl("run", fmt.Sprint("coordd-", i), "--image", "coordd", "--",
				fmt.Sprint("--bootstrap-expect=", count)))
			setStatus(i, "True", "")
		}
	}
	upgrade("", "")
	upgrade("", "") // no node is ready
	run(t, server.kubectl("create", "serviceaccount", "default"))
	startPods(3)
	upgrade("", "")

	setStatus(0, "False", "")
	upgrade("skipReadyCheckAtRevision=4", "")
	upgrade("", "skipReadyCheckAtRevision=4")
	upgrade("not ready: coordd-0.", "")

	setStatus(0, "True", "")
	upgrade("", "replicas=5")
	upgrade("not ready: coordd-3, coordd-4.", "")
	upgrade("", "replicas=3") // they were never added

	upgrade("", "replicas=5")
	startPods(5)
	server.upgrade("drop members: coordd-3, coordd-4.", "coordd", chart, "--set", "image=other")
	upgrade("drop members", "replicas=3,skipReadyCheckAtRevision=8")
	setStatus(3, "False", "exitCode: 137")
	setStatus(4, "False", "exitCode: 70, message: the disk has stalled")
	upgrade("may be members: coordd-3, coordd-4.", "replicas=3")
	server.upgrade("", "coordd", chart, "--dry-run=server", "--set", "skipReadyCheckAtRevision=8")
	setStatus(3, "False", "exitCode: 70") // a pod of an older chart
	setStatus(4, "False", "exitCode: 70, message: node 4 was removed from its cluster")
	upgrade("", "replicas=3")
}

func TestHelmUpgradeKeepsReleasedValues(t *testing.T) {
	server := startAPIServer(t, build(t))
	for _, release := range releases.All[len(releases.All)-2:] {
		commit := release.Commit
		old, namespace := releasedChart(t, commit), "--namespace=n"+commit
		install := func(arguments ...string) {
			t.Helper()
			server.upgrade("", append(arguments, namespace, "--create-namespace")...)
		}
		expect := func(object string, texts ...string) {
			t.Helper()
			stored := run(t, server.kubectl("get", object, namespace, "--output=yaml"))
			for _, text := range append(texts, "runAsUser: 65532", "readOnlyRootFilesystem: true") {
				if !strings.Contains(stored, text) {
					t.Errorf("%s of %s lacks %q:\n%s", object, commit, text, stored)
				}
			}
		}
		const record = `--set-literal=record={"move": "shop"}`
		install("remote", chart+"-proxy", record, "--set=listenTLS=true")
		expect("deployment/remote", "coordd-2.coordd-nodes.default.svc")

		install("coordd", old, "--values", allValues,
			"--set", "extraEnv[0].name=COORDD_SHUTDOWN_DELAY,extraEnv[0].value=7s")
		// The schema of 0.13 has no value insecure, and later charts accept this in its place.
		install("shop", old+"-proxy", record, "--set=extraArgs={--listen-tls-cert=/own}")
		// Charts before 0.7 use the namespace "default", and later ones their own.
		installed := run(t, server.kubectl("get", "deployment/shop", namespace, "--output=yaml"))
		endpoints := regexp.MustCompile(`--endpoints=\S+`).FindString(installed)
		if endpoints == "" {
			t.Fatalf("the proxy of %s has no endpoints:\n%s", commit, installed)
		}
		for _, flag := range []string{"--reuse-values", "--reset-then-reuse-values"} {
			install("coordd", chart, flag)
			expect("statefulset/coordd", "value: 7s", "memory: 4Gi", `cpu: "2"`)
			expect("cronjob/coordd-backup")
			install("shop", chart+"-proxy", flag, "--set=insecure=true")
			expect("deployment/shop", endpoints)
		}
		install("local", chart+"-proxy", record, "--set=listenTLS=true")
		expect("deployment/local", "coordd-2.coordd-nodes.n"+commit+".svc")
	}
}
