package identity

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/coordd/coordd/raftnode/datadir"
	"github.com/coordd/coordd/raftnode/internal/bootstrap"
)

// An empty node must name the remedy that fits its settings, and no other.
func TestPendingNamesTheRemedy(t *testing.T) {
	const join, allow, restart, wrong = "--join", "--allow-founding", "restart this", "the wrong one"
	for name, c := range map[string]struct {
		voters, expect int
		visible        []string // the IDs of clusters
		want           string
	}{
		"fixed members":            {want: join},
		"all voters are lost":      {voters: 3, want: allow},
		"one voter survives":       {voters: 5, visible: []string{"a"}, want: allow},
		"before init --formed":     {voters: 3, expect: 3, visible: []string{"a"}, want: restart},
		"a lost cluster's remains": {voters: 3, visible: []string{"a", "b"}, want: wrong},
	} {
		t.Run(name, func(t *testing.T) {
			dir, err := datadir.Open(datadir.Options{Path: t.TempDir(), ClusterName: "prod"})
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = dir.Close() }()
			cluster, err := Open(Config{
				Dir: dir, ClusterName: "prod", Voters: c.voters, BootstrapExpect: c.expect,
				Logger: slog.New(slog.DiscardHandler),
			})
			if err != nil {
				t.Fatal(err)
			}
			if len(c.visible) > 0 {
				cluster.joins.Store(true) // as Find does when it sees a cluster
			}
			cluster.discover = func() (seen []bootstrap.Sighting) {
				for _, id := range c.visible {
					seen = append(seen, bootstrap.Sighting{ClusterName: "prod", ClusterID: id})
				}
				return seen
			}
			got := cluster.Pending()
			for _, remedy := range []string{join, allow, restart, wrong} {
				if named := strings.Contains(got, remedy); named != (remedy == c.want) {
					t.Errorf("names %q: %t, in %q", remedy, named, got)
				}
			}
			// A node with wrong keys sees the same as one whose cluster is lost, and logs nothing else.
			if before, _, advised := strings.Cut(got, allow); advised && !strings.Contains(before, "keys") {
				t.Errorf("advises a new cluster before a check of the keys: %q", got)
			}
		})
	}
}
