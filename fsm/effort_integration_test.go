//go:build integration

package fsm

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/coordd/coordd/internal/testkit/releases"
)

// Nodes of different builds must stop a command at the same point, so the effort of each worst case
// is pinned.
func TestWorstCasesDoBoundedWork(t *testing.T) {
	for _, rules := range worstCaseRules {
		t.Run(fmt.Sprint("version ", rules.version), func(t *testing.T) {
			t.Parallel()
			var efforts strings.Builder
			for _, c := range worstCases {
				efforts.WriteString(
					runWorstCase(atVersion(t, rules.version), rules.budget, c.name, c.prepare))
			}
			if *rewriteGolden && rules.version > releases.Last().MachineVersion {
				if err := os.WriteFile(rules.pinned, []byte(efforts.String()), 0o644); err != nil {
					t.Fatal(err)
				}
			}
			if want := string(readFile(t, ".", rules.pinned)); efforts.String() != want {
				t.Error(firstDifference(efforts.String(), want))
			}
		})
	}
}
