package httpguard

import (
	"context"
	"net/http"

	"github.com/coordd/coordd/client/guard"
)

// BreakableMarks are [Marks] that cannot guarantee to exclude newer tokens for the whole duration
// of a request, for example because they depend on a connection that may break.
type BreakableMarks interface {
	Marks

	// EnterUntil is like Enter, but reports a loss of protection. The returned context is canceled,
	// with a cause, if a newer token may have been admitted before leave was called. leave must be
	// called exactly once. It returns nil if the request was protected throughout.
	EnterUntil(
		ctx context.Context,
		fence guard.Fence,
	) (inside context.Context, leave func() error, err error)
}

// admission is an admitted request.
type admission struct {
	inside context.Context // nil if the protection cannot be lost
	leave  func() error
}

// enter admits a request, using EnterUntil if marks supports it.
func enter(ctx context.Context, marks Marks, fence guard.Fence) (admission, error) {
	if breakable, ok := marks.(BreakableMarks); ok {
		inside, leave, err := breakable.EnterUntil(ctx, fence)
		return admission{inside, leave}, err
	}
	leave, err := marks.Enter(ctx, fence)
	return admission{nil, func() error { leave(); return nil }}, err
}

// serve runs the handler. If a newer token may have been admitted in the meantime, the request's
// context is canceled and the response is aborted, so that the client does not conclude that the
// work was protected.
func (a admission) serve(next http.Handler, writer http.ResponseWriter, request *http.Request) {
	left := false
	defer func() {
		if !left { // the handler panicked
			_ = a.leave()
		}
	}()
	if a.inside != nil {
		ctx, end := context.WithCancelCause(context.WithValue(request.Context(), insideKey{}, a.inside))
		defer end(nil)
		defer context.AfterFunc(a.inside, func() { end(context.Cause(a.inside)) })()
		request = request.WithContext(ctx)
	}
	next.ServeHTTP(writer, request)
	left = true
	if a.leave() != nil {
		panic(http.ErrAbortHandler)
	}
}

// insideKey is the context key under which the proxy finds the context that is canceled when a
// request loses its protection.
type insideKey struct{}

// detached returns a context that is canceled when the request loses its protection, but not when
// the client disconnects.
func detached(ctx context.Context) (context.Context, context.CancelFunc) {
	inside, ok := ctx.Value(insideKey{}).(context.Context)
	ctx, end := context.WithCancelCause(context.WithoutCancel(ctx))
	stop := func() bool { return true }
	if ok {
		stop = context.AfterFunc(inside, func() { end(context.Cause(inside)) })
	}
	return ctx, func() {
		stop()
		end(nil)
	}
}
