// Package peers sends a request to several nodes at once.
package peers

import (
	"context"
	"iter"
	"sync"
	"time"

	"github.com/coordd/coordd/transport/peer"
)

// Func sends a request to one node. It must return soon after ctx ends.
type Func[T any] func(ctx context.Context, to peer.Target) (T, error)

// Reply is the result of a Func.
type Reply[T any] struct {
	// From is the target, and Index its position in the list of targets.
	From  peer.Target
	Index int
	Value T
	Err   error
}

// Ask calls ask for all targets concurrently, and yields one reply for each in the order of their
// arrival. The timeout applies to all calls together. Leaving the loop early cancels the remaining
// calls and waits for them to return.
func Ask[T any](
	ctx context.Context, timeout time.Duration, targets []peer.Target, ask Func[T],
) iter.Seq[Reply[T]] {
	return func(yield func(Reply[T]) bool) {
		var calls sync.WaitGroup
		defer calls.Wait()
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		replies := make(chan Reply[T], len(targets))
		for i, target := range targets {
			calls.Go(func() {
				value, err := ask(ctx, target)
				replies <- Reply[T]{From: target, Index: i, Value: value, Err: err}
			})
		}
		for range targets {
			if !yield(<-replies) {
				return
			}
		}
	}
}

// AskAll is like Ask, but waits for all replies and returns them in the order of the targets.
func AskAll[T any](
	ctx context.Context, timeout time.Duration, targets []peer.Target, ask Func[T],
) []Reply[T] {
	replies := make([]Reply[T], len(targets))
	for reply := range Ask(ctx, timeout, targets, ask) {
		replies[reply.Index] = reply
	}
	return replies
}
