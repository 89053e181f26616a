package buildinfo

import (
	"fmt"
	"strings"
	"testing"

	"github.com/coordd/coordd/internal/testkit/releases"
)

// The version cannot move on while the checks still lack the release before it.
func TestReleaseTableReachesCurrentVersion(t *testing.T) {
	var major, minor int
	if _, err := fmt.Sscanf(releases.Last().Name, "%d.%d", &major, &minor); err != nil {
		t.Fatal(err)
	}
	for _, next := range [][2]int{{major, minor}, {major, minor + 1}, {major + 1, 0}} {
		if strings.HasPrefix(Version, fmt.Sprintf("%d.%d.", next[0], next[1])) {
			return
		}
	}
	t.Errorf("this is version %s, but the table ends at %s", Version, releases.Last().Name)
}
