package resp

import (
	"slices"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/syncutil"
	"github.com/coordd/coordd/transport/internal/eviction"
	"github.com/coordd/coordd/transport/resp/internal/pubsub"
	"github.com/coordd/coordd/transport/resp/wire"
)

// What a connection subscribes to. Package pubsub delivers what is published there.
func subscriptionRows() []*row {
	const flags, categories, group = "pubsub noscript loading stale", "@pubsub @slow", "pubsub"
	make := func(name string, arity int, usage, summary string, handle func(*connection, [][]byte)) *row {
		return &row{name: name, arity: arity, flags: flags, categories: categories, group: group, usage: usage, summary: summary,
			whileSubscribed: true, inMulti: refusedInMulti, handle: handle}
	}
	var rows []*row
	for _, kind := range []struct {
		prefix, what string
		list         func(*subscriptions) *[]string
	}{
		{"", "channel", func(s *subscriptions) *[]string { return &s.channels }},
		{"p", "pattern", func(s *subscriptions) *[]string { return &s.patterns }},
		{"s", "shardchannel", func(s *subscriptions) *[]string { return &s.shard }},
	} {
		rows = append(rows,
			make(kind.prefix+"subscribe", -2, kind.what+" ["+kind.what+" ...]",
				"Subscribes to messages.", subscriber(kind.prefix+"subscribe", kind.list)),
			make(kind.prefix+"unsubscribe", -1, "["+kind.what+" ...]", "Ends subscriptions.", unsubscriber(kind.prefix+"unsubscribe", kind.list)))
	}
	return rows
}

// These bound the channels of each kind on one connection. Each waiter of a Redisson fair lock
// has a channel of its own.
const (
	maxSubscriptions     = 16_384
	maxSubscriptionBytes = 4 << 20 // of their names
)

// hasRoomForChannels reports whether a connection may add more to those that it has.
func hasRoomForChannels(channels []string, more [][]byte) bool {
	size := 0
	for _, channel := range channels {
		size += len(channel)
	}
	for _, channel := range more {
		size += len(channel)
	}
	return len(channels)+len(more) <= maxSubscriptions && size <= maxSubscriptionBytes
}

// subscriptions are the channels a connection listens to, in order of subscription.
type subscriptions struct {
	channels, patterns, shard []string
	// anonymous has those that were subscribed to before authentication. No permissions were checked
	// for them, so they receive only announcements of a new leader, also after AUTH.
	anonymous topicSet
	// registered has those that package pubsub knows. It follows the lists as acknowledgements are
	// written, which does not happen if the connection breaks first.
	registered topicSet
}

// topic is a channel or pattern.
type topic struct {
	kind pubsub.Kind
	name string
}

type topicSet map[topic]bool

func (s *topicSet) set(t topic, present bool) {
	switch {
	case !present:
		delete(*s, t)
	case *s == nil:
		*s = topicSet{t: true}
	default:
		(*s)[t] = true
	}
}

// anonymousKinds maps the kinds that are allowed before authentication to their namespaces.
var anonymousKinds = map[pubsub.Kind]pubsub.Kind{
	pubsub.Channel: pubsub.AnonymousChannel, pubsub.Pattern: pubsub.AnonymousPattern,
}

func (s *subscriptions) topicOf(list *[]string, name string) topic {
	switch list {
	case &s.patterns:
		return topic{pubsub.Pattern, name}
	case &s.shard:
		return topic{pubsub.ShardChannel, name}
	}
	return topic{pubsub.Channel, name}
}

func (s *subscriptions) counts() (channels, patterns, shard int) {
	return len(s.channels), len(s.patterns), len(s.shard)
}

// restrict reports that the connection may send subscription commands only: in RESP2 pushes cannot be told from replies.
func (s *subscriptions) restrict(protocol wire.Protocol) bool {
	return protocol == wire.RESP2 && len(s.channels)+len(s.patterns)+len(s.shard) > 0
}

// count is the number that acknowledgements carry: shard channels are counted by themselves.
func (s *subscriptions) count(list *[]string) int64 {
	if list == &s.shard {
		return int64(len(s.shard))
	}
	return int64(len(s.channels) + len(s.patterns))
}

// acknowledge answers for one channel. What is published counts from then on.
func (c *connection) acknowledge(kind string, channel command.Reply, count int64) {
	raw := wire.AppendPushHeader(nil, c.protocol, 3)
	raw = wire.AppendBulk(raw, kind)
	raw = appendReply(raw, c.protocol, channel)
	c.replyRaw(wire.AppendInteger(raw, count))
	c.batch.slots[len(c.batch.slots)-1].muted = false // CLIENT REPLY does not apply to pushes
}

// listen has messages come, or come no more, once the acknowledgement is on its way. What was sent
// behind the command, such as RESET, may have changed the list again by then.
func (c *connection) listen(list *[]string, name string) {
	t := c.channels.topicOf(list, name)
	c.batch.slots[len(c.batch.slots)-1].after = func() {
		anonymous := c.channels.anonymous[t]
		c.setRegistered(t, !anonymous && slices.Contains(*list, name))
		if kind, exists := anonymousKinds[t.kind]; exists {
			c.setRegistered(topic{kind, name}, anonymous)
		}
		c.server.updateAnnouncer()
	}
}

func (c *connection) setRegistered(t topic, registered bool) {
	if registered || c.channels.registered[t] {
		c.channels.registered.set(t, registered)
		c.server.pubsub.SetSubscribed(c, t.kind, registered, t.name)
	}
}

func (c *connection) unsubscribeAll() {
	for t := range c.channels.registered {
		c.server.pubsub.SetSubscribed(c, t.kind, false, t.name)
	}
	if len(c.channels.registered) > 0 {
		c.server.updateAnnouncer()
	}
	c.channels = subscriptions{}
}

// subscribes reports whether the command starts a subscription.
func (r *row) subscribes() bool {
	return r.name == "subscribe" || r.name == "psubscribe" || r.name == "ssubscribe"
}

// awaitSubscribable reports whether the node can serve a new subscription. If it cannot, the
// connection must be closed without a reply: libraries subscribe again after they have reconnected,
// but not after an error. Many reconnect at once, so a failure takes at least eviction.Grace.
func (c *connection) awaitSubscribable(r *row) bool {
	subscribable := func() bool {
		if c.server.native.CutOff() != nil {
			return false
		}
		refusal := c.outdatedUserRefusal(r)
		return refusal == nil || refusal.Code == command.CodeNoAuth // which is permanent
	}
	if subscribable() {
		return true
	}
	c.carryOut()
	_ = c.flush() // a failure is noted in dropped
	syncutil.Sleep(c.server.stopping, eviction.Grace)
	return !c.closing && !c.draining() && subscribable()
}

func subscriber(kind string, of func(*subscriptions) *[]string) func(*connection, [][]byte) {
	return func(c *connection, argv [][]byte) {
		list := of(&c.channels)
		if !hasRoomForChannels(*list, argv[1:]) {
			c.reply(command.Errorf(command.CodeLimit,
				"a connection subscribes to at most %d channels, with %d bytes of names",
				maxSubscriptions, maxSubscriptionBytes))
			return
		}
		for _, argument := range argv[1:] {
			if len(argument) > command.MaxNameBytes {
				c.reply(command.Errorf(command.CodeLimit, "a channel name of %d bytes is too long; the limit is %d", len(argument), command.MaxNameBytes))
				return
			}
			if channel := string(argument); !slices.Contains(*list, channel) {
				*list = append(*list, channel)
			}
			c.channels.anonymous.set(c.channels.topicOf(list, string(argument)), c.user == nil)
			c.acknowledge(kind, bulk(string(argument)), c.channels.count(list))
			c.listen(list, string(argument))
		}
		c.tellAbout()
	}
}

func unsubscriber(kind string, of func(*subscriptions) *[]string) func(*connection, [][]byte) {
	return func(c *connection, argv [][]byte) {
		list := of(&c.channels)
		leaving := make([]string, 0, len(argv))
		for _, argument := range argv[1:] {
			leaving = append(leaving, string(argument))
		}
		if len(argv) == 1 {
			leaving = append(leaving, *list...)
		}
		for _, channel := range leaving {
			if i := slices.Index(*list, channel); i >= 0 {
				*list = slices.Delete(*list, i, i+1)
			}
			c.channels.anonymous.set(c.channels.topicOf(list, channel), false)
			c.acknowledge(kind, bulk(channel), c.channels.count(list))
			c.listen(list, channel)
		}
		if len(leaving) == 0 {
			c.acknowledge(kind, command.Nil(), c.channels.count(list))
		}
		c.tellAbout()
	}
}
