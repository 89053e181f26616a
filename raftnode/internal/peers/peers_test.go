package peers

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/transport/peer"
)

var targets = []peer.Target{{NodeID: "silent"}, {NodeID: "silent"}, {NodeID: "alive"}}

func identify(ctx context.Context, to peer.Target) (peer.NodeID, error) {
	if to.NodeID == "silent" {
		<-ctx.Done()
		return "", ctx.Err()
	}
	return to.NodeID, nil
}

func TestAskAllKeepsOrderAndSharesTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		replies := AskAll(t.Context(), time.Second, targets, identify)
		if !errors.Is(replies[0].Err, context.DeadlineExceeded) || replies[2].Value != "alive" ||
			time.Since(start) != time.Second {
			t.Errorf("AskAll() = %v after %v", replies, time.Since(start))
		}
	})
}

func TestLeavingAskCancelsOtherCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		for reply := range Ask(t.Context(), time.Second, targets, identify) {
			if reply.Err == nil {
				break
			}
		}
		if waited := time.Since(start); waited != 0 {
			t.Errorf("Ask waited %v for the silent nodes", waited)
		}
	})
}
