package monitoring

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// firstLoss is a test for promtool. The class invoice appears with one expiry and one overrun at
// the tenth scrape, and the class old has had five of each since before.
const firstLoss = `
rule_files: [%q]
evaluation_interval: 15s
tests:
  - interval: 15s
    input_series:
      - {series: 'coordd_lock_overruns_total{job="coordd",class="other"}', values: 0+0x20}
      - {series: 'coordd_lock_overruns_total{job="coordd",class="old"}', values: 5+0x20}
      - {series: 'coordd_lock_overruns_total{job="coordd",class="invoice"}', values: _x10 1+0x10}
      - series: coordd_lock_ends_total{job="coordd",class="old",reason="expired"}
        values: 5+0x20
      - series: coordd_lock_ends_total{job="coordd",class="invoice",reason="expired"}
        values: _x10 1+0x10
    promql_expr_test:
      - {expr: %[2]q, eval_time: 180s, exp_samples: [{labels: '{}', value: 1}]}
      - {expr: %[2]q, eval_time: 285s, exp_samples: [{labels: '{}', value: 0}]}
      - {expr: %[3]q, eval_time: 180s, exp_samples: [{labels: '{}', value: 1}]}
      - {expr: %[3]q, eval_time: 285s, exp_samples: [{labels: '{}', value: 0}]}
      - expr: count(ALERTS{alertname="CoorddLockOverrun",alertstate="firing"})
        eval_time: 180s
        exp_samples: [{labels: '{}', value: 1}]
`

func TestDashboardAndAlertShowFirstLoss(t *testing.T) {
	if !*live {
		t.Skip("SKIPPED, not passed: run go test ./test/monitoring -prometheus")
	}
	rules, err := filepath.Abs(filepath.Join(deployed, "alerts.yml"))
	if err != nil {
		t.Fatal(err)
	}
	arguments := []any{rules}
	for _, q := range queries(t) {
		if q.panel == "Lost locks" {
			arguments = append(arguments, "sum("+q.text+")")
		}
	}
	file := filepath.Join(t.TempDir(), "test.yml")
	if err := os.WriteFile(file, fmt.Appendf(nil, firstLoss, arguments...), 0o600); err != nil {
		t.Fatal(err)
	}
	if output, err := exec.Command("promtool", "test", "rules", file).CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, output)
	}
}

func TestEveryQuerySelectsTheCluster(t *testing.T) {
	for _, q := range queries(t) {
		if !strings.Contains(q.text, `job="coordd"`) {
			t.Errorf("panel %q mixes all clusters: %s", q.panel, q.text)
		}
	}
}
