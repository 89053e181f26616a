//go:build integration

package main

import (
	"strings"
	"testing"

	"github.com/coordd/coordd/test/jepsen-lite/internal/holders"
	"github.com/coordd/coordd/test/jepsen-lite/run"
)

func TestComparisonMarksWorseRows(t *testing.T) {
	c := newComparison(nil, []string{"0.5"})
	faults := []run.Fault{{Name: "a", From: 10e9}, {Name: "b", Target: "all", From: 20e9}}
	c.columns[0].add(faults, holders.Measurement{Lost: []holders.Incident{{At: 11e9}}})
	c.columns[1].add(faults, holders.Measurement{
		Leaked: []holders.Incident{{At: 21e9}}, Pauses: []holders.Incident{{At: 19e9, Duration: 2e9}},
	})
	var out strings.Builder
	c.print(&out)
	const want = "a 1 / 1 1 / 0 0 / 0 0.0 / 0.0 0 / 0 b all 1 / 1 0 / 0 0 / 1 0.0 / 2.0 0 / 1 0.5"
	if !strings.HasSuffix(strings.Join(strings.Fields(out.String()), " "), want) {
		t.Errorf("the table does not end with %q:%s", want, &out)
	}
}
