package resp

import (
	"context"
	"testing"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport"
	"github.com/coordd/coordd/transport/transporttest"
)

// steppedNode delivers one reply at a time, and waits for a signal on next between them.
type steppedNode struct {
	*transporttest.Node
	next chan struct{}
	err  error // returned after the first reply, if set
	keys bool  // also wait before a KEYS that starts its batch
}

func (p *steppedNode) Stream(
	ctx context.Context,
	lane uint64,
	ops []command.Op,
	deliver func([]command.Reply),
) error {
	for i, op := range ops {
		if _, keys := op.(command.Keys); i > 0 || keys && p.keys {
			if p.err != nil {
				return p.err
			}
			<-p.next
		}
		replies, err := p.Execute(ctx, lane, []command.Op{op})
		if err != nil {
			return err
		}
		deliver(replies)
	}
	return nil
}

func dialSteppedNode(t *testing.T, err error) (*steppedNode, *guest) {
	node := &steppedNode{Node: transporttest.NewFrozenNode(), next: make(chan struct{}), err: err}
	d := openDoorOver(t, node.Node, func(config *setup) { config.Node = node })
	return node, d.dial()
}

func TestRepliesStreamBeforePipelineEnds(t *testing.T) {
	t.Parallel()
	node, client := dialSteppedNode(t, nil)
	client.send(request("SET a 1") + request("PING") + request("GET a") + request("INCR a"))
	for i, want := range []string{"+OK", "+PONG", `"1"`, ":2"} {
		if i > 1 {
			node.next <- struct{}{}
		}
		if got := show(client.next()); got != want {
			t.Fatalf("reply %d is %s, want %s", i, got, want)
		}
	}
}

// KEYS may be slow, so the first reply must not wait for a second KEYS.
func TestKeysReplyDoesNotWaitForNextKeys(t *testing.T) {
	t.Parallel()
	node, client := dialSteppedNode(t, nil)
	node.keys = true
	client.send(request("KEYS a") + request("KEYS b") + request("PING"))
	for _, want := range []string{"[]", "[]"} {
		node.next <- struct{}{}
		if got := show(client.next()); got != want {
			t.Fatalf("KEYS = %s, want %s", got, want)
		}
	}
	if got := show(client.next()); got != "+PONG" {
		t.Fatalf("PING = %s", got)
	}
}

// A reply with a callback waits for the end of its batch, and so do all later ones.
func TestRepliesAfterSubscribeStayInOrder(t *testing.T) {
	t.Parallel()
	node, client := dialSteppedNode(t, nil)
	client.do("HELLO 3")
	close(node.next)
	client.send(request("SET a 1") + request("EVENTS.SUBSCRIBE $") + request("GET a") +
		request("GET b"))
	if got := show(client.next()); got != "+OK" {
		t.Fatalf("SET = %s", got)
	}
	client.next()
	for _, want := range []string{`"1"`, "nil"} {
		if got := show(client.answer()); got != want {
			t.Errorf("GET = %s, want %s", got, want)
		}
	}
}

// After a definite failure, each remaining op got the reply that error.
func TestFailedPipelineIsFullyAnswered(t *testing.T) {
	t.Parallel()
	_, client := dialSteppedNode(t, transport.Errorf(command.CodeBusy, "too much"))
	client.send(request("SET a 1") + request("GET a") + request("PING"))
	for i, want := range []string{"+OK", "-BUSY too much", "+PONG"} {
		if got := show(client.next()); got != want {
			t.Errorf("reply %d is %s, want %s", i, got, want)
		}
	}
}
