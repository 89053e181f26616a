package grants

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/coordd/coordd/internal/committed"
)

// The names under which violations are told.
const (
	Refusals = "refusals"
	Waits    = "waits"
	Shares   = "pool-shares"

	// Kept counts the places in pools that were kept for a worker; what breaks that is of Shares.
	Kept = "kept"
)

// Violation is a promise that the log breaks.
type Violation struct {
	// Of is Refusals, Waits or Shares.
	Of   string
	Text string
}

// Judge follows a log from its first entry on.
type Judge struct {
	// Seen counts what was judged, by the names of violations.
	Seen map[string]int

	names    map[string]*name
	acquires map[string]*acquire // those that wait, hold, or keep their place
	sessions map[string]*session
	answered map[string]bool // requests that are answered from memory when they come again
	able     map[string]bool // waiters that could have had everything after the last entry
	pools    map[string]*pool

	// Of the entry that is judged.
	found   []Violation
	leaving []*acquire
	arrived map[string][]Event // who came to stand or wait, by name
}

// New makes a judge of a cluster that has committed nothing yet.
func New() *Judge {
	return &Judge{
		Seen: map[string]int{}, names: map[string]*name{}, acquires: map[string]*acquire{},
		sessions: map[string]*session{}, answered: map[string]bool{}, able: map[string]bool{},
		pools: map[string]*pool{},
	}
}

// name is who stands on a lock and who waits for it.
type name struct {
	value     bool // a Redis value stands there
	standing  []*acquire
	line      []*acquire
	successor string // the candidate for whom its last leader gave it up
}

// acquire is one that waits for all its names, or stands on them.
type acquire struct {
	Command
	id    string
	since int64 // the instant of the grant
	// deadline is when its wait ends; of a hold when its lease does, 0 for one that is not known;
	// and of a place that is kept when it is free.
	deadline int64
	stage    stage
	blamed   bool // for its wait: once is enough
}

// stage says how far an acquire has come.
type stage uint8

const (
	waiting stage = iota
	holding
	kept // its hold is over, and its place is reserved for a while
)

func (a *acquire) holds() bool { return a.stage == holding }

// session is until when one lives, as far as the log tells.
type session struct {
	deadline int64
	over     bool
}

// Enter judges the next entry that was run, and returns the promises that it breaks.
func (j *Judge) Enter(entry Entry) []Violation {
	j.found, j.arrived = nil, map[string][]Event{}
	commands := j.fresh(entry)
	suspects := j.refusedForNothing(entry, commands)
	j.learn(commands)
	for _, event := range entry.Events {
		j.follow(entry, event)
	}
	j.forget()
	j.renew(commands)
	j.judgeRefusals(entry, suspects)
	if complete(commands) {
		j.judgeDue(entry)
	}
	j.judgeLines(entry)
	j.judgePools(entry, commands)
	return j.found
}

func (j *Judge) violate(of, format string, arguments ...any) {
	j.found = append(j.found, Violation{of, fmt.Sprintf(format, arguments...)})
}

// placed is a command with the id that an acquire at its place has.
type placed struct {
	Command
	id string
}

// fresh are the commands that this entry ran. Others were answered from memory, or not run.
func (j *Judge) fresh(entry Entry) (commands []placed) {
	for place, command := range entry.Commands {
		if command.Reply.Again {
			continue
		}
		if command.remembered(j.answered) {
			continue
		}
		commands = append(commands, placed{command, fmt.Sprintf("%d-%d", entry.Index, place)})
	}
	return commands
}

// remembered reports whether the command was answered before, and notes that it is now.
func (c *Command) remembered(answered map[string]bool) (before bool) {
	switch {
	case c.Kind == sessionKeep, c.Kind == sessionRenew:
		return false // they run each time, since their answers speak of now
	case c.Reply.Error == "LIMIT", c.Reply.Error == "NOSESSION":
		return false // perhaps nothing was kept of it
	case c.Reply.Error == "STALE":
		return false // a node may have given it up, and its client sends it through another
	}
	for _, request := range c.Requests {
		before = before || answered[request]
		answered[request] = true
	}
	return before
}

// learn notes what the commands say of new acquires and of successors.
func (j *Judge) learn(commands []placed) {
	for _, command := range commands {
		switch reply := command.Reply; {
		case reply.Error != "":
		case command.acquires() && reply.Waiter == command.id:
			j.acquires[command.id] = &acquire{Command: command.Command, id: command.id}
		case command.Kind == transfer:
			j.name(command.Names[0]).successor = reply.Waiter
		}
	}
}

// renew notes until when sessions and leases last now.
func (j *Judge) renew(commands []placed) {
	for _, command := range commands {
		reply := command.Reply
		if reply.DeadlineMS == 0 {
			continue
		}
		switch command.Kind {
		case holdAcquire, lockAcquire, holdRenew, lockRenew:
			if a := j.acquires[reply.Waiter]; a != nil && a.holds() && a.Session == "" {
				a.deadline = reply.DeadlineMS
			}
		case sessionOpen, sessionEarly:
			j.sessions[command.id] = &session{deadline: reply.DeadlineMS}
		case sessionKeep, sessionRenew:
			if known := j.sessions[command.Session]; known != nil {
				known.deadline = reply.DeadlineMS
			}
		}
	}
}

func (j *Judge) name(text string) *name {
	if j.names[text] == nil {
		j.names[text] = &name{}
	}
	return j.names[text]
}

// follow lets an event change who stands and waits.
func (j *Judge) follow(entry Entry, event Event) {
	if event.Type == committed.SessionEnded {
		if known := j.sessions[event.Session]; known != nil {
			known.over = true
		}
		return
	}
	if event.Database != 0 || event.Name == "" {
		return
	}
	n := j.name(event.Name)
	switch event.Type {
	case committed.Queued:
		a := j.acquire(event)
		a.deadline = event.DeadlineMS
		j.Seen[Waits]++
		n.line = append(n.line, a)
		j.arrived[event.Name] = append(j.arrived[event.Name], event)
	case committed.WaiterGone:
		j.judgeGone(entry, event)
		n.line = without(n.line, event.Waiter)
		j.leaving = append(j.leaving, j.acquire(event))
	case committed.Began:
		j.begin(entry, n, event)
	case committed.Ended:
		n.end(event)
		if event.Mode != "" {
			j.leaving = append(j.leaving, j.acquire(event))
		}
	case committed.Reserved:
		j.reserve(entry, n, event)
	case committed.Acknowledged:
		j.acknowledge(event)
	}
}

// acquire is the one that an event of a native hold is about.
func (j *Judge) acquire(event Event) *acquire {
	if j.acquires[event.Waiter] == nil {
		told := Command{
			Names: []string{event.Name}, Mode: event.Mode, Session: event.Session,
			Owner: event.Owner,
		}
		j.acquires[event.Waiter] = &acquire{Command: told, id: event.Waiter}
	}
	return j.acquires[event.Waiter]
}

func without(list []*acquire, id string) []*acquire {
	return slices.DeleteFunc(list, func(a *acquire) bool { return a.id == id })
}

// begin notes a new owner. Kept places in whose way it would be are free: an operator can free one
// without an event.
func (j *Judge) begin(entry Entry, n *name, event Event) {
	j.arrived[event.Name] = append(j.arrived[event.Name], event)
	if event.Mode == "" {
		n.value = true
		return
	}
	a := j.acquire(event)
	if n.line = without(n.line, a.id); n.successor == a.id {
		n.successor = ""
	}
	n.standing = slices.DeleteFunc(n.standing, func(other *acquire) bool {
		return other.stage == kept && !beside(&a.Command, other)
	})
	n.standing = append(n.standing, a)
	a.stage, a.since, a.deadline = holding, entry.NowMS, 0
}

// end takes an owner off a name.
func (n *name) end(event Event) {
	if event.Mode == "" {
		n.value = false
		return
	}
	n.standing = without(n.standing, event.Waiter)
}

// forget drops the acquires of which nothing is left anywhere.
func (j *Judge) forget() {
	leaving := j.leaving
	j.leaving = nil
	for _, a := range leaving {
		if !slices.ContainsFunc(a.Names, func(text string) bool { return j.name(text).has(a) }) {
			delete(j.acquires, a.id)
		}
		for _, text := range a.Names {
			if n := j.name(text); !n.value && len(n.standing)+len(n.line) == 0 {
				delete(j.names, text)
			}
		}
	}
}

func (n *name) has(a *acquire) bool {
	return slices.Contains(n.line, a) || slices.Contains(n.standing, a)
}

// free takes a kept place off its names.
func (j *Judge) free(a *acquire) {
	for _, text := range a.Names {
		n := j.name(text)
		n.standing = without(n.standing, a.id)
	}
	j.leaving = append(j.leaving, a) // until the next entry
}

// acknowledge frees what was kept until a holder knew of its loss.
func (j *Judge) acknowledge(event Event) {
	a := j.acquires[event.Waiter]
	if a != nil && a.stage == kept && a.Delay == 0 && a.AtLeast == 0 && a.Session != "" {
		j.free(a)
	}
}

// lives reports whether a session is alive, as far as is known. No session never ends.
func (j *Judge) lives(id string, now int64) bool {
	known := j.sessions[id]
	return known == nil || !known.over && (known.deadline == 0 || known.deadline > now)
}

// sorted are the keys of a map in their order.
func sorted[K cmp.Ordered, V any](of map[K]V) []K { return slices.Sorted(maps.Keys(of)) }
