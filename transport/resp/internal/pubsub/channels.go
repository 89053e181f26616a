package pubsub

import (
	"context"
	"maps"
	"slices"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/native"
)

// Kind is a kind of subscription. Each kind has its own namespace.
type Kind uint8

// The kinds of SUBSCRIBE, PSUBSCRIBE and SSUBSCRIBE, and of the first two before authentication.
// Those receive nothing that is published, and do not count as subscribers of their names.
const (
	Channel Kind = iota
	Pattern
	ShardChannel
	AnonymousChannel
	AnonymousPattern
	kinds
)

// Message is a published message, with the subscription that it matched.
type Message struct {
	Kind    Kind
	Pattern string // if Kind is Pattern
	Channel string
	Payload []byte
	Key     *string // the key that a keyspace event is about; nil for other messages
}

// pageSize is the number of messages that are read from the node at once.
const pageSize = 256

// SetSubscribed subscribes to channels or patterns, or unsubscribes from them. A subscriber
// receives every message that the node applies after this call.
func (s *Service) SetSubscribed(sub Subscriber, kind Kind, subscribed bool, names ...string) {
	if len(names) == 0 {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	sets := s.subscribers[kind]
	for _, name := range names {
		before := len(sets)
		setMember(sets, name, sub, subscribed)
		if kind == Pattern && len(sets) != before {
			s.patterns.set(name, subscribed)
		}
		if (kind == Channel || kind == Pattern) && mayMatchKeyEvents(kind, name) {
			s.keyTopics += len(sets) - before
		}
	}
	topics := len(s.subscribers[Channel]) + len(s.subscribers[Pattern]) +
		len(s.subscribers[ShardChannel])
	switch {
	case topics > 0 && s.stopReader == nil:
		after := s.position()
		s.stopReader = s.start(func(ctx context.Context) { s.readMessages(ctx, after) })
	case topics == 0 && s.stopReader != nil:
		s.stopReader()
		s.stopReader = nil
	}
	s.enableKeyEvents(s.keyTopics > 0)
	if subscribed {
		s.watchConnectivity(sub)
	}
}

// watchConnectivity arranges for all subscribers to be disconnected when the node is cut off. Other
// nodes rely on this when they count subscribers without this one. The caller holds mu.
func (s *Service) watchConnectivity(added Subscriber) {
	connected := s.config.Connected()
	if connected.Err() != nil {
		added.Disconnect()
	}
	if connected == s.watched {
		return
	}
	s.watched = connected
	context.AfterFunc(connected, func() {
		s.disconnect("this node is not ready", func(Kind, string) bool { return true })
	})
}

func (s *Service) position() command.Position {
	return native.Now(s.config.Node.Status().AppliedIndex)
}

// readMessages delivers the messages after a position until ctx ends.
func (s *Service) readMessages(ctx context.Context, after command.Position) {
	isMessage := func(event *fsm.Event) bool { return event.Type == fsm.EventPublished }
	for ctx.Err() == nil {
		page, err := s.config.Node.Events(ctx, after, pageSize, isMessage, true)
		after = page.Next
		if err != nil && ctx.Err() == nil { // the node has discarded the next event
			after = s.position()
			s.disconnect(fellBehind, func(Kind, string) bool { return true })
		}
		if len(page.Events) == 0 && err == nil {
			return // the node has stopped, so Events would not block again
		}
		for i := range page.Events {
			channel, payload, shard := page.Events[i].Message()
			s.publish(ctx, Message{Channel: s.config.Channel(channel), Payload: payload}, shard)
		}
	}
}

const fellBehind = "this node has fallen behind the published messages"

// disconnect closes the subscribers of the channels and patterns that have lost messages.
func (s *Service) disconnect(reason string, lost func(Kind, string) bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	affected := map[Subscriber]bool{}
	for kind := range kinds {
		for name, set := range s.subscribers[kind] {
			if lost(kind, name) {
				maps.Copy(affected, set)
			}
		}
	}
	for sub := range affected {
		sub.Disconnect()
	}
	if len(affected) > 0 {
		s.config.Logger.Warn(reason+"; its subscribers were disconnected", "subscribers", len(affected))
	}
}

func (s *Service) publish(ctx context.Context, message Message, shard bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if ctx.Err() != nil {
		return // a newer goroutine may serve the current subscribers
	}
	s.match(message.Channel, shard, func(kind Kind, pattern string, set map[Subscriber]bool) {
		message.Kind, message.Pattern = kind, pattern
		for sub := range set {
			sub.Deliver(message)
		}
	})
}

// match visits the subscriptions that match a channel in the order of Redis: the channel itself,
// then the patterns. The caller holds mu.
func (s *Service) match(channel string, shard bool, visit func(Kind, string, map[Subscriber]bool)) {
	if shard {
		visit(ShardChannel, "", s.subscribers[ShardChannel][channel])
		return
	}
	visit(Channel, "", s.subscribers[Channel][channel])
	s.patterns.candidates(channel, func(pattern string) {
		if fsm.Matches(pattern, channel) {
			visit(Pattern, pattern, s.subscribers[Pattern][pattern])
		}
	})
}

// Receivers counts the deliveries that a message to a channel causes on this node.
func (s *Service) Receivers(channel string, shard bool) (count int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.match(channel, shard, func(_ Kind, _ string, set map[Subscriber]bool) { count += len(set) })
	return count
}

// Count returns the number of subscribers of one channel or pattern.
func (s *Service) Count(kind Kind, name string) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.subscribers[kind][name])
}

// Names returns the channels or patterns that have subscribers, in no particular order.
func (s *Service) Names(kind Kind) []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Keys(s.subscribers[kind]))
}

// ForEach visits the subscribers of a message that the node itself sends to a channel: those of
// the channel, and of the anonymous patterns that match it. The message that visit gets has no
// payload. visit must not block or call the Service.
func (s *Service) ForEach(channel string, visit func(Subscriber, Message)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, kind := range []Kind{Channel, AnonymousChannel} {
		for sub := range s.subscribers[kind][channel] {
			visit(sub, Message{Channel: channel})
		}
	}
	for pattern, set := range s.subscribers[AnonymousPattern] {
		if fsm.Matches(pattern, channel) {
			for sub := range set {
				visit(sub, Message{Kind: Pattern, Pattern: pattern, Channel: channel})
			}
		}
	}
}

// MayReach reports whether ForEach may find a subscriber. It does not match the patterns.
func (s *Service) MayReach(channel string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.subscribers[Channel][channel])+len(s.subscribers[AnonymousChannel][channel])+
		len(s.subscribers[AnonymousPattern]) > 0
}
