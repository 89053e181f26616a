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
	"github.com/coordd/coordd/internal/process"
)

// prometheus is a running server, and what was ever seen of it.
type prometheus struct {
	t       *testing.T
	folder  string
	address string
	queries []query

	fired   map[string]bool
	answers map[query]bool
}

// minutes are those of the rules; seconds are enough for a test.
var minutes = regexp.MustCompile(`(\[|for: )(\d+)m`)

// startPrometheus runs the shipped configuration and rules on targets of this machine.
func startPrometheus(
	t *testing.T,
	group *process.Group,
	targets []string,
	more string,
) *prometheus {
	t.Helper()
	address, err := freeport.Address()
	if err != nil {
		t.Fatal(err)
	}
	p := &prometheus{t: t, folder: t.TempDir(), address: address, queries: queries(t),
		fired: map[string]bool{}, answers: map[query]bool{}}
	p.write("alerts.yml", minutes.ReplaceAllString(read(t, deployed, "alerts.yml"), "${1}${2}s"))
	p.configure(targets, more)
	promtool := exec.Command("promtool", "check", "config", filepath.Join(p.folder, "prometheus.yml"))
	if said, err := promtool.CombinedOutput(); err != nil {
		t.Fatalf("promtool refuses the configuration or its rules: %v\n%s", err, said)
	}
	_, err = group.Start(process.Spec{Name: "prometheus", Path: "prometheus", Args: []string{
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

// configure writes the shipped configuration with other targets, and more of them after it.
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
	p.write("prometheus.yml", quick+text)
}

// reload has the server read its configuration again.
func (p *prometheus) reload() {
	p.t.Helper()
	response, err := http.Post("http://"+p.address+"/-/reload", "", nil)
	if err != nil {
		p.t.Fatal(err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		p.t.Fatalf("the configuration is not read again: %s", response.Status)
	}
}

// look notes which alerts fire and which queries have an answer.
func (p *prometheus) look() {
	var answer struct {
		Data struct {
			Alerts []struct {
				State  string
				Labels map[string]string
			}
		}
	}
	p.ask("alerts", nil, &answer)
	for _, alert := range answer.Data.Alerts {
		if alert.State == "firing" {
			p.fired[alert.Labels["alertname"]] = true
		}
	}
	for _, q := range p.queries {
		if !p.answers[q] {
			p.answers[q] = p.has(q.text)
		}
	}
}

// has reports whether a query has a sample that is a number.
func (p *prometheus) has(query string) bool {
	var answer struct {
		Data struct{ Result []struct{ Value [2]any } }
	}
	p.ask("query", url.Values{"query": {query}}, &answer)
	for _, sample := range answer.Data.Result {
		if sample.Value[1] != "NaN" {
			return true
		}
	}
	return false
}

// ask asks the API. The server may still be starting: then there is nothing yet.
func (p *prometheus) ask(what string, values url.Values, answer any) {
	response, err := http.Get("http://" + p.address + "/api/v1/" + what + "?" + values.Encode())
	if err != nil {
		return
	}
	defer response.Body.Close()
	if err := json.NewDecoder(response.Body).Decode(answer); err != nil {
		p.t.Logf("the answer about %s is no JSON: %v", what, err)
	}
}

// firing are the alerts that have fired so far.
func (p *prometheus) firing() []string {
	var names []string
	for name := range p.fired {
		names = append(names, name)
	}
	slices.Sort(names)
	return names
}

// fires waits until an alert has fired.
func (p *prometheus) fires(name string) {
	p.t.Helper()
	const patience = 40 * time.Second
	begun := time.Now()
	for ; !slices.Contains(p.firing(), name); time.Sleep(200 * time.Millisecond) {
		if time.Since(begun) > patience {
			p.t.Errorf("%s after its cause, %s has not fired; these have: %v", patience, name, p.firing())
			return
		}
		p.look()
	}
	p.t.Logf("%s has fired, %s after its cause", name, time.Since(begun).Round(time.Second))
}
