package resp

import (
	"context"
	"maps"
	"sync"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/redissyntax"
	"github.com/coordd/coordd/transport/native"
	"github.com/coordd/coordd/transport/resp/wire"
)

// messages brings what is published to the connections of this node that have subscribed. One
// goroutine reads it from the node's events, so neither Raft nor a publisher waits for a
// subscriber.
//
// Nothing is lost in silence: a subscriber that does not read, and all of them when this node no
// longer has what comes next, lose their connections.
type messages struct {
	server *Server

	mu       sync.Mutex
	channels map[channel]map[*connection]bool
	patterns map[string]map[*connection]bool
	end      context.CancelFunc // of the goroutine that reads them, while somebody listens

	endSwitches context.CancelFunc // of the goroutine that announces new leaders

	ofKeys    int  // channels and patterns that may be those of keyspace events
	hearsKeys bool // such events are made
}

// channel is the name of a channel; those of SSUBSCRIBE have names of their own.
type channel struct {
	name  string
	shard bool
}

// messagesPage is how many messages are read from the node at once.
const messagesPage = 256

func isMessage(event *fsm.Event) bool { return event.Type == fsm.EventPublished }

// change makes a change and has a goroutine read messages when there are subscribers.
func (m *messages) change(change func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.channels == nil {
		m.channels = map[channel]map[*connection]bool{}
		m.patterns = map[string]map[*connection]bool{}
	}
	change()
	m.followLeader()
	wanted := len(m.channels)+len(m.patterns) > 0
	switch {
	case wanted && m.end == nil:
		ctx, cancel := context.WithCancel(m.server.stopping)
		m.end = cancel
		m.server.connections.Add(1) // this connection is counted, so nobody has waited for zero yet
		go m.read(ctx, native.Now(m.server.config.Node.Status().AppliedIndex))
	case !wanted && m.end != nil:
		m.end()
		m.end = nil
	}
	switch {
	case m.ofKeys > 0 && !m.hearsKeys:
		m.hearsKeys = m.server.keyspace.start()
	case m.ofKeys == 0 && m.hearsKeys:
		m.hearsKeys = false
		m.server.keyspace.end()
	}
}

// toChannel and toPattern have a connection hear of a channel or a pattern, or no more. mu is held.
func (m *messages) toChannel(c *connection, to channel, listens bool) {
	before := len(m.channels[to])
	follow(m.channels, to, c, listens)
	m.count(!to.shard && concernsKeys(to.name, false), before, len(m.channels[to]))
}

func (m *messages) toPattern(c *connection, pattern string, listens bool) {
	before := len(m.patterns[pattern])
	follow(m.patterns, pattern, c, listens)
	m.count(concernsKeys(pattern, true), before, len(m.patterns[pattern]))
}

// count counts what somebody listens to that may be about keys.
func (m *messages) count(ofKeys bool, before, after int) {
	switch {
	case ofKeys && before == 0 && after > 0:
		m.ofKeys++
	case ofKeys && before > 0 && after == 0:
		m.ofKeys--
	}
}

// follow adds a connection to a set of those that listen, or takes it out.
func follow[K comparable](sets map[K]map[*connection]bool, key K, c *connection, listens bool) {
	switch {
	case listens && sets[key] == nil:
		sets[key] = map[*connection]bool{c: true}
	case listens:
		sets[key][c] = true
	default:
		delete(sets[key], c)
		if len(sets[key]) == 0 {
			delete(sets, key)
		}
	}
}

// forget takes a connection out that ends.
func (m *messages) forget(c *connection) {
	if len(c.channels.channels)+len(c.channels.patterns)+len(c.channels.shard) == 0 {
		return
	}
	m.change(func() {
		for _, name := range c.channels.channels {
			m.toChannel(c, channel{name, false}, false)
		}
		for _, name := range c.channels.shard {
			m.toChannel(c, channel{name, true}, false)
		}
		for _, pattern := range c.channels.patterns {
			m.toPattern(c, pattern, false)
		}
	})
}

// read delivers messages until ctx ends, when nobody listens any more or the server stops.
func (m *messages) read(ctx context.Context, after command.Position) {
	defer m.server.connections.Done()
	for ctx.Err() == nil {
		page, err := m.server.config.Node.Events(ctx, after, messagesPage, isMessage, true)
		after = page.Next
		if err != nil && ctx.Err() == nil {
			after = native.Now(m.server.config.Node.Status().AppliedIndex)
			m.lose(func(string, bool) bool { return true })
		}
		if len(page.Events) == 0 && err == nil {
			return // the node has ended, and does not wait for anything any more
		}
		for i := range page.Events {
			m.deliver(ctx, &page.Events[i].Event)
		}
	}
}

// lose ends the connections of those who listen to certain channels or patterns, since there are
// messages that they will not get.
func (m *messages) lose(such func(name string, pattern bool) bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	gone := map[*connection]bool{}
	for channel, listeners := range m.channels {
		if such(channel.name, false) {
			maps.Copy(gone, listeners)
		}
	}
	for pattern, listeners := range m.patterns {
		if such(pattern, true) {
			maps.Copy(gone, listeners)
		}
	}
	if len(gone) == 0 {
		return
	}
	for c := range gone {
		c.net.Close()
	}
	m.server.config.Logger.Warn("this node has fallen behind what is published; "+
		"the connections of its subscribers were closed", "subscribers", len(gone))
}

// deliver sends a message to those who listen, in the order of Redis: channels first.
func (m *messages) deliver(ctx context.Context, event *fsm.Event) {
	name, message, shard := event.Message()
	m.mu.Lock()
	defer m.mu.Unlock()
	if ctx.Err() != nil {
		return // another goroutine may read for those who listen by now
	}
	kind := "message"
	if shard {
		kind = "smessage"
	}
	for c := range m.channels[channel{name, shard}] {
		c.tell(kind, name, message)
	}
	if shard {
		return
	}
	for pattern, listeners := range m.patterns {
		if fsm.Matches(pattern, name) {
			for c := range listeners {
				c.tell("pmessage", pattern, []byte(name), message)
			}
		}
	}
}

// tell pushes a message. In RESP2 it is an array, as nothing else is sent to a subscriber there.
func (c *connection) tell(kind, first string, rest ...[]byte) {
	c.about.mu.Lock()
	protocol := c.about.protocol
	c.about.mu.Unlock()
	err := c.output.Push(func(to []byte) []byte {
		to = wire.AppendPushHeader(to, protocol, 2+len(rest))
		to = wire.AppendBulk(wire.AppendBulk(to, kind), first)
		for _, text := range rest {
			to = wire.AppendBulk(to, text)
		}
		return to
	})
	if err != nil {
		c.net.Close()
	}
}

// receivers counts the connections of this node that get a message.
func (m *messages) receivers(name string, shard bool) (count int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	count = int64(len(m.channels[channel{name, shard}]))
	if shard {
		return count
	}
	for pattern, listeners := range m.patterns {
		if fsm.Matches(pattern, name) {
			count += int64(len(listeners))
		}
	}
	return count
}

// publisher handles PUBLISH, which answers how many subscribers of this node get the message.
func publisher(known *redissyntax.Command) func(*connection, [][]byte) {
	return func(c *connection, argv [][]byte) {
		op, reply, ok := known.Parse(c.database, argv)
		message, is := op.(command.Publish)
		if !ok || !is {
			c.reply(reply)
			return
		}
		c.run(op, sizeOf(argv), func(c *connection, reply command.Reply) answer {
			if reply.Type == command.ReplyInteger {
				reply.Integer = c.server.messages.receivers(message.Channel, message.Shard)
			}
			return answer{reply: reply}
		})
	}
}
