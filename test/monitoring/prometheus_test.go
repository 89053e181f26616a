package monitoring

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/coordd/coordd/internal/freeport"
	"github.com/coordd/coordd/internal/testkit/process"
)

// prometheus is a running server, with the alerts seen so far.
type prometheus struct {
	t       *testing.T
	folder  string
	address string
	times   timing

	fired map[string]bool
}

// minutes matches the durations in the rules, which the test shortens to seconds.
var minutes = regexp.MustCompile(`(\[|for: )(\d+)m`)

// timing says whether a server has the shipped intervals and durations.
type timing int

const (
	shippedTimes timing = iota
	shortTimes          // alerts fire within seconds
)

// startPrometheus runs the shipped configuration and rules against local targets, with any further
// groups of rules.
func startPrometheus(t *testing.T, w *world, times timing, groups ...string) *prometheus {
	t.Helper()
	address, err := freeport.Address()
	if err != nil {
		t.Fatal(err)
	}
	p := &prometheus{t: t, folder: t.TempDir(), address: address, times: times,
		fired: map[string]bool{}}
	rules := read(t, deployed, "alerts.yml") + strings.Join(groups, "")
	if times == shortTimes {
		rules = minutes.ReplaceAllString(rules, "${1}${2}s")
	}
	p.write("alerts.yml", rules)
	p.configure(w.targets(), w.guardedJobs())
	promtool := exec.Command("promtool", "check", "config", filepath.Join(p.folder, "prometheus.yml"))
	if output, err := promtool.CombinedOutput(); err != nil {
		t.Fatalf("promtool rejects the configuration or its rules: %v\n%s", err, output)
	}
	_, err = w.group.Start(process.Spec{Name: "prometheus", Path: "prometheus", Args: []string{
		"--config.file=" + filepath.Join(p.folder, "prometheus.yml"), "--web.enable-lifecycle",
		"--storage.tsdb.path=" + filepath.Join(p.folder, "data"), "--web.listen-address=" + address}})
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func (p *prometheus) write(name, text string) {
	p.t.Helper()
	if err := os.WriteFile(filepath.Join(p.folder, name), []byte(text), 0o600); err != nil {
		p.t.Fatal(err)
	}
}

// configure writes the shipped configuration with the given targets, and appends the jobs in more.
func (p *prometheus) configure(targets []string, more string) {
	p.t.Helper()
	shipped := read(p.t, deployed, "prometheus.yml")
	list := regexp.MustCompile(`targets: \[.*\]`)
	if !list.MatchString(shipped) {
		p.t.Fatal("the shipped configuration has no targets")
	}
	text := list.ReplaceAllString(shipped, fmt.Sprintf("targets: [%s]", strings.Join(targets, ", ")))
	text = strings.Replace(text, "\nrule_files:", more+"\nrule_files:", 1)
	const quick = "global: " +
		"{scrape_interval: 500ms, scrape_timeout: 400ms, evaluation_interval: 500ms}\n"
	if p.times == shortTimes {
		text = quick + regexp.MustCompile(` *scrape_interval: .*\n`).ReplaceAllString(text, "")
	}
	p.write("prometheus.yml", text)
}

// reload makes the server reload its configuration.
func (p *prometheus) reload() {
	p.t.Helper()
	response, err := http.Post("http://"+p.address+"/-/reload", "", nil)
	if err != nil {
		p.t.Fatal(err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		p.t.Fatalf("reload failed: %s", response.Status)
	}
}

// poll records which alerts fire.
func (p *prometheus) poll() {
	var result struct {
		Data struct {
			Alerts []struct {
				State  string
				Labels map[string]string
			}
		}
	}
	p.get("alerts", nil, &result)
	for _, alert := range result.Data.Alerts {
		if alert.State == "firing" {
			p.fired[alert.Labels["alertname"]] = true
		}
	}
}

// has reports whether a query returns a sample other than NaN.
func (p *prometheus) has(query string) bool {
	var result struct {
		Data struct{ Result []struct{ Value [2]any } }
	}
	p.get("query", url.Values{"query": {query}}, &result)
	for _, sample := range result.Data.Result {
		if sample.Value[1] != "NaN" {
			return true
		}
	}
	return false
}

// get calls the API. It leaves result unchanged if the server is still starting.
func (p *prometheus) get(what string, values url.Values, result any) {
	response, err := http.Get("http://" + p.address + "/api/v1/" + what + "?" + values.Encode())
	if err != nil {
		return
	}
	defer response.Body.Close()
	if response.StatusCode == http.StatusServiceUnavailable {
		return
	}
	if err := json.NewDecoder(response.Body).Decode(result); err != nil {
		p.t.Logf("invalid JSON from %s: %v", what, err)
	}
}

// firing returns the alerts that have fired so far.
func (p *prometheus) firing() []string {
	var names []string
	for name := range p.fired {
		names = append(names, name)
	}
	slices.Sort(names)
	return names
}

// awaitAlert waits until an alert has fired.
func (p *prometheus) awaitAlert(name string) {
	p.t.Helper()
	const timeout = 40 * time.Second
	begun := time.Now()
	for ; !slices.Contains(p.firing(), name); time.Sleep(200 * time.Millisecond) {
		if time.Since(begun) > timeout {
			p.t.Errorf("%s after its cause, %s has not fired; these have: %v", timeout, name, p.firing())
			return
		}
		p.poll()
	}
	p.t.Logf("%s has fired, %s after its cause", name, time.Since(begun).Round(time.Second))
}
