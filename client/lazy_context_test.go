package client

import (
	"context"
	"errors"
	"testing"
)

// Whenever the context is first asked for, its cause is that of a context created at the start.
func TestLazyContextKeepsTheFirstCause(t *testing.T) {
	causes := []error{errors.New("session"), errors.New("hold"), errors.New("handle")}
	orders := [][]int{{0, 1, 2}, {0, 2, 1}, {1, 0, 2}, {1, 2, 0}, {2, 0, 1}, {2, 1, 0}}
	for _, order := range orders {
		for askedAt := range len(order) + 1 {
			root, endRoot := context.WithCancelCause(t.Context())
			hold := &lazyContext{root: root}
			handle := &lazyContext{parent: hold}
			ends := []func(error){endRoot, hold.end, handle.end}
			var early context.Context
			for step, which := range order {
				if step == askedAt {
					early = handle.context()
				}
				ends[which](causes[which])
				if early != nil && early.Err() == nil {
					t.Errorf("order %v: the context lives after step %d", order, step)
				}
			}
			want := causes[order[0]]
			if handle.cause() != want || context.Cause(handle.context()) != want {
				t.Errorf("order %v, asked at %d: cause %v, want %v", order, askedAt, handle.cause(), want)
			}
			if early != nil && early != handle.context() {
				t.Errorf("order %v: the context was replaced", order)
			}
		}
	}
}
