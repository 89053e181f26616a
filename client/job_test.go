package client

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
)

// The fake cluster knows no jobs, so it grants a run as a plain lock.
func TestOnceRefusesAGrantThatWasNotCheckedAgainstTheMark(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := newFakeCluster()
		c := dialFake(t, cluster, nil)
		defer finish(t, cluster, c)
		locker, err := c.NewLocker(SessionOptions{})
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = locker.Close(t.Context()) }()
		_, err = locker.Once(t.Context(), "job", "1", func(context.Context, uint64) error {
			t.Error("the work ran")
			return nil
		})
		if !errors.Is(err, errUnchecked) {
			t.Errorf("got %v", err)
		}
	})
}
