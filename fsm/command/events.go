package command

// KeyspaceEvents returns the keyspace events that Redis would send after op changed the key name,
// in Redis' order and separated by spaces. removed says that the key was deleted by the change.
// Each event is prefixed with the letter of its class in notify-keyspace-events: a SET with a TTL
// gives "$set gexpire". The result is empty if the change has no event.
func KeyspaceEvents(op Op, name Name, removed bool) string {
	if row := rowFor(op); row != nil {
		return row.events(op, name, removed)
	}
	return noEvents(op, name, removed)
}

// Events that several kinds send.
const (
	eventDelete  = "gdel"
	eventExpire  = "gexpire"
	eventPersist = "gpersist"
)

// eventsFunc implements KeyspaceEvents for one kind.
type eventsFunc func(op Op, name Name, removed bool) string

// noEvents is for an op without an event of its own. Removing a key always sends "del".
func noEvents(_ Op, _ Name, removed bool) string { return keyEvents("", removed) }

// keyEvent is for an op that writes a whole key or its expiry. If the op removes the key, "del"
// replaces the event.
func keyEvent(event string) eventsFunc {
	return func(_ Op, _ Name, removed bool) string { return keyEvents(event, removed) }
}

// keyEventBy is keyEvent for an event that depends on the op's fields.
func keyEventBy[T Op](event func(T) string) eventsFunc {
	return func(op Op, _ Name, removed bool) string { return keyEvents(event(op.(T)), removed) }
}

// elementEvent is for an op that changes elements of a collection. If the op removes the last
// element, "del" follows the event.
func elementEvent(event string) eventsFunc {
	return func(_ Op, _ Name, removed bool) string { return elementEvents(event, removed) }
}

// elementEventBy is elementEvent for an event that depends on the op's fields.
func elementEventBy[T Op](event func(T) string) eventsFunc {
	return func(op Op, _ Name, removed bool) string { return elementEvents(event(op.(T)), removed) }
}

func keyEvents(event string, removed bool) string {
	if removed {
		return eventDelete
	}
	return event
}

func elementEvents(event string, removed bool) string {
	if removed && event != "" {
		return event + " " + eventDelete
	}
	return keyEvents(event, removed)
}
