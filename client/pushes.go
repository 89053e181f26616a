package client

import (
	"github.com/coordd/coordd/client/internal/conn"
	"github.com/coordd/coordd/transport/resp/wire"
)

// pushed handles a push on the shared connection. The connection's reader calls it, so it must not
// block.
func (c *Client) pushed(from *conn.Conn, push wire.Value) error {
	if mine, err := deliverOutcome(from, push); mine || err != nil {
		return err
	}
	if len(push.Elements) >= 3 && string(push.Elements[0].Text) == "lost" {
		if session := c.living.session(string(push.Elements[1].Text)); session != nil {
			session.lose(push.Elements[2])
		}
	}
	if len(push.Elements) >= 3 && string(push.Elements[0].Text) == "sync" {
		c.workers.notify(string(push.Elements[1].Text), string(push.Elements[2].Text))
	}
	if len(push.Elements) > 0 && string(push.Elements[0].Text) == "overloaded" {
		c.admission.overloaded()
	}
	return nil // kinds of pushes that this build does not know are no fault
}

// deliverOutcome hands a push to the wait that it ends: [granted, name, waiter, grant] or
// [refused, name, waiter, error line]. It ignores any other push.
func deliverOutcome(from *conn.Conn, push wire.Value) (mine bool, err error) {
	if len(push.Elements) < 4 {
		return false, nil
	}
	outcome := push.Elements[3]
	switch string(push.Elements[0].Text) {
	case "granted":
	case "refused":
		outcome = wire.Value{Type: wire.Error, Text: outcome.Text}
	default:
		return false, nil
	}
	return true, from.Deliver(string(push.Elements[2].Text), outcome)
}

// waiterOf finds the waiter's id in an answer that tells a place in a queue; empty for any other.
func waiterOf(answer wire.Value) string {
	if _, queued := answer.Lookup("queued"); !queued {
		return ""
	}
	waiter, _ := answer.Lookup("waiter")
	return string(waiter.Text)
}
