package client

import (
	"context"
	"sync"
)

// lazyContext behaves like the result of context.WithCancelCause, but creates the context only when
// it is asked for. Many locks are released without that, and a context costs several allocations
// and a registration with its parent.
type lazyContext struct {
	parent *lazyContext
	root   context.Context // the parent if parent is nil

	mu     sync.Mutex
	ended  error // the first cause that was seen while ctx was nil
	ctx    context.Context
	cancel context.CancelCauseFunc
}

// cause returns what context.Cause would.
func (l *lazyContext) cause() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.causeLocked()
}

func (l *lazyContext) causeLocked() error {
	switch {
	case l.ctx != nil:
		return context.Cause(l.ctx)
	case l.ended != nil:
	case l.parent != nil:
		l.ended = l.parent.cause()
	default:
		l.ended = context.Cause(l.root)
	}
	return l.ended
}

// end cancels the context. It has no effect if the context or its parent has ended before.
func (l *lazyContext) end(cause error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.ctx != nil {
		l.cancel(cause)
	} else if l.causeLocked() == nil {
		l.ended = cause
	}
}

// context returns the same context on every call.
func (l *lazyContext) context() context.Context {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case l.ctx != nil:
	case l.ended != nil:
		l.ctx, l.cancel = context.WithCancelCause(context.Background())
		l.cancel(l.ended)
	case l.parent != nil:
		l.ctx, l.cancel = context.WithCancelCause(l.parent.context())
	default:
		l.ctx, l.cancel = context.WithCancelCause(l.root)
	}
	return l.ctx
}
