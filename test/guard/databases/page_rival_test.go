package databases

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/client/guard"
)

// checkLockBesideRival runs the example of docs/guards.md while a rival holds its lock.
func checkLockBesideRival(t *testing.T, locker *client.Locker) {
	t.Helper()
	rival, err := locker.Client().TryLease(t.Context(), "accounts", time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	err = lockOfThePage(ctx, locker, func(context.Context, guard.Fence) error {
		t.Error("the example works while a rival holds its lock")
		return nil
	})
	if !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("the example returned %v, want a timeout", err)
	}
	err = errors.Join(rival.Renew(t.Context(), time.Minute), rival.Release(t.Context()))
	if err != nil {
		t.Errorf("the rival's lock: %v", err)
	}
}
