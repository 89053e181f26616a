package resp

import (
	"context"
	"encoding/json"
	"sync"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/native"
	"github.com/coordd/coordd/transport"
	"github.com/coordd/coordd/transport/resp/wire"
)

func (c *connection) subscribeEvents(argv [][]byte) {
	f, refusal := c.server.native.Subscribe(c.caller(), argv)
	switch {
	case refusal != nil:
		c.reply(*refusal)
		return
	case c.protocol != wire.RESP3:
		c.reply(errorf("EVENTS.SUBSCRIBE needs RESP3; send HELLO 3 first, or use EVENTS.READ"))
		return
	}
	c.unfollow()
	ctx, cancel := context.WithCancel(c.life)
	c.following = cancel
	c.reply(command.Map(bulk("position"), bulk(f.After.String())))
	c.batch.slots[len(c.batch.slots)-1].after = func() {
		c.beside(func(life context.Context) {
			defer context.AfterFunc(life, cancel)()
			c.follow(ctx, f.After, &f.Filter)
		})
	}
}

// follow pushes events until ctx ends, or until the node no longer has what comes next.
func (c *connection) follow(
	ctx context.Context,
	after command.Position,
	filter *native.EventFilter,
) {
	after, gone := c.server.feed.Follow(ctx, after, filter, func(next func([]byte) []byte) error {
		err := c.output.Append(next)
		if err == nil {
			err = c.output.Flush()
		}
		if err != nil {
			c.Disconnect()
		}
		return err
	})
	if gone != nil {
		refusal := native.Refusal(gone)
		details := struct{ Oldest string }{after.String()}
		_, encoded := wire.SplitDetails(refusal.Text)
		_ = json.Unmarshal(encoded, &details) // only TOOOLD has any
		c.push("events-lost", bulk(details.Oldest), command.Bulk(refusal.Text))
	}
}

// appendEvent appends the push that tells an event.
func appendEvent(to []byte, event *transport.Event) []byte {
	to = wire.AppendBulk(wire.AppendPushHeader(to, wire.RESP3, 2), "event")
	return appendReply(to, wire.RESP3, native.EventReply(event))
}

func (c *connection) unsubscribeEvents([][]byte) {
	c.unfollow()
	c.reply(command.OK())
}

// unfollow ends the subscription to events, if there is one.
func (c *connection) unfollow() {
	if c.following != nil {
		c.following()
		c.following = nil
	}
}

// renewers are the connections that renewed a session last, and can be told at once that it has lost something. Keepalives tell it too, until it was
// acknowledged; this is only sooner.
type renewers struct {
	server *Server

	mu        sync.Mutex
	sessions  map[command.SessionID]*connection
	following bool
}

// renewed notes who renews a session.
func (r *renewers) renewed(session command.SessionID, c *connection) {
	if c.protocol != wire.RESP3 {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.sessions == nil {
		r.sessions = map[command.SessionID]*connection{}
	}
	r.sessions[session] = c
	c.renews[session] = true
	if !r.following {
		r.following = true
		r.server.connections.Add(1) // this connection is counted, so nobody has waited for zero yet
		go r.follow(native.Now(r.server.node.Status().AppliedIndex))
	}
}

// forget takes a connection out that ends.
func (r *renewers) forget(c *connection) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for session := range c.renews {
		if r.sessions[session] == c {
			delete(r.sessions, session)
		}
	}
}

// lossesPage is how many losses are read at once.
const lossesPage = 256

// follow pushes the losses after a position until the server stops. The caller chooses the position
// before it answers the renewal, so a loss that occurs before this goroutine runs is not skipped.
func (r *renewers) follow(now command.Position) {
	defer r.server.connections.Done()
	lost := func(event *fsm.Event) bool { return event.Type == fsm.EventLost || event.Type == fsm.EventSessionEnded }
	for r.server.stopping.Err() == nil {
		page, err := r.server.node.Events(r.server.stopping, now, lossesPage, lost, true)
		if err != nil { // it fell behind, and keepalives tell what it missed
			now = native.Now(r.server.node.Status().AppliedIndex)
			continue
		}
		if len(page.Events) == 0 {
			return // the node has ended, and does not wait for anything any more
		}
		now = page.Next
		for i := range page.Events {
			r.tell(&page.Events[i])
		}
	}
}

func (r *renewers) tell(event *transport.Event) {
	r.mu.Lock()
	c := r.sessions[event.Session]
	if c != nil && event.Type == fsm.EventSessionEnded {
		delete(r.sessions, event.Session)
		delete(c.renews, event.Session)
	}
	r.mu.Unlock()
	if c != nil && event.Type == fsm.EventLost {
		c.push("lost", bulk(event.Session.String()), lossReply(event))
	}
}

// lossReply tells a loss as answers to keepalives do.
func lossReply(event *transport.Event) command.Reply {
	return command.Map(
		bulk("name"), bulk(event.Name.Key),
		bulk("waiter"), bulk(event.Waiter.String()),
		bulk("token"), command.Integer(int64(event.Token)),
		bulk("owner"), bulk(event.Owner),
		bulk("mode"), bulk(event.Mode),
		bulk("reason"), bulk(event.Reason),
		bulk("actor"), bulk(event.Actor),
		bulk("why"), bulk(event.Why),
		bulk("at_ms"), command.Integer(int64(event.At)),
		bulk("until_ms"), command.Integer(int64(event.Deadline)),
	)
}
