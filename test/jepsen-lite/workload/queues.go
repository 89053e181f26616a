package workload

import (
	"context"
	"errors"
	"time"

	"github.com/coordd/coordd/test/jepsen-lite/history"
	"github.com/coordd/coordd/transport/resp/wire"
)

// The operations of the workload queues. Holder identifies a connection or a publisher.
const (
	OpPush    = "push"    // Value is the element
	OpPop     = "pop"     // a BLPOP without a timeout; Value is the element
	OpPublish = "publish" // Value is the message
	OpMessage = "message" // a note: a subscriber received Value
	// OpProbe is a note: a client that still waits has had an answer from its node to a request of
	// time Sent. Holder changes whenever the client receives an element or a message.
	OpProbe = "probe"
)

// The list and the channel of the workload queues.
const (
	QueueKey     = "queues/jobs"
	queueChannel = "queues/news"
)

// probeInterval is how often a waiting client checks that its node answers. It gives up on a node
// that has not answered for as long.
const probeInterval = 2 * time.Second

// queueActor is a producer, a subscriber, or one of two consumers.
func queueActor(ctx context.Context, a *Actor) {
	for ctx.Err() == nil {
		if a.number%4 == 0 {
			a.produce()
		} else if c := a.connect(); c != nil {
			if a.number%4 == 1 {
				a.subscribe(ctx, c)
			}
			for a.number%4 > 1 && ctx.Err() == nil && a.pop(ctx, c) {
				a.rest(ctx, 20*time.Millisecond)
			}
			c.close()
		}
		a.rest(ctx, 150*time.Millisecond)
	}
}

func (a *Actor) connect() *connection {
	return a.Redis.dial(a.Redis.Addresses[a.Random.IntN(len(a.Redis.Addresses))], probeInterval)
}

func (a *Actor) produce() {
	succeeded := func(*history.Event, wire.Value) history.Type { return history.OK }
	event := history.Event{Op: OpPush, Key: QueueKey, Holder: a.Record.Name(), Value: a.unique()}
	a.do(event, succeeded, "RPUSH", event.Key, event.Value)
	event.Op, event.Key = OpPublish, queueChannel
	a.do(event, succeeded, "PUBLISH", event.Key, event.Value)
}

// pop waits for one element, and reports whether the connection can be used again.
func (a *Actor) pop(ctx context.Context, c *connection) bool {
	op := a.Record.Invoke(history.Event{Op: OpPop, Key: QueueKey, Holder: a.unique()})
	c.send(probeInterval, "BLPOP", QueueKey, "0")
	for {
		select {
		case reply, open := <-c.replies:
			switch {
			case !open:
				a.Record.End(op, history.Info, errClosed)
			case len(reply.Elements) == 2:
				op.Value = string(reply.Elements[1].Text)
				a.Record.End(op, history.OK, nil)
				return true
			default:
				a.Record.End(op, history.Fail, errors.New(string(reply.Text)))
			}
			return false
		case <-time.After(probeInterval):
			sent := history.Now()
			if probe := a.Redis.dial(c.address, probeInterval); probe != nil {
				probe.close()
				a.Record.Note(history.Event{Op: OpProbe, Key: QueueKey, Holder: op.Holder, Sent: sent})
				continue
			}
		case <-ctx.Done():
		}
		a.Record.End(op, history.Info, errors.New("the client gave up"))
		return false
	}
}

// subscribe notes messages until the connection ends or its node stops answering.
func (a *Actor) subscribe(ctx context.Context, c *connection) {
	c.send(probeInterval, "SUBSCRIBE", queueChannel)
	subscription, silence := a.unique(), a.unique()
	for pinged := int64(0); ; {
		select {
		case reply := <-c.replies:
			if len(reply.Elements) == 0 {
				return // it was refused or closed
			}
			event := history.Event{Key: queueChannel}
			switch string(reply.Elements[0].Text) {
			case "message":
				event.Op, event.Holder, event.Value = OpMessage, subscription, string(reply.Elements[2].Text)
				silence = a.unique()
			case "pong":
				event.Op, event.Holder, event.Sent, pinged = OpProbe, silence, pinged, 0
			default:
				continue
			}
			a.Record.Note(event)
		case <-time.After(probeInterval):
			if pinged != 0 {
				return
			}
			pinged = history.Now()
			c.send(probeInterval, "PING")
		case <-ctx.Done():
			return
		}
	}
}
