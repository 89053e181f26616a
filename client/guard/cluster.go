package guard

import (
	"context"
	"errors"
	"fmt"

	"github.com/coordd/coordd/transport/resp/wire"
)

// Verify asks somebody who knows whether a fence is its lock's current one. It returns nil if so, a *[StaleError] if not, and any other error if that could not be found out;
// guards then refuse, and the caller may try again.
//
// A Verify makes a guard refuse the predecessor from the moment of the grant instead of from its successor's first visit, and refuses tokens that nobody was granted. It
// does not replace the guard's mark.
type Verify func(ctx context.Context, fence Fence) error

// Each calls v for each name of a fence, up to the first error. A nil v accepts every fence.
func (v Verify) Each(ctx context.Context, fence Fence) error {
	if v == nil {
		return nil
	}
	fences, err := fence.Split()
	for i := 0; err == nil && i < len(fences); i++ {
		err = v(ctx, fences[i])
	}
	return err
}

// Explain finds out whether a refusal comes from a new cluster before old data: its tokens begin
// anew, and the marks have greater ones. If err is a *[StaleError] because a newer token was
// seen, and the cluster says that the refused token is the lock's current one, the result is a
// *StaleError with Younger set. Every other error is returned as it is. Guards that have a Verify
// do this by themselves.
func (v Verify) Explain(ctx context.Context, err error) error {
	var stale *StaleError
	if v == nil || !errors.As(err, &stale) || stale.Newest <= stale.Fence.token || stale.Younger {
		return err
	}
	// The question comes after the newer token was seen. In one cluster a newer grant would make
	// this one stale.
	if v.Each(ctx, stale.Fence) != nil {
		return err
	}
	return &StaleError{Fence: stale.Fence, Newest: stale.Newest, Younger: true}
}

// Asker sends a command to a cluster; *client.Client does.
type Asker interface {
	Do(ctx context.Context, arguments ...string) (wire.Value, error)
}

// Cluster verifies fences by asking the cluster. The answer is linearizable: it was true at some moment between question and answer.
func Cluster(cluster Asker) Verify {
	return Verify(func(ctx context.Context, fence Fence) error {
		answer, err := cluster.Do(ctx, "FENCE", fence.lock)
		if err != nil {
			return fmt.Errorf("querying the cluster for the token of lock %q: %w", fence.lock, err)
		}
		current, ok := answer.Int()
		switch {
		case answer.Type == wire.Nil:
			return &StaleError{Fence: fence}
		case !ok || current <= 0:
			return fmt.Errorf("the reply to FENCE %q is not a token; is this a coordd cluster?",
				fence.lock)
		case uint64(current) != fence.token:
			return &StaleError{Fence: fence, Newest: uint64(current)}
		}
		return nil
	}).Each
}
