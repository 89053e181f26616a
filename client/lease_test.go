package client

import (
	"context"
	"testing"
	"time"
)

func TestS04_UnansweredRenewalShortensLease(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T, cluster *fakeCluster, c *Client, _ *Session) {
		lease, err := c.TryLease(t.Context(), "job", time.Hour)
		if err != nil {
			t.Fatal(err)
		}
		cluster.script(func(_ string, words []string) requestOutcome {
			if words[0] == "LOCK.RENEW" {
				return unheard
			}
			return answered
		})
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := lease.Renew(ctx, time.Second); err == nil || lease.Context().Err() == nil {
			t.Errorf("Renew returned %v, and %v of the lease remain", err, lease.Remaining())
		}
	})
}
