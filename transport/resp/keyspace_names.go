package resp

import (
	"strings"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
)

// redisEvents returns the keyspace events for a change, in the format of command.KeyspaceEvents. It
// is empty for native locks.
func redisEvents(event *fsm.Event) string {
	switch cause := &event.Cause; {
	case cause.Gone == fsm.ReasonExpired:
		return "xexpired"
	case cause.Op == nil:
		return ""
	default:
		return command.KeyspaceEvents(cause.Op, event.Name, cause.Gone != "")
	}
}

// eventClasses are the letters of notify-keyspace-events, in Redis' order.
type eventClasses string

const (
	allClasses   = "g$lshzxetd" // what A stands for
	knownClasses = allClasses + "KE"
)

// parseClasses parses a value of notify-keyspace-events. It returns false for an unknown letter,
// and for the classes of new keys and key misses, which coordd does not support.
func parseClasses(text string) (eventClasses, bool) {
	text = strings.ReplaceAll(text, "A", allClasses)
	if strings.Trim(text, knownClasses) != "" {
		return "", false
	}
	var ordered strings.Builder
	for _, letter := range knownClasses {
		if strings.ContainsRune(text, letter) {
			ordered.WriteRune(letter)
		}
	}
	return eventClasses(ordered.String()), true
}

// String returns the value as CONFIG GET reports it.
func (e eventClasses) String() string { return strings.Replace(string(e), allClasses, "A", 1) }
