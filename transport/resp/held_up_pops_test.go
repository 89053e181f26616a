package resp

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport/transporttest"
)

// latePopNode answers the first attempts of a blocking pop as if they were held up.
type latePopNode struct {
	*transporttest.Node
	heldUp atomic.Int64
}

func (n *latePopNode) Execute(
	ctx context.Context, lane uint64, ops []command.Op,
) ([]command.Reply, error) {
	if ops[0].Kind() == command.KindPopWait && n.heldUp.Add(-1) >= 0 {
		return []command.Reply{command.Nil()}, nil
	}
	return n.Node.Execute(ctx, lane, ops)
}

func openDoorWithLatePops(t *testing.T, heldUp int64) *door {
	node := &latePopNode{Node: transporttest.NewFrozenNode()}
	node.heldUp.Store(heldUp)
	return openDoorOver(t, node.Node, func(config *setup) { config.Node = node })
}

func TestHeldUpPopIsRepeatedOnceAfterItsTimeout(t *testing.T) {
	t.Parallel()
	for heldUp, want := range map[int64]string{1: `["jobs" "a"]`, 1 << 30: "nil"} {
		g := openDoorWithLatePops(t, heldUp).dial()
		g.want("RPUSH jobs a", ":1")
		g.want("BLPOP jobs 0.01", want)
	}
}

func TestHeldUpPopCanBeUnblocked(t *testing.T) {
	t.Parallel()
	d := openDoorWithLatePops(t, 1<<30)
	waiter, id := d.block("BLPOP jobs 0")
	d.dial().want(fmt.Sprint("CLIENT UNBLOCK ", id), ":1")
	waiter.wantNext("nil")
}
