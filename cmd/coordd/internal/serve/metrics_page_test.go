package serve

import (
	"context"
	"io"
	"log/slog"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/embedded"
	"github.com/coordd/coordd/internal/testkit/pages"
)

var metricsIntro = strings.ReplaceAll(`# Metrics

Every node serves these Prometheus metrics at '/metrics' on its HTTP port, together with the usual
'go_' and 'process_' metrics. A metric with labels appears once it has a value.
[Monitor](../operations/monitor.md) explains which metrics to watch, and [Alerts](../alerts.md) what
to do when an alert fires.
`, "'", "`")

// metricSections are the sections of the page. A metric is in the last one that it matches.
var metricSections = []struct {
	title, intro string
	match        *regexp.Regexp // for the name, a space and the help text
}{
	{"Node and cluster", "", regexp.MustCompile(``)},
	{"State and memory", "", regexp.MustCompile(
		`^coordd_((max_)?state_|(names|locks|sessions|waiters) )`)},
	{"Locks", "The label `class` is the lock's name up to its last colon or slash, with `*` for " +
		"each ID. Except for\noverruns and refusals, every node counts the same events, so aggregate " +
		"these metrics with `max`, not\nwith `sum`.\n\n",
		regexp.MustCompile(`^coordd_lock_`)},
	{"Worker pools", "", regexp.MustCompile(`^coordd_pool`)},
	{"Clients and users", "", regexp.MustCompile(
		`^coordd_(redis|http|quota|wrong_passwords|lease_refusals)_`)},
}

type metric struct {
	kind, help string
	labels     []string
}

func TestReferenceOfMetrics(t *testing.T) {
	metrics := describeMetrics(t, nodeRegistry(t))
	rows := make([]string, len(metricSections))
	for _, name := range slices.Sorted(maps.Keys(metrics)) {
		m, section := metrics[name], 0
		for i, candidate := range metricSections {
			if candidate.match.MatchString(name + " " + m.help) {
				section = i
			}
		}
		rows[section] += pages.Row(pages.Code(name), m.kind,
			pages.Code(strings.Join(m.labels, "`, `")), pages.Text(m.help))
	}
	page := metricsIntro
	for i, section := range metricSections {
		if rows[i] != "" {
			page += "\n## " + section.title + "\n\n" + section.intro +
				pages.Header("Metric", "Type", "Labels", "Description") + rows[i]
		}
	}
	if err := pages.Sync(referenceDir+"metrics.md", page, *rewritePages); err != nil {
		t.Error(err)
	}
}

func TestEmbeddedNodeHasMetricsOfServe(t *testing.T) {
	t.Parallel()
	served := serveUsers(t, "", io.Discard)
	served.command(t, []string{"POOL.CREATE", "pool", "PARTITIONS", "8"})
	_, text := served.get(t, "/metrics", "")
	var got, want []string
	for _, match := range regexp.MustCompile(`# TYPE (coordd_\w+)`).FindAllStringSubmatch(text, -1) {
		want = append(want, match[1])
	}
	families, err := nodeRegistry(t).Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, family := range families {
		got = append(got, family.GetName())
	}
	if !slices.Equal(got, want) || !slices.Contains(got, "coordd_ready") {
		t.Errorf("the embedded node has\n%s\nand serve has\n%s", got, want)
	}
	t.Logf("%d metric families", len(got))
}

// nodeRegistry starts a node without client ports, and returns a registry with its metrics.
// The node has a pool, because only a metric with a value shows its type.
func nodeRegistry(t *testing.T) *prometheus.Registry {
	registry := prometheus.NewRegistry()
	node, err := embedded.StartNode(t.Context(), embedded.Config{
		DataDir: t.TempDir(), BootstrapExpect: 1, PeerAddr: "127.0.0.1:0", GossipAddr: embedded.Off,
		RedisAddr: embedded.Off, HTTPAddr: embedded.Off,
		Logger: slog.New(slog.DiscardHandler), Registerer: registry,
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := node.Stop(context.Background()); err != nil {
			t.Error(err)
		}
	})
	cluster, err := node.Client(t.Context(), client.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = cluster.Close() }()
	if _, err := cluster.Do(t.Context(), "POOL.CREATE", "pool", "PARTITIONS", "8"); err != nil {
		t.Fatal(err)
	}
	return registry
}

// descriptor parses prometheus.Desc.String, because a Desc has no accessors.
var descriptor = regexp.MustCompile(
	`^Desc\{fqName: "(\w+)", help: ("(?:[^"\\]|\\.)*"),.* variableLabels: \{(.*)\}\}$`)

// describeMetrics returns the metrics of coordd by name, including those without a value yet.
func describeMetrics(t *testing.T, registry *prometheus.Registry) map[string]metric {
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	kinds := map[string]string{}
	for _, family := range families {
		kinds[family.GetName()] = strings.ToLower(family.GetType().String())
	}
	descriptors := make(chan *prometheus.Desc)
	go func() {
		registry.Describe(descriptors)
		close(descriptors)
	}()
	metrics := map[string]metric{}
	for d := range descriptors {
		parts := descriptor.FindStringSubmatch(d.String())
		if parts == nil {
			t.Errorf("cannot parse %s", d)
			continue
		}
		name := parts[1]
		if !strings.HasPrefix(name, "coordd_") {
			continue
		}
		help, err := strconv.Unquote(parts[2])
		if err != nil || help == "" {
			t.Errorf("%s has no help text", name)
		}
		if kinds[name] == "" {
			kinds[name] = kindByName(t, name)
		}
		metrics[name] = metric{kinds[name], help, strings.Split(parts[3], ",")}
	}
	for name := range kinds {
		if _, found := metrics[name]; !found && strings.HasPrefix(name, "coordd_") {
			t.Errorf("the Describe method of its collector omits %s", name)
		}
	}
	return metrics
}

// kindByName returns the type of a metric that has no value in nodeRegistry, by the naming
// conventions of Prometheus.
func kindByName(t *testing.T, name string) string {
	switch {
	case strings.HasSuffix(name, "_total"):
		return "counter"
	case strings.HasSuffix(name, "_seconds") && !strings.HasSuffix(name, "_timestamp_seconds"):
		t.Errorf("%s may be a gauge or a histogram; give it a value in nodeRegistry, "+
			"or add a case to kindByName", name)
	}
	return "gauge"
}
