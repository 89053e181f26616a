package poolhttp

import "context"

// AwaitCancellation waits for the end of a handler's context, without Guard recording that.
func AwaitCancellation(ctx context.Context) { <-ctx.(watchedContext).Context.Done() }
