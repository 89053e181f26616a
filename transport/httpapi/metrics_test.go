package httpapi

import (
	"net/http"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
)

func TestScrapeCanOmitDeprecatedMetrics(t *testing.T) {
	registry := prometheus.NewRegistry()
	registry.MustRegister(
		prometheus.NewGauge(prometheus.GaugeOpts{Name: "old", Help: "Deprecated: use new."}),
		prometheus.NewGauge(prometheus.GaugeOpts{Name: "new", Help: "A number."}),
	)
	handler := NewHandler(Config{Node: readyNode(), Metrics: registry})
	for query, old := range map[string]bool{
		"": true, "?deprecated=true": true, "?deprecated=false": false,
	} {
		body := get(t, handler, http.MethodGet, "/metrics"+query, nil).Body.String()
		if strings.Contains(body, "\nold 0") != old || !strings.Contains(body, "\nnew 0") {
			t.Errorf("/metrics%s returned:\n%s", query, body)
		}
	}
	response := get(t, handler, http.MethodGet, "/metrics?deprecated=never", nil)
	if response.Code != http.StatusBadRequest {
		t.Errorf("invalid value: got status %d, want 400", response.Code)
	}
}
