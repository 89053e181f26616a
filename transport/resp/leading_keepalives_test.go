package resp

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport/transporttest"
)

func TestFirstKeepalivesDoNotWaitForCommandsBehindThem(t *testing.T) {
	t.Parallel()
	isCommand := func(op command.Op) bool { return op.Kind() != command.KindSessionRenew }
	for _, capabilities := range []string{"CONCURRENT CONCURRENT-CHECKS", "CONCURRENT-CHECKS"} {
		for _, behind := range []string{"LOCK.ACQUIRE job SESSION %s REQUEST 1", "MSET %s"} {
			for _, keepalives := range []int{1, 10, 1000} {
				var blocking atomic.Bool
				node, unblock := transporttest.NewFrozenNode(), make(chan struct{})
				node.Intercept = func(ctx context.Context, ops []command.Op) error {
					if blocking.Load() && slices.ContainsFunc(ops, isCommand) {
						select {
						case <-unblock:
						case <-ctx.Done():
						}
					}
					return ctx.Err()
				}
				client := openDoorOver(t, node, nil).dial()
				session := client.session("PX 60000")
				blocking.Store(true)
				client.send(request("CLIENT CAPA "+capabilities) +
					strings.Repeat(request("SESSION.RENEW "+session), keepalives) +
					request(fmt.Sprintf(behind, session)))
				client.next()
				for range keepalives {
					if got := show(client.next()); !strings.Contains(got, "deadline_ms") {
						t.Fatalf("a keepalive got %s", got)
					}
				}
				close(unblock)
				if got := show(client.next()); strings.HasPrefix(got, "-") {
					t.Errorf("%s got %s", behind, got)
				}
			}
		}
	}
}

func TestOtherKeepalivesShareTheirBatch(t *testing.T) {
	t.Parallel()
	for capabilities, want := range map[string]int64{"CONCURRENT": 3, "CONCURRENT-CHECKS": 4} {
		var batches atomic.Int64
		node := transporttest.NewFrozenNode()
		node.Intercept = func(context.Context, []command.Op) error {
			batches.Add(1)
			return nil
		}
		client := openDoorOver(t, node, nil).dial()
		session := client.session("PX 60000")
		client.want("CLIENT CAPA "+capabilities, "+OK")
		batches.Store(0)
		for range 3 {
			client.send(request("SESSION.RENEW "+session) + request("SET key value"))
			client.next()
			client.next()
		}
		if got := batches.Load(); got != want {
			t.Errorf("with %s, three pipelines ran as %d batches, want %d", capabilities, got, want)
		}
	}
}
