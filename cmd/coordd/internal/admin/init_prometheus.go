package admin

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/coordd/coordd/internal/access"
)

// prometheusTemplate follows deploy/monitoring/prometheus.yml.
const prometheusTemplate = `# Written by coordd init. Put the three files that it names beside it.
scrape_configs:
  - job_name: coordd # the alerts need a name that begins with coordd
    scrape_interval: 15s # the dashboard's rates need several samples per minute
    scheme: https
    tls_config: {ca_file: %s}
    basic_auth: {username: %s, password_file: %s}
    static_configs:
      - targets: %s

rule_files:
  - alerts.yml # from deploy/monitoring
`

// metricsUser returns the user that Prometheus logs in as: metrics, or else the first reader. It
// has no password if that is unknown.
func metricsUser(lines []access.User) access.User {
	name := "metrics"
	if !slices.ContainsFunc(lines, func(user access.User) bool { return user.Name == name }) {
		if i := slices.IndexFunc(lines, func(user access.User) bool { return user.Reader }); i >= 0 {
			name = lines[i].Name
		}
	}
	return access.User{Name: name, Passwords: withPasswords(lines)[name].Passwords}
}

// prometheusConfig returns the content of prometheus.yml, or "" if no node has an HTTP port.
func (s settings) prometheusConfig(c *clusterRecord, user string) string {
	hosts := s.listeningOn(c.hosts(), "http")
	if len(hosts) == 0 {
		return ""
	}
	// JSON is valid YAML, and strings always encode.
	name, _ := json.Marshal(user)
	targets, _ := json.Marshal(s.addresses(hosts, "http"))
	return fmt.Sprintf(prometheusTemplate, clientsAuthority+".pem", name, metricsPasswordFile, targets)
}
