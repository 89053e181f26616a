package mover

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/coordd/coordd/cmd/coordd/internal/move"
)

// Add makes prefixes pending. Redis serves them, and the proxies observe them, until the next Take.
func (m *Mover) Add(ctx context.Context, prefixes []string) error {
	record, err := m.begin(ctx)
	if err != nil {
		return err
	}
	if prefixes = slices.DeleteFunc(slices.Clone(prefixes), record.Covers); len(prefixes) == 0 {
		m.printf("%s already has these prefixes.", record.Name)
		return nil
	}
	if err := m.stage(ctx, record, move.Minimal(append(prefixes, record.Pending...))); err != nil {
		return err
	}
	if err := m.awaitRevision(ctx); err != nil {
		m.printf("%v", err)
	}
	m.printf("Redis serves the added prefixes until the next take. Next: coordd move status %s",
		record.Name)
	return nil
}

// awaitRevision gives the proxies a few seconds to confirm the present prefixes.
func (m *Mover) awaitRevision(ctx context.Context) (err error) {
	const timeout, interval = 5 * time.Second, 100 * time.Millisecond
	if m.Record, err = move.Read(ctx, m.Cluster, m.Record.Name); err != nil {
		return err
	}
	for began := time.Now(); ; time.Sleep(interval) {
		proxies, err := m.proxies(ctx)
		if err != nil {
			return err
		}
		if err = m.checkRevision(ctx, proxies, nil); err == nil || time.Since(began) > timeout {
			return err
		}
	}
}

// Remove withdraws pending prefixes.
func (m *Mover) Remove(ctx context.Context, prefixes []string) error {
	record, err := m.begin(ctx)
	if err != nil {
		return err
	}
	kept := slices.DeleteFunc(slices.Clone(record.Pending), func(prefix string) bool {
		return slices.Contains(prefixes, prefix)
	})
	if len(kept) == len(record.Pending) {
		return fmt.Errorf("only prefixes that were added since the last take can be removed; for %s "+
			"these are %q", record.Name, record.Pending)
	}
	if err := m.clearCopies(ctx, record); err != nil {
		return err
	}
	if err := m.stage(ctx, record, kept); err != nil {
		return err
	}
	m.printf("removed %s from %s.", count(len(record.Pending)-len(kept), "prefix", "prefixes"),
		record.Name)
	return nil
}

func (m *Mover) stage(ctx context.Context, record move.Record, pending []string) error {
	if record.Side == move.Unknown {
		return errNoSide(record)
	}
	_, err := m.Cluster.Do(ctx, append([]string{
		"MOVE.STAGE", record.Name, strconv.FormatInt(record.Attempt, 10),
	}, pending...)...)
	return err
}

// clearCopies deletes what failed attempts have left in coordd of the keys that Redis serves.
// Outside a move, they would become ordinary keys.
func (m *Mover) clearCopies(ctx context.Context, record move.Record) error {
	if record.Side == move.Unknown {
		return errNoSide(record)
	}
	conn, err := m.dial(ctx, move.Coordd)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	return m.clear(ctx, &coorddStore{conn, record}, selection{record, move.Redis},
		func() error { return nil })
}

// checkRevision fails while a proxy may pass added prefixes to Redis without a permit. That
// includes a proxy without a session, which may only be cut off from coordd.
func (m *Mover) checkRevision(ctx context.Context, proxies []Proxy, clients []move.Client) error {
	if m.Record.Revision == 0 {
		return nil
	}
	reports, err := move.ReadReports(ctx, m.Cluster, m.Record)
	if err != nil {
		return err
	}
	var running []string
	for _, proxy := range proxies {
		running = append(running, proxy.ID)
	}
	for _, c := range clients {
		if id, is := strings.CutPrefix(c.Name, m.Record.Label()+move.ControlRole); is {
			running = append(running, id)
		}
	}
	for _, id := range running {
		if reports[id].Revision != m.Record.Revision {
			return fmt.Errorf("proxy %s has not confirmed the added prefixes; it needs coordd, and "+
				"waits for transactions and blocked commands on them to end", id)
		}
	}
	// A short window hides findings that were fixed, but a paused proxy can resume at any time.
	window := max(m.Window, move.DefaultWindow)
	for id, report := range reports {
		if age := time.Since(report.Written); report.Revision != m.Record.Revision &&
			!report.Stopped && age <= window && !slices.Contains(m.Allow, "proxy="+id) {
			return fmt.Errorf("proxy %[1]s was last heard %[2]s ago and does not know the added "+
				"prefixes; if it has ended, give --allow proxy=%[1]s", id, age.Round(time.Second))
		}
	}
	return nil
}
