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

	"github.com/coordd/coordd/internal/localcluster"
	"github.com/coordd/coordd/internal/process"
)

var live = flag.Bool("prometheus", false, "ask a real Prometheus, which takes two minutes")

func TestAlertsAndDashboard(t *testing.T) {
	if !*live {
		t.Skip("SKIPPED, not passed: Prometheus is asked by: go test ./test/monitoring -prometheus")
	}
	for _, tool := range []string{"prometheus", "promtool"} {
		if _, err := exec.LookPath(tool); err != nil {
			t.Fatalf("%s is not installed; on Debian: apt-get install prometheus", tool)
		}
	}
	w := found(t)
	targets := make([]string, 0, len(w.cluster.Nodes)+1)
	for _, n := range w.cluster.Nodes {
		targets = append(targets, n.HTTPAddr)
	}
	ctx, stop := context.WithCancel(t.Context())
	users := w.use(ctx)
	defer users.Wait()
	defer stop()
	checkMetrics(t, targets[0])
	p := startPrometheus(t, w.group, targets, w.guardedJob())

	p.fires("CoorddCertificateEnds")
	for range 20 {
		time.Sleep(500 * time.Millisecond)
		p.look()
	}
	if fired := p.firing(); len(fired) != 1 {
		t.Errorf("all is well but for one certificate, and these alerts fire: %v", fired)
	}
	for _, q := range p.queries {
		if !p.answers[q] {
			t.Errorf("%q of the dashboard shows nothing; it asks %s", q.panel, q.text)
		}
	}

	w.tryPasswords()
	p.fires("CoorddWrongPasswords")
	w.refuseRenewal()
	p.fires("CoorddLeaseRequestRefused")
	w.fill()
	p.fires("CoorddStateNearlyFull")
	p.fires("CoorddStateMemoryNearlyFull")
	w.changeLeaders()
	p.fires("CoorddLeaderChangesOften")
	w.stutter(func() bool {
		p.look()
		return p.fired["CoorddSlowDisk"] && p.fired["CoorddSlowCommits"]
	})
	p.fires("CoorddSlowDisk")
	p.fires("CoorddSlowCommits")
	w.crowd()
	p.fires("CoorddWorkRefused")
	dead := w.loseLeader()
	p.fires("CoorddOutcomesUnknown")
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
	p.configure(append(targets, newcomer.HTTPAddr), w.guardedJob())
	p.reload()
	p.fires("CoorddNodeNotReady")
	w.cluster.Nodes[2].Kill()
	p.fires("CoorddNodeDown")
	p.fires("CoorddOneNodeFromStanding")
	w.cluster.Nodes[1].Kill()
	p.fires("CoorddNoLeader")
	p.configure(append(targets, w.startSecondCluster()), w.guardedJob())
	p.reload()
	p.fires("CoorddTwoClusters")

	for _, name := range alerts(t) {
		if !p.fired[name] {
			t.Errorf("this test has no cause for %s", name)
		}
	}
}

// found starts the nodes.
func found(t *testing.T) *world {
	t.Helper()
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
	w.startGuarded()
	return w
}

// knownProblem is a name that was released, and stays beside its successor.
const knownProblem = "coordd_clock_surplus_dropped_ms_total metric names should not contain " +
	"abbreviated units"

// checkMetrics has promtool read what the shipped configuration scrapes, and what older ones do.
func checkMetrics(t *testing.T, address string) {
	t.Helper()
	if said, err := lintMetrics(t, address, "?deprecated=false"); err != nil || said != "" {
		t.Errorf("promtool refuses the metrics: %v\n%s", err, said)
	}
	if said, _ := lintMetrics(t, address, ""); said != knownProblem {
		t.Errorf("promtool says of the deprecated metrics:\n%s", said)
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
		t.Fatalf("the metrics are answered with %s, %v", response.Status, err)
	}
	promtool := exec.Command("promtool", "check", "metrics")
	promtool.Stdin = strings.NewReader(string(text))
	said, err := promtool.CombinedOutput()
	return strings.TrimSpace(string(said)), err
}
