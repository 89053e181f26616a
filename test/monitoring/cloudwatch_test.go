package monitoring

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// The CloudWatch agent drops histograms, so a counter replaces each histogram that an alert uses.
var counterForHistogram = map[string]string{
	"coordd_commit_seconds_bucket":    "coordd_slow_commits_total",
	"coordd_log_write_seconds_bucket": "coordd_slow_log_writes_total",
}

func TestCloudWatchExportsAlertMetrics(t *testing.T) {
	var agent struct {
		Logs struct {
			Collected struct {
				Prometheus struct {
					Processor struct {
						Declarations []struct {
							Selectors []string `json:"metric_selectors"`
						} `json:"metric_declaration"`
					} `json:"emf_processor"`
				}
			} `json:"metrics_collected"`
		}
	}
	if err := json.Unmarshal([]byte(read(t, deployed, "cloudwatch-agent.json")), &agent); err != nil {
		t.Fatal(err)
	}
	var selectors []*regexp.Regexp
	for _, declaration := range agent.Logs.Collected.Prometheus.Processor.Declarations {
		for _, selector := range declaration.Selectors {
			selectors = append(selectors, regexp.MustCompile(selector))
		}
	}
	metricName := regexp.MustCompile(`\b(coordd|process|go)_\w+`)
	metrics := metricName.FindAllString(read(t, deployed, "alerts.yml"), -1)
	if len(metrics) == 0 {
		t.Fatal("the alerts use no metrics")
	}
	for _, metric := range metrics {
		if counter, ok := counterForHistogram[metric]; ok {
			metric = counter
		}
		selects := func(selector *regexp.Regexp) bool { return selector.MatchString(metric) }
		if strings.HasSuffix(metric, "_bucket") {
			t.Errorf("an alert uses the histogram %s; add it to counterForHistogram", metric)
		} else if !slices.ContainsFunc(selectors, selects) {
			t.Errorf(`an alert uses %s; add "^%[1]s$" to cloudwatch-agent.json`, metric)
		}
	}
}
