package fsm

import (
	"slices"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/versions"
)

// ownershipChange remembers who owned a name before the command touched it.
type ownershipChange struct {
	name    nameKey
	before  nameRecord
	reason  string // of the first owner's end
	granted bool   // a new owner came, and may have gone again
	joined  bool   // a permit or a member was granted beside others
	actor   string // the operator who ended it
	why     string
}

// ownershipChanges holds one change for each name that a command touched, in the order in which it did.
type ownershipChanges struct {
	list   []ownershipChange
	places map[nameKey]int   // in list; nil while the list is short enough to be walked
	saved  int               // so many of list are older than the last savepoint
	former []ownershipChange // what those were before they changed again, oldest first
	spare  map[nameKey]int   // empty, for places
}

// of finds the change of a name, or begins it with the record that the name has now. The pointer is good until the next call.
func (c *ownershipChanges) of(key nameKey, record nameRecord) *ownershipChange {
	if place, found := c.find(key); found {
		if place < c.saved {
			c.former = append(c.former, c.list[place])
		}
		return &c.list[place]
	}
	c.list = append(roomy(c.list), ownershipChange{name: key, before: record})
	const short = 8
	switch {
	case c.places != nil:
		c.places[key] = len(c.list) - 1
	case len(c.list) > short:
		if c.places, c.spare = c.spare, nil; c.places == nil {
			c.places = make(map[nameKey]int)
		}
		for i := range c.list {
			c.places[c.list[i].name] = i
		}
	}
	return &c.list[len(c.list)-1]
}

func (c *ownershipChanges) find(key nameKey) (place int, found bool) {
	if c.places != nil {
		place, found = c.places[key]
		return place, found
	}
	for i := range c.list {
		if c.list[i].name == key {
			return i, true
		}
	}
	return 0, false
}

// reset forgets everything and keeps the memory.
func (c *ownershipChanges) reset() {
	if c.places != nil {
		for i := range c.list { // clear would cost as much as the largest command so far
			delete(c.places, c.list[i].name)
		}
		c.spare = c.places
	}
	clear(c.list)
	clear(c.former)
	*c = ownershipChanges{list: c.list[:0], former: c.former[:0], spare: c.spare}
}

// changesMark is a moment that changes can be taken back to.
type changesMark struct{ list, former int }

func (c *ownershipChanges) mark() changesMark {
	c.saved = len(c.list)
	return changesMark{len(c.list), len(c.former)}
}

func (c *ownershipChanges) backTo(mark changesMark) {
	for _, change := range slices.Backward(c.former[mark.former:]) {
		place, _ := c.find(change.name)
		c.list[place] = change
	}
	for i := mark.list; i < len(c.list); i++ {
		delete(c.places, c.list[i].name)
	}
	clear(c.list[mark.list:])
	clear(c.former[mark.former:])
	c.list, c.former, c.saved = c.list[:mark.list], c.former[:mark.former], mark.list
}

// granted notes that the name gets a new owner, and what stands there until then.
func (e *effects) granted(key nameKey, record nameRecord) {
	e.m.state.meter.count(effortOfGrant)
	e.changes.of(key, record).granted = true
}

// joined notes that a permit was granted beside others: the next ownership of the name must not begin in this entry.
func (e *effects) joined(key nameKey, record nameRecord) { e.changes.of(key, record).joined = true }

// hasGranted reports whether the name got an owner in this entry, by this command or an earlier one.
func (e *effects) hasGranted(key nameKey) bool {
	place, found := e.changes.find(key)
	return found && (e.changes.list[place].granted || e.changes.list[place].joined) || e.m.entry.hasGranted(key)
}

// ends notes that the present ownership of the name ends. The first reason in a command is the one that ended the owner others knew.
func (e *effects) ends(key nameKey, record nameRecord, reason string) {
	if change := e.changes.of(key, record); change.reason == "" {
		change.reason = reason
	}
}

// grantsTwice reports that the command gave an owner to a name that had already got one in this entry. Both would carry the same token (safety case S7).
func (e *effects) grantsTwice() bool {
	for i := range e.changes.list {
		if change := &e.changes.list[i]; change.granted && e.m.entry.hasGranted(change.name) {
			return true
		}
	}
	for _, key := range e.members {
		if _, already := e.m.entry.members[key]; already {
			return true
		}
	}
	return false
}

// publish makes the command's grants and events those of the entry. An owner that came and went within the command is known to nobody, but its token is used up.
func (e *effects) publish() {
	e.m.entry.grantMembers(e.members)
	for i := range e.changes.list {
		change := &e.changes.list[i]
		if change.granted || change.joined {
			e.m.entry.grant(change.name)
		}
		now, _ := e.m.state.names.Get(change.name)
		if now.token != change.before.token {
			e.tellOwnership(change, now)
		}
	}
}

// tellOwnership has the events of a name whose owner has changed. Native holds told of themselves when they began and ended, so of them only this is left: that
// a name has none any more, and that a Redis value ended before them.
func (e *effects) tellOwnership(change *ownershipChange, now nameRecord) {
	ended := func() Event {
		return Event{
			Type:   EventEnded,
			Name:   change.name.name(),
			Token:  change.before.token,
			Holder: e.formerHolder(change.before),
			Reason: change.reason,
			Actor:  change.actor,
			Why:    change.why,
		}
	}
	switch {
	case change.before.holding == holdingHolds && now.holding == holdingNone:
		e.newEvent(EventVacant, change.name.name())
	case change.before.holding == holdingHolds || change.before.token == 0:
	case now.holding == holdingHolds:
		e.m.entry.events = slices.Insert(e.m.entry.events, e.events, ended())
	default:
		e.event(ended())
	}
	if now.token != 0 && now.holding != holdingHolds {
		began := e.newEvent(EventBegan, change.name.name())
		began.Token, began.Holder = now.token, e.holderText(&now)
	}
}

// Once the events of an entry have copied mostToldBytes of values that ended, the others tell only
// how a value began. A few bytes of DEL could otherwise have 64 MiB copied.
const (
	mostToldBytes  = 4 << 20
	leastToldBytes = 1 << 10
)

func (e *effects) formerHolder(record nameRecord) string {
	entry := &e.m.entry
	entry.told += len(record.value)
	if entry.told > mostToldBytes && e.m.state.atLeast(versions.Metering) {
		record.value = record.value[:min(len(record.value), leastToldBytes)]
	}
	return e.holderText(&record)
}

// holderText is nameRecord.holder for an event. It allocates short values in chunks.
func (e *effects) holderText(record *nameRecord) string {
	if record.holding == holdingString {
		return e.m.texts.String(record.value)
	}
	return record.holder()
}

func (e *effects) event(event Event) { e.m.entry.events = append(roomy(e.m.entry.events), event) }

// expect makes room at once for the changes of a long command or transaction.
func (e *effects) expect(ops ...command.Op) {
	names := 0
	for _, op := range ops {
		switch op := op.(type) {
		case command.MultiSet:
			names += len(op.Pairs)
		case command.Delete:
			names += min(len(op.Names), e.m.state.names.Len())
		case command.Set, command.Script:
			names++
		}
	}
	most := max(effortBudgetV7, e.m.state.meter.budget) / effortOfEnd
	if names = min(names, int(most), command.MaxElementsPerRequest); names < 64 {
		return
	}
	e.m.entry.events = slices.Grow(e.m.entry.events, 2*names)
	e.m.state.names.Expect(names)
	if c := &e.changes; len(c.list) == 0 {
		c.list, c.places = slices.Grow(c.list, names), make(map[nameKey]int, names)
	}
}

// roomy doubles a full list. By itself, append would copy a long one five times over.
func roomy[T any](list []T) []T {
	if len(list) < cap(list) {
		return list
	}
	return append(make([]T, 0, max(4, 2*len(list))), list...)
}

// newEvent adds an event that its caller fills in, since events are too large to be passed around.
// The pointer is good until the next event.
func (e *effects) newEvent(what EventType, name command.Name) *Event {
	entry := &e.m.entry
	entry.events = append(roomy(entry.events), make([]Event, 1)...)
	v := &entry.events[len(entry.events)-1]
	v.Type, v.Name = what, name
	return v
}

// changed tells that a name shows something else than before, for a reason of its own.
func (e *effects) changed(name command.Name) { e.newEvent(EventChanged, name) }

// wrote is changed for a Redis value; with a reason the value is gone. What has expired was ended
// by nobody, whoever finds out.
func (e *effects) wrote(name command.Name, reason string) {
	cause := Cause{Gone: reason}
	if reason != ReasonExpired {
		cause.Op, cause.Node, cause.Lane = e.op, e.request.Session, e.lane
		cause.Member = e.member
	}
	e.newEvent(EventChanged, name).Cause = cause
}
