package monitoring

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"
)

// Only the addresses differ from the shipped configuration.
func TestShippedConfigurationFillsDashboard(t *testing.T) {
	w := startWorld(t)
	ctx, stop := context.WithCancel(t.Context())
	users := w.use(ctx)
	users.Go(func() { w.usePool(ctx) })
	defer users.Wait()
	defer stop()
	w.runJob("report", 1, true)
	w.runJob("report", 2, false)
	p := startPrometheus(t, w, shippedTimes)
	hasData := func(q query) bool {
		// Only the nodes of the other jobs have certificates.
		withTLS := strings.ReplaceAll(q.text, `job="coordd"`, `job="coordd-`+w.sizeLimited.name+`"`)
		return p.has(q.text) || strings.Contains(q.text, "certificate") && p.has(withTLS)
	}
	empty, deadline := queries(t), time.Now().Add(2*time.Minute)
	for len(empty) > 0 && time.Now().Before(deadline) {
		time.Sleep(time.Second)
		empty = slices.DeleteFunc(queries(t), hasData)
	}
	for _, q := range empty {
		t.Errorf("panel %q has no data for %s", q.panel, q.text)
	}
}
