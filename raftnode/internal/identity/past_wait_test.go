package identity

import (
	"context"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/transport/peer"
)

func TestWaitForWitnessThatRefusedTheAddress(t *testing.T) {
	const limit, change = 5 * time.Second, time.Second
	refusal := &peer.Refusal{Code: peer.RefusedAddress, ByPeer: true}
	for name, c := range map[string]struct {
		later, other error // the refusing witness's reply after the change, and the other's reply
		want         time.Duration
	}{
		"it accepts":        {nil, nil, change},
		"its process ends":  {syscall.ECONNREFUSED, nil, change},
		"it keeps refusing": {refusal, nil, limit},
		"it goes silent":    {context.DeadlineExceeded, nil, limit},
		"all processes end": {syscall.ECONNREFUSED, syscall.ECONNREFUSED, change},
		"all go silent":     {context.DeadlineExceeded, context.DeadlineExceeded, time.Minute},
		"all keep refusing": {refusal, refusal, time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				start := time.Now()
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				witnesses := Witnesses{
					List: func() []peer.Target {
						return []peer.Target{{NodeID: "refusing"}, {NodeID: "other"}}
					},
					Ask: func(_ context.Context, to peer.Target) ([]byte, error) {
						switch {
						case to.NodeID == "other":
							return nil, c.other
						case time.Since(start) < change:
							return nil, refusal
						}
						return nil, c.later
					},
					Timeout: time.Second,
				}
				own := Log{
					End:       func() (uint64, uint64) { return 1, 1 },
					EntryTerm: func(uint64) uint64 { return 1 },
				}
				cluster := &Cluster{config: Config{SightingTimeout: limit}}
				cluster.LearnPast(ctx, own, witnesses, cancel)
				if got := time.Since(start); (got - c.want).Abs() > discoverInterval {
					t.Errorf("the wait took %v, want %v", got, c.want)
				}
			})
		})
	}
}
