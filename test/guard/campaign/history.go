package campaign

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/coordd/coordd/client/guard/sqlguard"
)

// resource is a guarded store together with the program that holders run on it.
type resource interface {
	prepare(ctx context.Context, lock string) error
	hold(ctx context.Context, h *holder, lock string) []writeResult
	entries(ctx context.Context, lock string) ([]entry, error)
}

// historyTimeout limits one history. A blocked holder gives up earlier.
const historyTimeout = 2 * time.Minute

// count holds the statistics of one history.
type count struct{ Writes, Refused, Stopped int }

// play runs and checks one history. steps is the approximate number of steps per holder.
func play(
	ctx context.Context,
	r resource,
	lock string,
	random *rand.Rand,
	steps int,
) (count, []string, error) {
	ctx, cancel := context.WithTimeout(ctx, historyTimeout)
	defer cancel()
	if err := r.prepare(ctx, lock); err != nil {
		return count{}, nil, fmt.Errorf("preparing %s: %w", lock, err)
	}
	holders := []*holder{
		newHolder("a", 33, random, steps),
		newHolder("b", 34, random, steps),
		newHolder("c", 35, random, steps),
	}
	if d, ok := r.(*database); ok {
		for _, h := range holders {
			d.arrive(ctx, h, random)
		}
	}
	results := make(chan []writeResult, len(holders))
	finished := make([]chan struct{}, len(holders))
	var total count
	var late []int
	for i, h := range holders {
		finished[i] = make(chan struct{})
		go func() {
			defer close(finished[i])
			writes := r.hold(ctx, h, lock)
			for w := range writes {
				writes[w].mustSucceed = i == len(holders)-1 && h.event == nothing && !blocksSuccessors(r)
			}
			results <- writes
		}()
		select {
		case <-finished[i]:
		case <-h.paused: // its lock expires and goes to the next holder
			late = append(late, i)
			total.Stopped++
		}
	}
	random.Shuffle(len(late), func(i, j int) { late[i], late[j] = late[j], late[i] })
	together := random.IntN(2) == 0
	for _, i := range late {
		close(holders[i].resume)
		if !together {
			<-finished[i]
		}
	}
	var writes []writeResult
	for range holders {
		writes = append(writes, <-results...)
	}
	for _, h := range holders {
		h.late.Wait()
	}
	entries, err := r.entries(ctx, lock)
	if err != nil {
		return count{}, nil, fmt.Errorf("reading the result of %s: %w", lock, err)
	}
	total.Writes = len(entries)
	for _, one := range writes {
		if one.outcome == refused {
			total.Refused++
		}
	}
	return total, judge(entries, writes), nil
}

// blocksSuccessors reports whether a paused holder can block its successors' writes indefinitely.
func blocksSuccessors(r resource) bool {
	d, ok := r.(*database)
	return ok && d.dialect == sqlguard.SQLite
}
