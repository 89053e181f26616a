package resp

import (
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport/resp/internal/pubsub"
	"github.com/coordd/coordd/transport/resp/wire"
)

func (s *Server) newPubSub() *pubsub.Service {
	config := pubsub.Config{
		Node: s.node, KeyEvents: redisEvents,
		Connected: s.native.Connected, Channel: s.withoutEndpoint,
		EventClasses: func() string { return string(s.keyspaceClasses()) },
		// A connection starts each goroutine and is counted itself, so Shutdown cannot miss one.
		Stopping: s.stopping, Go: s.connections.Go, Logger: s.config.Logger,
		WatchChanges: s.native.TellChanges,
	}
	return pubsub.New(config)
}

// Deliver implements pubsub.Subscriber. In RESP2 a message is a plain array, which is unambiguous
// because a subscribed client can send no other commands.
func (c *connection) Deliver(m pubsub.Message) {
	if m.Key != nil && !c.maySeeKey(*m.Key) {
		return
	}
	protocol, _ := c.pushState()
	c.pushRaw(func(to []byte) []byte {
		switch m.Kind {
		case pubsub.Pattern:
			to = wire.AppendBulk(wire.AppendPushHeader(to, protocol, 4), "pmessage")
			to = wire.AppendBulk(to, m.Pattern)
		case pubsub.ShardChannel:
			to = wire.AppendBulk(wire.AppendPushHeader(to, protocol, 3), "smessage")
		default:
			to = wire.AppendBulk(wire.AppendPushHeader(to, protocol, 3), "message")
		}
		return wire.AppendBulk(wire.AppendBulk(to, m.Channel), m.Payload)
	})
}

// Invalidate implements pubsub.Subscriber.
func (c *connection) Invalidate(redirect int64, keys []string) bool {
	target := c
	if redirect != 0 {
		if target = c.server.client(redirect); target == nil {
			c.push("tracking-redir-broken", command.Integer(redirect))
			return false
		}
	}
	protocol, subscribed := target.pushState()
	if protocol == wire.RESP2 && (redirect == 0 || !subscribed) {
		return true // the client would mistake the push for a reply
	}
	target.pushRaw(func(to []byte) []byte {
		if protocol == wire.RESP3 {
			to = wire.AppendBulk(wire.AppendPushHeader(to, protocol, 2), "invalidate")
		} else {
			to = wire.AppendBulk(wire.AppendArrayHeader(to, 3), "message")
			to = wire.AppendBulk(to, "__redis__:invalidate")
		}
		if len(keys) == 0 {
			return wire.AppendNil(to, protocol)
		}
		to = wire.AppendArrayHeader(to, len(keys))
		for _, key := range keys {
			to = wire.AppendBulk(to, key)
		}
		return to
	})
	return true
}

// ClientKey implements pubsub.Subscriber.
func (c *connection) ClientKey(key string) (string, bool) { return clientKey(c.endpoint, key) }

// Disconnect implements pubsub.Subscriber. A lingering connection has already ended for its client,
// and a push that fails there must not cost the replies before it.
func (c *connection) Disconnect() {
	if !c.lingers.Load() {
		_ = c.net.Close()
	}
}

// pushState may be called from any goroutine.
func (c *connection) pushState() (protocol wire.Protocol, subscribed bool) {
	c.about.mu.Lock()
	defer c.about.mu.Unlock()
	return c.about.protocol, c.about.channels+c.about.patterns+c.about.shardChannel > 0
}

// pushRaw queues a push without blocking. It disconnects a client whose output buffer is full.
func (c *connection) pushRaw(appendPush func(to []byte) []byte) {
	if c.output.Push(appendPush) != nil {
		c.Disconnect()
	}
}
