package pubsub

import (
	"context"
	"strconv"
	"strings"
)

// keyChannelPrefix starts the name of every channel of keyspace events.
const keyChannelPrefix = "__key"

// mayMatchKeyEvents reports whether a subscription can receive keyspace events.
func mayMatchKeyEvents(kind Kind, name string) bool {
	if wildcard := strings.IndexAny(name, `*?[\`); kind == Pattern && wildcard >= 0 {
		return strings.HasPrefix(keyChannelPrefix, name[:min(wildcard, len(keyChannelPrefix))])
	}
	return strings.HasPrefix(name, keyChannelPrefix)
}

// enableKeyEvents starts or stops the generation of keyspace events. The caller holds mu.
func (s *Service) enableKeyEvents(enable bool) {
	switch {
	case s.config.WatchChanges == nil || s.keyEvents.Swap(enable) == enable:
	case enable:
		s.retainChanges()
	default:
		s.releaseChanges()
	}
}

// publishKeyEvents publishes changes to this node's subscribers. It uses the current value of
// notify-keyspace-events, also for changes that were applied just before that value was set.
func (s *Service) publishKeyEvents(ctx context.Context, changes []change) {
	if !s.keyEvents.Load() {
		return
	}
	classes := s.config.EventClasses()
	for i := range changes {
		name := changes[i].name
		database := strconv.Itoa(int(name.Database))
		publish := func(channel, payload string) {
			s.publish(ctx, Message{Channel: channel, Payload: []byte(payload), Key: &name.Key}, false)
		}
		for event := range strings.FieldsSeq(changes[i].events) {
			class, event := event[:1], event[1:]
			if !strings.Contains(classes, class) {
				continue
			}
			if strings.Contains(classes, "K") {
				publish("__keyspace@"+database+"__:"+name.Key, event)
			}
			if strings.Contains(classes, "E") {
				publish("__keyevent@"+database+"__:"+event, name.Key)
			}
		}
	}
}
