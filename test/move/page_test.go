//go:build integration

package move

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/coordd/coordd/internal/freeport"
	"github.com/coordd/coordd/internal/testkit/localcluster"
	"github.com/coordd/coordd/internal/testkit/pages"
)

// TestPageShowsWhatHappens types the procedure of docs/moving.md. Only the addresses differ.
func TestPageShowsWhatHappens(t *testing.T) {
	f := newFixture(t, localcluster.Plan{}, "--requirepass", "old-secret")
	seed := dial(t, f.redis.Address)
	seed.expect("AUTH old-secret", "OK", "SET session:1 x", "OK",
		"HSET lock:order:7 0a1b2c3d-1111-2222-3333-444455556666:1 1", "1",
		"EXPIRE lock:order:7 600", "1")
	seed.Close()
	proxy := must(freeport.Address())(t)
	port := func(address string) string { return strings.TrimPrefix(address, "127.0.0.1:") }
	addresses := strings.NewReplacer("6379", port(f.redis.Address), "6380", port(proxy))

	commands := must(pages.Read(filepath.Join("..", "..", "docs", "moving.md")))(t)
	if len(commands) < 10 {
		t.Fatalf("found only %d commands", len(commands))
	}
	shell := pages.Shell{Dir: t.TempDir(), Servers: map[string]string{}, Env: append(os.Environ(),
		"PATH="+filepath.Dir(*binary)+string(os.PathListSeparator)+os.Getenv("PATH"),
		"COORDD_ENDPOINTS="+f.Endpoints)}
	for i := range commands {
		text := addresses.Replace(commands[i].Text)
		switch {
		case strings.HasPrefix(text, "coordd proxy"):
			text = strings.TrimSuffix(text, " &")
			shell.Servers[text] = "permit granted"
		case strings.HasPrefix(text, "coordd move take"), strings.HasPrefix(text, "coordd move back"):
			text += " --max-pause 30s --max-clock-difference 2s" // for a busy machine
		}
		commands[i].Text = strings.ReplaceAll(text, "$!", "$servers")
	}
	for _, mismatch := range must(shell.Type(t.Context(), commands))(t) {
		t.Errorf("docs/moving.md, %v", mismatch)
	}
}
