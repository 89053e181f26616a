package embedded

import (
	"context"
	"flag"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/internal/tokenscale"
)

// takeToken returns the token of a new grant.
func takeToken(t *testing.T, node *Node) (token uint64) {
	t.Helper()
	cluster, err := node.Client(t.Context(), client.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = cluster.Close() }()
	locker, err := cluster.NewLocker(client.SessionOptions{})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = locker.Close(t.Context()) }()
	err = locker.Do(t.Context(), "job", func(_ context.Context, granted uint64) error {
		token = granted
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return token
}

// runWithFlags starts a single node, and returns the token of its first grant.
func runWithFlags(t *testing.T, dir, flags string) uint64 {
	t.Helper()
	config := Config{
		DataDir: dir, BootstrapExpect: 1, PeerAddr: "127.0.0.1:0", RedisAddr: Off, HTTPAddr: Off,
		GossipAddr: Off, Logger: slog.New(slog.DiscardHandler),
	}
	var set flag.FlagSet
	config.AddFlags(&set)
	if err := set.Parse(strings.Fields(flags)); err != nil {
		t.Fatal(err)
	}
	node, err := StartNode(t.Context(), config)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = node.Stop(context.Background()) }()
	return takeToken(t, node)
}

func TestFirstTokenOfANewCluster(t *testing.T) {
	t.Parallel()
	const clock, high = 1, 90_000_000_000_000
	for flags, start := range map[string]uint64{
		"":                                       clock,
		"--tokens-from-clock":                    clock,
		"--tokens-from-clock --token-floor=5000": clock,
		"--tokens-from-clock --token-floor=90000000000000": high + tokenscale.Margin,
		"--token-floor=5000":                            5000 + tokenscale.Margin,
		"--tokens-from-clock=false --token-floor=5000":  5000 + tokenscale.Margin,
		"--tokens-from-clock=false":                     0,
		"--tokens-from-clock --tokens-from-clock=false": 0,
	} {
		t.Run(flags, func(t *testing.T) {
			t.Parallel()
			before := tokenscale.At(time.Now())
			token := runWithFlags(t, t.TempDir(), flags)
			low, limit := start, start+100
			if start == clock {
				low, limit = before, tokenscale.At(time.Now())+100
			}
			if token <= low || token > limit {
				t.Errorf("the token is %d, want one between %d and %d", token, low, limit)
			}
		})
	}
}

func TestExistingClusterKeepsItsSmallTokens(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	first := runWithFlags(t, dir, "--tokens-from-clock=false")
	if next := runWithFlags(t, dir, ""); next <= first || next > first+100 {
		t.Errorf("token %d follows %d", next, first)
	}
}

func TestTokensGrowFromOneStartToTheNext(t *testing.T) {
	t.Parallel()
	var last uint64
	for range 2 {
		cluster, err := Start(t.Context(), Options{Nodes: 1})
		if err != nil {
			t.Fatal(err)
		}
		first := takeToken(t, cluster.Nodes()[0])
		if first <= last {
			t.Errorf("token %d follows %d", first, last)
		}
		last = takeToken(t, cluster.Nodes()[0])
		_ = cluster.Stop(t.Context())
	}
}

func TestUnsetClockStopsOnlyANewClusterWithClockTokens(t *testing.T) {
	t.Parallel()
	empty, used := t.TempDir(), t.TempDir()
	if err := os.WriteFile(filepath.Join(used, "file"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for name, config := range map[string]Config{
		"new":      {DataDir: empty, BootstrapExpect: 1},
		"existing": {DataDir: used, BootstrapExpect: 1},
		"joining":  {DataDir: empty},
		"small":    {DataDir: empty, BootstrapExpect: 1, SmallTokens: true},
		"floor":    {DataDir: empty, BootstrapExpect: 1, TokenFloor: 1},
	} {
		if err := config.checkClock(time.Unix(0, 0)); (err != nil) != (name == "new") {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestTokenSettingsExcludeEachOther(t *testing.T) {
	t.Parallel()
	config := Config{DataDir: "data", TokensFromClock: true, SmallTokens: true}
	if config.ValidateSettings() == nil {
		t.Error("both settings are accepted")
	}
}
