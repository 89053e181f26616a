package bootstrap

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/coordd/coordd/transport/peer"
)

// closedPort drops all packets.
type closedPort struct{}

func (closedPort) Bootstrap(ctx context.Context, _ peer.Target, _ []byte) ([]byte, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

func TestSilentPeerIsLoggedOncePerMinute(t *testing.T) {
	for name, test := range map[string]struct {
		self, clusterID string
		lasts           time.Duration
		infos, warnings int
	}{
		"coordinator":  {"a", "", 170 * time.Second, 1, 2},
		"other node":   {"c", "", 170 * time.Second, 1, 2},
		"joining node": {"d", "c1", 170 * time.Second, 1, 2},
		"short delay":  {"a", "", 50 * time.Second, 1, 0},
		"shutdown":     {"a", "", callLimit / 2, 0, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var log strings.Builder
				f, err := New(Config{
					Self:   peer.Target{NodeID: peer.NodeID(test.self), Address: test.self + ":7580"},
					Expect: 3, Notes: newNotes(test.self), Caller: closedPort{},
					Logger: hclog.New(&hclog.LoggerOptions{Output: &log}),
					Discover: func() []Sighting {
						id := test.clusterID
						return []Sighting{seen("a", id), seen("b", id), seen("c", id)}
					},
				})
				if err != nil {
					t.Fatal(err)
				}
				ctx, cancel := context.WithTimeout(t.Context(), test.lasts)
				defer cancel()
				for ctx.Err() == nil {
					if test.clusterID == "" {
						_, _ = f.Run(ctx)
					} else {
						_, _ = f.Join(ctx)
					}
				}
				infos, warnings := 0, 0
				for line := range strings.Lines(log.String()) {
					if strings.Contains(line, `address=b:7580 error="context deadline exceeded"`) {
						infos += strings.Count(line, "[INFO]")
						warnings += strings.Count(line, "[WARN]")
					}
				}
				if infos != test.infos || warnings != test.warnings {
					t.Errorf("want %d notes and %d warnings:\n%s", test.infos, test.warnings, &log)
				}
			})
		})
	}
}
