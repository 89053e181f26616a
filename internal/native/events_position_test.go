package native

import (
	"bytes"
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport"
	"github.com/coordd/coordd/transport/transporttest"
)

// laggingNode catches up with its leader in Sync. Every entry has one event.
type laggingNode struct {
	eventNode
	leaderIndex uint64
	electedAt   time.Time // Sync blocks if it is called earlier
	syncs       atomic.Int64
}

func (n *laggingNode) Sync(ctx context.Context) error {
	n.syncs.Add(1)
	if time.Now().Before(n.electedAt) {
		<-ctx.Done()
	}
	time.Sleep(50 * time.Millisecond)
	for ctx.Err() == nil && n.applied.Load() < n.leaderIndex {
		n.apply(grantsOf("job", 1)...)
	}
	return ctx.Err()
}

// withLaggingNode runs a test at a node that has applied 1 of the cluster's 5 entries.
func withLaggingNode(
	t *testing.T, leaderless time.Duration, test func(*testing.T, *Service, *laggingNode),
) {
	synctest.Test(t, func(t *testing.T) {
		node := &laggingNode{leaderIndex: 5, electedAt: time.Now().Add(leaderless)}
		node.Node = transporttest.NewFrozenNode()
		node.log = transport.NewEventLog()
		node.apply()
		service := newService(t, node)
		defer service.Stop()
		test(t, service, node)
	})
}

func TestReadRefusesOnlyPositionsAheadOfCluster(t *testing.T) {
	for _, test := range []struct {
		arguments  string
		leaderless time.Duration
		refused    bool
		events     int
		syncs      int64
	}{
		{arguments: "$"},
		{arguments: "1-9"},
		{arguments: "3-0", events: 2, syncs: 1},
		{arguments: "3-0 BLOCK 1", events: 2, syncs: 1},
		{arguments: "5-9", syncs: 1},
		{arguments: "6-0", refused: true, syncs: 1},
		{arguments: "6-0 BLOCK 1", refused: true, syncs: 1},
		{arguments: "22103807385457-0 BLOCK 60000", refused: true, syncs: 1},
		{arguments: "6-0", leaderless: time.Hour, syncs: 1},
		{arguments: "6-0 BLOCK 2000", leaderless: time.Hour, syncs: 2},
		{arguments: "6-0 BLOCK 60000", leaderless: 2 * time.Second, refused: true, syncs: 3},
	} {
		withLaggingNode(t, test.leaderless, func(t *testing.T, s *Service, node *laggingNode) {
			read, refusal := ReadEvents(bytes.Fields([]byte("EVENTS.READ "+test.arguments)), 1)
			if refusal != nil {
				t.Fatalf("%s", refusal.Text)
			}
			reply := read.wait(t.Context(), s, 0, connectedClient{})
			if reply.IsError() != test.refused || (test.refused && reply.Code != command.CodeTooOld) {
				t.Errorf("%+v: got %+v", test, reply)
			}
			if test.syncs == 0 && node.statuses.Load() > 0 {
				t.Errorf("%+v: the read called Status", test)
			}
			events, _ := reply.Lookup("events")
			if len(events.Elements) != test.events || node.syncs.Load() != test.syncs {
				t.Errorf("%+v: got %d events after %d reads", test, len(events.Elements), node.syncs.Load())
			}
		})
	}
}

func TestSubscriptionRefusesOnlyPositionsAheadOfCluster(t *testing.T) {
	for _, test := range []struct {
		index      uint64
		leaderless time.Duration
		refused    bool
		events     string
	}{
		{index: 3, events: "4-0 5-0 "},
		{index: 3, leaderless: 5 * time.Second, events: "4-0 5-0 "},
		{index: 5},
		{index: 6, refused: true},
		{index: 6, leaderless: 5 * time.Second, refused: true},
		{index: 6, leaderless: time.Hour},
	} {
		withLaggingNode(t, test.leaderless, func(t *testing.T, s *Service, _ *laggingNode) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			var events []byte
			send := func(next func([]byte) []byte) error {
				events = next(events)
				return nil
			}
			_, err := s.NewFeed(1<<10, appendPosition).Follow(ctx, Now(test.index), &EventFilter{}, send)
			if (err != nil) != test.refused || (err != nil && transport.CodeOf(err) != command.CodeTooOld) {
				t.Errorf("%+v: got error %v", test, err)
			}
			if string(events) != test.events {
				t.Errorf("%+v: got the events %q", test, events)
			}
		})
	}
}
