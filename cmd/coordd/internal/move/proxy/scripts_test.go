package proxy

import (
	"log/slog"
	"slices"
	"testing"

	"github.com/coordd/coordd/cmd/coordd/internal/move"
)

func TestOnlyUnknownGlobalsAreFindings(t *testing.T) {
	const renew, rare = "server.call('pexpire', KEYS[1], 9) ", "if ARGV[1] then return os end"
	for source, want := range map[string][]move.FindingKind{
		"return 1":   nil,
		renew:        nil,
		rare:         {move.Unsupported},
		renew + rare: {move.Unsupported},
	} {
		p := &Proxy{Config: Config{Logger: slog.New(slog.DiscardHandler)}, observed: newObservations()}
		if problem := p.checkScript(p.learnScript([]byte(source))); problem != nil {
			t.Fatalf("%s is refused: %s", source, problem.Text)
		}
		var got []move.FindingKind
		for _, finding := range p.observed.report.Findings {
			got = append(got, finding.Kind)
		}
		if slices.Sort(got); !slices.Equal(got, want) {
			t.Errorf("%s has the findings %v, want %v", source, got, want)
		}
	}
}
