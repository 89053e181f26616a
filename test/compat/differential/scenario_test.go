package differential

import (
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"testing"
)

func TestScenarioIsRepeatedOnlyAfterALeaderChange(t *testing.T) {
	for name, c := range map[string]struct {
		failures  int    // attempts that go wrong on the subject
		err       error  // how they go wrong; nil is a different reply
		elections uint64 // leader changes during each of them
		repeated  int
		equal     bool
	}{
		"closed in an election":     {1, io.EOF, 1, 1, true},
		"different in an election":  {1, nil, 1, 1, true},
		"closed without one":        {1, io.EOF, 0, 0, false},
		"different without one":     {1, nil, 0, 0, false},
		"elections that do not end": {100, io.EOF, 1, electionAttempts, false},
	} {
		t.Run(name, func(t *testing.T) {
			term, prefixes := uint64(7), map[string]bool{}
			play := func(_ context.Context, nodes []Dial, _ *rand.Rand, prefix string) ([]string, error) {
				prefixes[prefix] = true
				if len(nodes) == 1 || len(prefixes) > c.failures {
					return []string{"OK"}, nil
				}
				term += c.elections
				return []string{"LOADING"}, c.err
			}
			runner := Runner{Term: func(context.Context) (uint64, error) { return term, nil }}
			got, err := runner.Play(t.Context(), Scenario{"test", play}, make([]Dial, 3), 1, 0)
			want := c.err
			if c.equal {
				want = nil
			}
			if !errors.Is(err, want) || got.Equal() != c.equal || got.Repeated != c.repeated {
				t.Errorf("got %+v, %v; want equal %v after %d repeats, %v",
					got, err, c.equal, c.repeated, want)
			}
		})
	}
}
