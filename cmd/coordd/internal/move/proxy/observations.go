package proxy

import (
	"context"
	"encoding/json"
	"strings"
	"sync"
	"time"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/cmd/coordd/internal/move"
	"github.com/coordd/coordd/cmd/coordd/internal/move/routing"
	"github.com/coordd/coordd/internal/syncutil"
)

// The limits keep a report within the size of one value in coordd.
const (
	maxCounted      = 200 // commands, and scripts
	maxFindings     = 32
	maxUnread       = 8 // findings about scripts that do not move
	maxFindingBytes = 200

	reportInterval = 10 * time.Second
	// findingLogInterval is the minimum time between two log lines about one finding.
	findingLogInterval = time.Minute
)

// observations collects the proxy's report.
type observations struct {
	mu     sync.Mutex
	report move.Report
	logged map[string]time.Time
	// unshared has scripts that are still to be loaded into coordd.
	unshared [][]byte
	// urgent is notified when the report has news that a switch must know.
	urgent chan struct{}
}

func newObservations() *observations {
	return &observations{
		report: move.Report{
			Started: time.Now(), Commands: map[string]int64{}, Scripts: map[string]int64{},
			Findings: map[string]move.Finding{},
		},
		logged: map[string]time.Time{}, urgent: make(chan struct{}, 1),
	}
}

// count adds a request to a map of the report.
func (o *observations) count(counts map[string]int64, key string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if counts[key] > 0 || len(counts) < maxCounted {
		counts[key]++
		if counts[key] == 1 {
			syncutil.Signal(o.urgent)
		}
	}
}

// update changes the report and has it written soon.
func (o *observations) update(change func(*move.Report)) {
	o.mu.Lock()
	defer o.mu.Unlock()
	change(&o.report)
	syncutil.Signal(o.urgent)
}

// report records a problem that prevents a switch. problem may be nil.
func (p *Proxy) report(problem *routing.Problem) {
	if problem != nil {
		p.record(move.Finding{
			Kind: move.Unsupported, Subject: problem.Subject, Text: problem.Text,
			Missing: problem.Missing,
		})
	}
}

// refused records the refusal of a request on moved names, and returns it.
func (p *Proxy) refused(reason string, reply refusal) error {
	p.noteRefusal(reason, string(reply))
	return reply
}

func (p *Proxy) noteRefusal(reason, text string) {
	p.metrics.refused.WithLabelValues(reason).Inc()
	p.found(move.Refusal, reason, "a request was refused: "+text)
}

func (p *Proxy) found(kind move.FindingKind, subject, text string) {
	p.record(move.Finding{Kind: kind, Subject: subject, Text: text})
}

// record stores a finding, and logs it now and then.
func (p *Proxy) record(f move.Finding) {
	o := p.observed
	o.mu.Lock()
	defer o.mu.Unlock()
	key := f.Key()
	switch _, known := o.report.Findings[key]; {
	case known:
	case f.Kind == move.UnreadScript && len(o.report.Findings) >= maxUnread:
		return
	case len(o.report.Findings) >= maxFindings:
		key, f.Missing = string(f.Kind), "" // each kind keeps one place
	}
	old := o.report.Findings[key]
	f.Text = strings.ToValidUTF8(f.Text[:min(len(f.Text), maxFindingBytes)], "?")
	f.Last, f.Count = time.Now(), old.Count+1
	if f.Last.Sub(old.Last) > time.Second {
		syncutil.Signal(o.urgent)
	}
	o.report.Findings[key] = f
	if f.Kind != move.TokensUsed && f.Kind != move.UnreadScript &&
		f.Last.Sub(o.logged[key]) > findingLogInterval {
		o.logged[key] = f.Last
		p.Logger.Warn(f.Text, "finding", f.Kind, "count", f.Count)
	}
}

// resolved removes a finding, and reports whether it existed.
func (o *observations) resolved(kind move.FindingKind, subject string) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	key := string(kind) + " " + subject
	_, known := o.report.Findings[key]
	if known {
		delete(o.report.Findings, key)
		delete(o.logged, key)
		syncutil.Signal(o.urgent)
	}
	return known
}

// share has a script loaded into coordd. A client behind a load balancer may send the text to one
// proxy and only the hash to the others, which would block a switch.
func (o *observations) share(source []byte) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.unshared) < maxCounted {
		o.unshared = append(o.unshared, source)
		syncutil.Signal(o.urgent)
	}
}

func (o *observations) loadScripts(ctx context.Context, cluster *client.Client) error {
	o.mu.Lock()
	sources := o.unshared
	o.mu.Unlock()
	for _, source := range sources {
		if _, err := cluster.Do(ctx, "SCRIPT", "LOAD", string(source)); err != nil {
			return err
		}
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.unshared = o.unshared[len(sources):]
	return nil
}

func (o *observations) encode() ([]byte, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.report.Written = time.Now()
	return json.Marshal(o.report)
}

func (p *Proxy) writeReport(ctx context.Context, cluster *client.Client) error {
	report, err := p.observed.encode()
	if err == nil {
		_, err = cluster.Do(ctx, "HSET", p.Record.ReportsKey(), p.ID, string(report))
	}
	return err
}

// renewFindings keeps the findings that no request repeats recent.
func (p *Proxy) renewFindings(ctx context.Context) {
	for ; ctx.Err() == nil; syncutil.Sleep(ctx, reportInterval) {
		p.checkOwnUser()
		p.reportUnknownRules()
		p.eachConnection(func(c *connection) {
			for _, channels := range c.subscriptions.list() {
				c.checkEvents(channels)
			}
		})
	}
}

// writeReports keeps the proxy's report in coordd up to date. It writes only under a permit, so
// that a proxy of a finished move leaves nothing behind.
func (p *Proxy) writeReports(ctx context.Context, cluster *client.Client) {
	pruned, failed := false, false
	for ; ctx.Err() == nil; syncutil.Sleep(ctx, retryInterval) {
		if _, waiting := p.gate.state(); waiting != "" {
			continue
		}
		err := p.writeReport(ctx, cluster)
		if err == nil {
			err = p.observed.loadScripts(ctx, cluster)
			p.noteOwnRequest("load scripts", err)
		}
		if err != nil {
			if !failed && ctx.Err() == nil {
				p.Logger.Warn("cannot write the proxy's report", "error", err)
			}
			failed = true
			syncutil.Sleep(ctx, pollInterval)
			continue
		}
		failed, pruned = false, pruned || p.pruneReports(ctx, cluster) == nil
		select {
		case <-p.observed.urgent:
		case <-time.After(reportInterval):
		case <-ctx.Done():
		}
	}
}

func (p *Proxy) pruneReports(ctx context.Context, cluster *client.Client) error {
	reports, err := move.ReadReports(ctx, cluster, p.Record)
	for proxy, report := range reports {
		if err == nil && time.Since(report.Written) > move.ReportLifetime {
			_, err = cluster.Do(ctx, "HDEL", p.Record.ReportsKey(), proxy)
		}
	}
	return err
}
