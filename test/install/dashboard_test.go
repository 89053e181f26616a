package install

import (
	"errors"
	"os"
	"testing"

	"github.com/grafana/grafana-foundation-sdk/go/cog"
	"github.com/grafana/grafana-foundation-sdk/go/dashboard"
	"github.com/grafana/grafana-foundation-sdk/go/prometheus"
	"github.com/grafana/grafana-foundation-sdk/go/stat"
	"github.com/grafana/grafana-foundation-sdk/go/timeseries"
)

// The dashboard has no unknown or missing fields according to Grafana's own types.
func TestDashboardMatchesGrafanaSchema(t *testing.T) {
	known := cog.NewRuntime()
	known.RegisterPanelcfgVariant(stat.VariantConfig())
	known.RegisterPanelcfgVariant(timeseries.VariantConfig())
	known.RegisterDataqueryVariant(prometheus.VariantConfig())
	text, err := os.ReadFile("../../deploy/monitoring/dashboard.json")
	if err != nil {
		t.Fatal(err)
	}
	var read dashboard.Dashboard //nolint:staticcheck // the kind of file that every version imports
	// On success it returns an empty error list instead of nil.
	err = read.UnmarshalJSONStrict(text)
	if listed, ok := errors.AsType[cog.BuildErrors](err); err != nil && (!ok || len(listed) > 0) {
		t.Fatal(err)
	}
	if err := read.Validate(); err != nil {
		t.Error(err)
	}
	for _, one := range read.Panels {
		if one.Panel == nil {
			continue // a row header
		}
		if _, ok := one.Panel.Options.(map[string]any); ok || len(one.Panel.Targets) == 0 {
			t.Errorf("%s has no queries or an unknown panel type",
				*one.Panel.Title)
		}
	}
}
