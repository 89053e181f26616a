package native

import (
	iradix "github.com/hashicorp/go-immutable-radix"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport"
)

// feedIndex finds the subscribers that want an event without visiting the others. The feed's
// mutex guards it.
type feedIndex struct {
	topics   map[topicKey]*topic
	prefixes *iradix.Tree // the topics of kind byPrefix
}

// topicKey is one term of a filter. The zero value matches every event.
type topicKey struct {
	kind    topicKind
	text    string
	session command.SessionID
}

type topicKind uint8

const (
	byName topicKind = iota + 1
	byPrefix
	bySession
)

// topic holds the subscribers whose filters have a term.
type topic struct {
	last   command.Position // no later event of the feed matches the term
	groups map[groupKey]*subscriberGroup
}

// subscriberGroup holds the subscribers of a topic that want the same events of it.
type subscriberGroup struct {
	filter  EventFilter // without terms
	members map[*subscriber]bool
	wokenAt command.Position // the start of the last batch of events that woke the members
}

// groupKey identifies the part of a filter that is not a term.
type groupKey struct {
	user *validity // nil if all names are visible
	lost bool
}

func (f *EventFilter) groupKey() groupKey {
	if f.within == nil {
		return groupKey{lost: f.Lost}
	}
	return groupKey{f.within.validity, f.Lost}
}

// topicKeys returns at least one key. Every event that the filter wants matches one of them.
func (f *EventFilter) topicKeys() (keys []topicKey) {
	for _, name := range f.Names {
		keys = append(keys, topicKey{kind: byName, text: name})
	}
	for _, prefix := range f.Prefixes {
		keys = append(keys, topicKey{kind: byPrefix, text: prefix})
	}
	for _, session := range f.Sessions {
		keys = append(keys, topicKey{kind: bySession, session: session})
	}
	if keys == nil {
		return []topicKey{{}}
	}
	return keys
}

// add registers a subscriber. head is the position of the feed's newest event.
func (x *feedIndex) add(s *subscriber, head command.Position) {
	if x.topics == nil {
		x.topics, x.prefixes = map[topicKey]*topic{}, iradix.New()
	}
	group := s.filter.groupKey()
	for _, key := range s.filter.topicKeys() {
		t := x.topics[key]
		if t == nil {
			t = &topic{last: head, groups: map[groupKey]*subscriberGroup{}}
			x.topics[key] = t
			if key.kind == byPrefix {
				x.prefixes, _, _ = x.prefixes.Insert([]byte(key.text), t)
			}
		}
		if t.groups[group] == nil {
			t.groups[group] = &subscriberGroup{
				filter:  EventFilter{Lost: s.filter.Lost, within: s.filter.within},
				members: map[*subscriber]bool{},
			}
		}
		t.groups[group].members[s] = true
	}
}

func (x *feedIndex) remove(s *subscriber) {
	group := s.filter.groupKey()
	for _, key := range s.filter.topicKeys() {
		t := x.topics[key]
		if t == nil || t.groups[group] == nil {
			continue // the filter repeats the term
		}
		delete(t.groups[group].members, s)
		if len(t.groups[group].members) == 0 {
			delete(t.groups, group)
		}
		if len(t.groups) == 0 {
			delete(x.topics, key)
			if key.kind == byPrefix {
				x.prefixes, _, _ = x.prefixes.Delete([]byte(key.text))
			}
		}
	}
}

// wants reports whether a subscriber wants an event.
func (x *feedIndex) wants(event *transport.Event) (wanted bool) {
	x.match(event, func(t *topic) {
		for _, g := range t.groups {
			if wanted = wanted || g.filter.Wants(&event.Event); wanted {
				return
			}
		}
	})
	return wanted
}

// record notes new events in their topics, and calls wake for each subscriber that wants one of
// them. The first call for a subscriber has the index of the first such event.
func (x *feedIndex) record(events []transport.Event, wake func(s *subscriber, first int)) {
	for i := range events {
		event := &events[i]
		x.match(event, func(t *topic) {
			t.last = event.Position
			for _, g := range t.groups {
				if g.wokenAt == events[0].Position || !g.filter.Wants(&event.Event) {
					continue
				}
				g.wokenAt = events[0].Position
				for s := range g.members {
					wake(s, i)
				}
			}
		})
	}
}

// match visits the topics of an event.
func (x *feedIndex) match(event *transport.Event, visit func(*topic)) {
	lookUp := func(key topicKey) {
		if t := x.topics[key]; t != nil {
			visit(t)
		}
	}
	lookUp(topicKey{})
	lookUp(topicKey{kind: bySession, session: event.Session})
	if event.Name.Database != 0 || event.Name.Key == "" {
		return
	}
	lookUp(topicKey{kind: byName, text: event.Name.Key})
	x.prefixes.Root().WalkPath([]byte(event.Name.Key), func(_ []byte, t any) (stop bool) {
		visit(t.(*topic))
		return false
	})
}

// recordGap notes that the events up to a position are unknown, and calls wake for all subscribers.
func (x *feedIndex) recordGap(until command.Position, wake func(*subscriber)) {
	for _, t := range x.topics {
		t.last = until
		for _, g := range t.groups {
			for s := range g.members {
				wake(s)
			}
		}
	}
}

// noneAfter reports whether a filter is known to want none of the events after a position.
func (x *feedIndex) noneAfter(after command.Position, filter *EventFilter) bool {
	for _, key := range filter.topicKeys() {
		if t := x.topics[key]; t == nil || t.last.Compare(after) > 0 {
			return false
		}
	}
	return true
}
