package move

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/cmd/coordd/internal/move/redisacl"
)

// DefaultWindow is how far back the reports of proxies count, unless an operator chooses otherwise.
const DefaultWindow = 24 * time.Hour

// ReportLifetime is how long the report of a stopped proxy is kept.
const ReportLifetime = 7 * 24 * time.Hour

// Report is what one proxy has observed on moved names since it started. It contains no values.
type Report struct {
	Started time.Time `json:"started"`
	Written time.Time `json:"written"`
	// Stopped is set in the last report of a proxy that has shut down.
	Stopped bool `json:"stopped,omitempty"`
	// Revision is that of the prefixes which all connections of the proxy use.
	Revision int64 `json:"revision,string,omitempty"`
	// Revised is when they began to use it.
	Revised time.Time `json:"revised,omitzero"`
	// Commands counts requests by command, and Scripts by script hash.
	Commands map[string]int64 `json:"commands"`
	Scripts  map[string]int64 `json:"scripts"`
	// Findings has the last example of each kind of finding.
	Findings map[string]Finding `json:"findings"`
}

// FindingKind says what a finding stands in the way of.
type FindingKind string

// The kinds of findings.
const (
	// Unsupported is a request that would fail while coordd serves.
	Unsupported FindingKind = "unsupported"
	// UnknownScript is a script of which the proxy knows only the hash, which is the Subject.
	UnknownScript FindingKind = "unknown_script"
	// UnreadScript is the same for a script that declares no moved name. It prevents no switch.
	UnreadScript FindingKind = "unread_script"
	// ServerGlobal is a script that uses Valkey's global server. It prevents nothing, but the stored
	// reports of release 0.13 have it.
	ServerGlobal FindingKind = "server_global"
	// Warning is a use that may change at a switch, but need not concern moved names.
	Warning FindingKind = "warning"
	// Refusal is a request that the proxy or coordd has refused. It prevents no switch.
	Refusal FindingKind = "refusal"
	// Bypass is a write to Redis while coordd served.
	Bypass FindingKind = "bypass"
	// TokensUsed is a request for a fencing token, which would fail while Redis serves.
	TokensUsed FindingKind = "tokens"
)

// Finding is an observation that may prevent a switch.
type Finding struct {
	Kind    FindingKind `json:"kind"`
	Subject string      `json:"subject"` // groups findings of one kind
	Text    string      `json:"text"`
	Last    time.Time   `json:"last"`
	Count   int64       `json:"count,omitempty"`
	// Missing is a prefix whose addition to the move resolves the finding.
	Missing string `json:"missing,omitempty"`
}

// Key identifies the finding in a report.
func (f Finding) Key() string { return string(f.Kind) + " " + f.Subject }

// UnknownRuleFinding describes an ACL rule that coordd cannot apply to the moved names.
func UnknownRuleFinding(rule redisacl.UnknownRule) Finding {
	return Finding{Kind: Unsupported, Subject: "unknown rule " + rule.Name, Text: fmt.Sprintf(
		"coordd does not know the rule %q in ACL LIST (%.45s), so it cannot tell which users may "+
			"use moved names", rule.Name, rule.Owner)}
}

// ReadReports returns the reports of running and recently stopped proxies, by proxy.
func ReadReports(
	ctx context.Context, cluster *client.Client, record Record,
) (map[string]Report, error) {
	reply, err := cluster.Do(ctx, "HGETALL", record.ReportsKey())
	if err != nil {
		return nil, err
	}
	reports := map[string]Report{}
	for i := 0; i+1 < len(reply.Elements); i += 2 {
		var report Report
		proxy := string(reply.Elements[i].Text)
		if err := json.Unmarshal(reply.Elements[i+1].Text, &report); err != nil {
			return nil, fmt.Errorf("the report of proxy %q in %s: %w", proxy, record.ReportsKey(), err)
		}
		reports[proxy] = report
	}
	return reports, nil
}
