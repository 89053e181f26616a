package monitoring

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/coordd/coordd/internal/testkit/localcluster"
	"github.com/coordd/coordd/internal/testkit/process"
)

var live = flag.Bool("prometheus", false, "test against a real Prometheus (takes two minutes)")

func TestAlerts(t *testing.T) {
	w := startWorld(t)
	targets := w.targets()
	ctx, stop := context.WithCancel(t.Context())
	users := w.use(ctx)
	users.Go(func() { w.usePool(ctx) })
	defer users.Wait()
	defer stop()
	checkMetrics(t, targets[0])
	p := startPrometheus(t, w, shortTimes)

	p.awaitAlert("CoorddCertificateEnds")
	for range 20 {
		time.Sleep(500 * time.Millisecond)
		p.poll()
	}
	if fired := p.firing(); len(fired) != 1 {
		t.Errorf("want only the certificate alert, got: %v", fired)
	}

	w.runJob("report", 1, false)
	w.runJob("report", 2, false)
	w.breakPools()
	p.awaitAlert("CoorddJobFailing")
	p.awaitAlert("CoorddPoolWarmupTimeouts")
	p.awaitAlert("CoorddPoolHandoverOverdue")
	p.awaitAlert("CoorddPoolPartitionsUnowned")
	w.failPools(p)
	proxyJob, bypass, breakProxy := w.startMove()
	p.configure(targets, w.guardedJobs()+proxyJob)
	p.reload()
	for i := 0; i < 120 && !p.fired["CoorddMoveBypassed"]; i++ {
		bypass()
		time.Sleep(500 * time.Millisecond)
		p.poll()
	}
	p.awaitAlert("CoorddMoveBypassed")
	breakProxy(p.awaitAlert)
	w.failSnapshots(p, proxyJob)
	w.tryPasswords()
	p.awaitAlert("CoorddWrongPasswords")
	w.refuseRenewal()
	p.awaitAlert("CoorddLeaseRequestRefused")
	w.releaseLate()
	p.awaitAlert("CoorddLockOverrun")
	w.fillWithMarks(p, w.sizeLimited)
	w.fillWithMarks(p, w.memoryLimited)
	w.fill(w.sizeLimited, strings.Repeat("x", 10_000))
	p.awaitAlert("CoorddStateNearlyFull")
	w.fill(w.memoryLimited, "x"+strings.Repeat(" x", 999))
	p.awaitAlert("CoorddStateMemoryNearlyFull")
	p.awaitAlert("CoorddPoolImbalanced")
	w.changeLeaders()
	p.awaitAlert("CoorddLeaderChangesOften")
	w.slowDown(func() bool {
		p.poll()
		return p.fired["CoorddSlowDisk"] && p.fired["CoorddSlowCommits"]
	})
	p.awaitAlert("CoorddSlowDisk")
	p.awaitAlert("CoorddSlowCommits")
	w.overload(func() bool {
		p.poll()
		return p.fired["CoorddOverloaded"]
	})
	p.awaitAlert("CoorddOverloaded")
	w.exceedConnectionLimit()
	p.awaitAlert("CoorddWorkRefused")
	dead := w.loseLeader()
	p.awaitAlert("CoorddOutcomesUnknown")
	if err := errors.Join(dead.Start(), dead.WaitReady(t.Context())); err != nil {
		t.Fatal(err)
	}

	newcomer, err := w.cluster.Newcomer()
	if err != nil {
		t.Fatal(err)
	}
	if err := newcomer.Start(); err != nil {
		t.Fatal(err)
	}
	p.configure(append(targets, newcomer.HTTPAddr), w.guardedJobs())
	p.reload()
	p.awaitAlert("CoorddNodeNotReady")
	w.cluster.Nodes[2].Kill()
	p.awaitAlert("CoorddNodeDown")
	p.awaitAlert("CoorddOneNodeFromStanding")
	w.cluster.Nodes[1].Kill()
	p.awaitAlert("CoorddNoLeader")
	p.configure(append(targets, w.startSecondCluster()), w.guardedJobs())
	p.reload()
	p.awaitAlert("CoorddTwoClusters")

	for _, name := range alerts(t) {
		if !p.fired[name] {
			t.Errorf("this test has no cause for %s", name)
		}
	}
}

// targets returns the HTTP addresses of the cluster's nodes.
func (w *world) targets() []string {
	targets := make([]string, 0, len(w.cluster.Nodes)+1)
	for _, n := range w.cluster.Nodes {
		targets = append(targets, n.HTTPAddr)
	}
	return targets
}

// startWorld starts the nodes, or skips the test without -prometheus.
func startWorld(t *testing.T) *world {
	t.Helper()
	if !*live {
		t.Skip("SKIPPED, not passed: run go test ./test/monitoring -prometheus")
	}
	for _, tool := range []string{"prometheus", "promtool"} {
		if _, err := exec.LookPath(tool); err != nil {
			t.Fatalf("%s is not installed; on Debian: apt-get install prometheus", tool)
		}
	}
	binary, err := localcluster.Build(t.Context(), t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	group := process.NewGroup(t.TempDir())
	t.Cleanup(func() { group.Close(time.Second) })
	w := &world{t: t, binary: binary, group: group}
	plan := localcluster.Plan{Binary: binary, Folder: t.TempDir(), Nodes: 3}
	if w.cluster, err = localcluster.Found(t.Context(), group, plan); err != nil {
		t.Fatal(err)
	}
	w.sizeLimited = w.startGuarded("size", "--max-state-bytes=200000")
	w.memoryLimited = w.startGuarded("memory", "--max-state-memory=1MiB")
	return w
}

// checkMetrics lints the metrics with promtool. Scrape configurations from release 0.13 have a
// query, which must not fail the request.
func checkMetrics(t *testing.T, address string) {
	t.Helper()
	for _, query := range []string{"", "?deprecated=false"} {
		if output, err := lintMetrics(t, address, query); err != nil || output != "" {
			t.Errorf("promtool rejects /metrics%s: %v\n%s", query, err, output)
		}
	}
}

func lintMetrics(t *testing.T, address, query string) (string, error) {
	t.Helper()
	response, err := http.Get(fmt.Sprintf("http://%s/metrics%s", address, query))
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil || !strings.Contains(string(text), "coordd_has_leader") {
		t.Fatalf("GET /metrics returned %s, %v", response.Status, err)
	}
	promtool := exec.Command("promtool", "check", "metrics")
	promtool.Stdin = strings.NewReader(string(text))
	output, err := promtool.CombinedOutput()
	return strings.TrimSpace(string(output)), err
}
