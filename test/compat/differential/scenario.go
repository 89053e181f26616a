package differential

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
)

// Transcripts are the results of one scenario on both servers.
type Transcripts struct {
	Oracle, Subject []string
	// Repeated counts the attempts that were discarded because the leader had changed.
	Repeated int
}

// Equal reports whether both servers gave the same replies.
func (t Transcripts) Equal() bool { return slices.Equal(t.Oracle, t.Subject) }

// Play plays a scenario on the oracle and on the given nodes of the subject. Like a sequence, it is
// repeated with new keys if it differed or failed while the leader changed. An error means that the
// comparison could not be made.
func (r *Runner) Play(
	ctx context.Context, scenario Scenario, nodes []Dial, seed, number uint64,
) (Transcripts, error) {
	before, err := r.currentTerm(ctx)
	if err != nil {
		return Transcripts{}, err
	}
	kind := strings.ReplaceAll(scenario.Name, " ", "-")
	for attempt := 0; ; attempt++ {
		prefix := fmt.Sprintf("s%s:%s:%d:%d:", r.RunID, kind, number, attempt)
		play := func(server ...Dial) ([]string, error) {
			return scenario.Play(ctx, server, rand.New(rand.NewPCG(seed, number)), prefix)
		}
		result := Transcripts{Repeated: attempt}
		if result.Oracle, err = play(r.Oracle); err != nil {
			return result, err
		}
		result.Subject, err = play(nodes...)
		if err == nil && result.Equal() || attempt == electionAttempts {
			return result, err
		}
		term, lost := r.currentTerm(ctx)
		if lost != nil || term == before {
			return result, errors.Join(err, lost)
		}
		before = term
	}
}

// currentTerm returns 0 for a single server.
func (r *Runner) currentTerm(ctx context.Context) (uint64, error) {
	if r.Term == nil {
		return 0, nil
	}
	return r.Term(ctx)
}
