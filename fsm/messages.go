package fsm

import (
	"bytes"

	"github.com/coordd/coordd/fsm/command"
)

// shardMessage is the Event.Mode of a message that was published with SPUBLISH.
const shardMessage = "shard"

func (e *effects) publishMessage(op command.Publish) command.Reply {
	event := Event{
		Type: EventPublished, Name: command.Name{Key: op.Channel}, Metadata: bytes.Clone(op.Message),
	}
	if op.Shard {
		event.Mode = shardMessage
	}
	e.event(event)
	return command.Integer(0)
}

// Matches reports whether text matches a glob pattern of the kind that KEYS and PSUBSCRIBE use.
func Matches(pattern, text string) bool { return globMatch(pattern, text) }

// Message returns the contents of an EventPublished.
func (v *Event) Message() (channel string, message []byte, shard bool) {
	return v.Name.Key, v.Metadata, v.Mode == shardMessage
}
