package client_test

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/client/clienttest"
)

func TestLockDelayAppliesOnlyWithoutRelease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const ttl, delay = time.Second, 10 * time.Second
		c := clienttest.Start(t).Client()
		released, err := c.TryLease(t.Context(), "job", ttl, client.LockDelay(delay))
		if err != nil {
			t.Fatal(err)
		}
		if err := released.Release(t.Context()); err != nil {
			t.Fatal(err)
		}
		if _, err := c.TryLease(t.Context(), "job", ttl, client.LockDelay(delay)); err != nil {
			t.Fatalf("after a release: %v", err)
		}
		time.Sleep(ttl + delay - time.Second)
		_, err = c.TryLease(t.Context(), "job", ttl)
		if _, held := errors.AsType[*client.HeldError](err); !held {
			t.Fatalf("during the delay: %v, want a HeldError", err)
		}
		time.Sleep(2 * time.Second)
		if _, err := c.TryLease(t.Context(), "job", ttl); err != nil {
			t.Fatalf("after the delay: %v", err)
		}
	})
}
