//go:build !race

package client

import (
	"context"
	"log/slog"
	"testing"
	"time"
)

// A goroutine, context or timer for each request would show as further allocations.
func TestAllocationsOfACycle(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
	defer cancel()
	wait := func(held *Held) error { return held.Release(ctx) }
	later := func(held *Held) error { held.ReleaseLater(); return nil }
	for _, test := range []struct {
		name    string
		logger  *slog.Logger
		acquire func(*Session, context.Context, string, ...LockOption) (*Held, error)
		release func(*Held) error
		most    float64
	}{
		{"Lock and Release", nil, (*Session).Lock, wait, 14},
		{"TryLock and Release", nil, (*Session).TryLock, wait, 14},
		{"Lock and ReleaseLater", nil, (*Session).Lock, later, 15},
		{"with a logger", slog.New(slog.DiscardHandler), (*Session).Lock, wait, 16},
	} {
		t.Run(test.name, func(t *testing.T) {
			session := sessionOfFreeLocks(t, test.logger)
			got := testing.AllocsPerRun(1000, func() {
				held, err := test.acquire(session, ctx, "job")
				if err == nil {
					err = test.release(held)
				}
				if err != nil {
					t.Fatal(err)
				}
			})
			if got > test.most {
				t.Errorf("a cycle makes %v allocations, want at most %v", got, test.most)
			}
		})
	}
}
