package resp

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/access"
	"github.com/coordd/coordd/transport/transporttest"
)

// syncFirstNode is a follower that knows of earlier requests only after a Sync.
type syncFirstNode struct {
	*transporttest.Node
	synced atomic.Bool
}

func (n *syncFirstNode) Sync(context.Context) error {
	n.synced.Store(true)
	return nil
}

func (n *syncFirstNode) IsResent(op command.Op) bool {
	return n.synced.Swap(false) && n.Node.IsResent(op)
}

func TestResentAcquireGetsItsGrantAtLimit(t *testing.T) {
	for _, options := range []string{"REQUEST %d", "WAIT 100 REQUEST %d", "OWNER worker%d"} {
		for refusal, limit := range map[string]access.Quota{"-OOM": {}, "-QUOTA": {Locks: 1}} {
			synctest.Test(t, func(t *testing.T) {
				node := &syncFirstNode{Node: transporttest.NewFrozenNode()}
				d := openInProcess(t, node.Node, func(config *setup) {
					withQuota(limit)(config)
					config.Node, config.MaxStateBytes = node, 20_000
				})
				client := d.dial()
				client.want("AUTH few x", "+OK")
				session := client.do("SESSION.OPEN PX 60000")
				acquire := func(n int) string {
					return fmt.Sprintf("LOCK.ACQUIRE job%d SESSION %s %s "+options,
						n, textField(t, session, "session"), textField(t, session, "secret"), n)
				}
				token := field(t, client.do(acquire(1)), "token")
				if limit == (access.Quota{}) {
					client.want("SET filler "+strings.Repeat("x", 20_000), "+OK")
				}
				client.wantPrefix(acquire(2), refusal)
				if again := field(t, client.do(acquire(1)), "token"); again != token {
					t.Errorf("%s: token %d, then %d", acquire(1), token, again)
				}
			})
		}
	}
}
