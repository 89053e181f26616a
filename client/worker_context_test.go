package client

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
)

// The context is linked when it is first needed, which may be before or after its end.
func TestRequestContextEndsWheneverItIsLinked(t *testing.T) {
	t.Parallel()
	errCaller := errors.New("the caller has gone")
	for _, cause := range []error{errCaller, ErrMoving, context.Canceled} {
		for _, early := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				caller, endCaller := context.WithCancelCause(t.Context())
				defer endCaller(nil)
				h := &heldPartition{}
				h.work, h.cancelWork = context.WithCancelCause(t.Context())
				ctx := &requestContext{caller: caller, partition: h}
				defer ctx.stop()
				asked := context.Context(ctx)
				if early {
					derived, cancel := context.WithCancel(ctx)
					defer cancel()
					asked = derived
				}
				if err := asked.Err(); err != nil {
					t.Fatal(err)
				}
				map[error]func(){
					errCaller:        func() { endCaller(cause) },
					ErrMoving:        func() { h.cancelWork(cause) },
					context.Canceled: ctx.stop,
				}[cause]()
				synctest.Wait()
				if got := context.Cause(asked); !errors.Is(got, cause) {
					t.Errorf("linked early: %v; the cause is %v, want %v", early, got, cause)
				}
				<-asked.Done()
				if asked.Value(partitionKey{}) != h {
					t.Error("the context has lost its partition")
				}
			})
		}
	}
}
