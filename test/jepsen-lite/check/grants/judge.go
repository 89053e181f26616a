package grants

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/coordd/coordd/internal/testkit/committed"
)

// The categories of violations.
const (
	Refusals = "refusals"
	Waits    = "waits"
	Shares   = "pool-shares"

	// Kept counts the pool reservations of absent workers. Their violations are reported as Shares.
	Kept = "kept"
)

// Violation is a broken guarantee.
type Violation struct {
	// Of is Refusals, Waits or Shares.
	Of   string
	Text string
}

// Judge checks a log, starting from its first entry.
type Judge struct {
	// Seen counts the checked cases by category.
	Seen map[string]int

	names     map[string]*name
	acquires  map[string]*acquire // waiting, holding or reserved
	sessions  map[string]*session
	answered  map[string]bool // requests whose retries are deduplicated
	grantable map[string]bool // waiters that could have been granted after the last entry
	pools     map[string]*pool
	outagesMS int64 // the total so far

	// State of the current entry.
	found   []Violation
	leaving []*acquire
	arrived map[string][]Event // new holders and waiters, by name
}

// New returns a Judge for an empty log.
func New() *Judge {
	return &Judge{
		Seen: map[string]int{}, names: map[string]*name{}, acquires: map[string]*acquire{},
		sessions: map[string]*session{}, answered: map[string]bool{}, grantable: map[string]bool{},
		pools: map[string]*pool{},
	}
}

// name holds the holders and waiters of a lock.
type name struct {
	value     bool // the name has a Redis value
	holders   []*acquire
	queue     []*acquire
	successor string // the candidate to which the last leader transferred it
}

// acquire is a request that waits for or holds all its names.
type acquire struct {
	Command
	id    string
	since int64 // the time of the grant
	// deadline is when the wait, lease or reservation ends, depending on stage. It is 0 if unknown.
	deadline int64
	stage    stage
	reported bool // a stalled wait is reported only once

	fixed       int64 // outages do not bring the deadline of a reservation below this
	interrupted bool  // the hold was forced or cancelled
}

// stage is the state of an acquire.
type stage uint8

const (
	waiting stage = iota
	holding
	kept // the hold has ended, but its names are still reserved
)

func (a *acquire) holds() bool { return a.stage == holding }

// session is the lifetime of a session, as far as the log shows it.
type session struct {
	deadline int64
	ended    bool
}

// Enter checks the next applied entry and returns its violations.
func (j *Judge) Enter(entry Entry) []Violation {
	j.found, j.arrived = nil, map[string][]Event{}
	commands := j.executed(entry)
	j.applyOutages(commands)
	suspects := j.suspectRefusals(entry, commands)
	j.recordAcquires(commands)
	for _, event := range entry.Events {
		j.applyEvent(entry, event)
	}
	j.prune()
	j.renew(commands)
	j.judgeRefusals(entry, suspects)
	if expiredAll(commands) {
		j.judgeDue(entry)
	}
	j.judgeQueues(entry)
	j.judgePools(entry, commands)
	return j.found
}

func (j *Judge) violate(of, format string, arguments ...any) {
	j.found = append(j.found, Violation{of, fmt.Sprintf(format, arguments...)})
}

// indexed is a command with the ID that an acquire at its index would have.
type indexed struct {
	Command
	id string
}

// executed returns the commands that the entry executed, without duplicates and deferred commands.
func (j *Judge) executed(entry Entry) (commands []indexed) {
	for index, command := range entry.Commands {
		if command.Reply.Again {
			continue
		}
		if command.isDuplicate(j.answered) {
			continue
		}
		commands = append(commands, indexed{command, fmt.Sprintf("%d-%d", entry.Index, index)})
	}
	return commands
}

// isDuplicate reports whether the command was answered before, and records it as answered.
func (c *Command) isDuplicate(answered map[string]bool) (before bool) {
	switch {
	case c.Kind == sessionKeep, c.Kind == sessionRenew:
		return false // always executed, because the reply depends on the time
	case c.Reply.Error == "LIMIT", c.Reply.Error == "NOSESSION":
		return false // the reply may not have been recorded
	case c.Reply.Error == "STALE":
		return false // a node may have abandoned it, and the client retries through another
	}
	for _, request := range c.Requests {
		before = before || answered[request]
		answered[request] = true
	}
	return before
}

// recordAcquires records new acquires and the successors of leadership transfers.
func (j *Judge) recordAcquires(commands []indexed) {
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

// renew records the new deadlines of sessions and leases.
func (j *Judge) renew(commands []indexed) {
	for _, command := range commands {
		reply := command.Reply
		if reply.DeadlineMS == 0 {
			continue
		}
		switch command.Kind {
		case holdAcquire, ownedAcquire, lockAcquire, holdRenew, lockRenew:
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

// applyEvent updates the holders and waiters.
func (j *Judge) applyEvent(entry Entry, event Event) {
	if event.Type == committed.SessionEnded {
		if known := j.sessions[event.Session]; known != nil {
			known.ended = true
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
		n.queue = append(n.queue, a)
		j.arrived[event.Name] = append(j.arrived[event.Name], event)
	case committed.WaiterGone:
		j.judgeWaitEnd(entry, event)
		n.queue = without(n.queue, event.Waiter)
		j.leaving = append(j.leaving, j.acquire(event))
	case committed.Began:
		j.begin(entry, n, event)
	case committed.Ended:
		n.end(event)
		if event.Mode != "" {
			j.acquire(event).interrupted = !slices.Contains(
				[]string{"released", "closed", "expired", "session_ended"}, event.Reason)
			j.leaving = append(j.leaving, j.acquire(event))
		}
	case committed.Reserved:
		j.reserve(entry, n, event)
	case committed.Acknowledged:
		j.acknowledge(event)
	}
}

// acquire returns the acquire that a native lock event refers to.
func (j *Judge) acquire(event Event) *acquire {
	if j.acquires[event.Waiter] == nil {
		c := Command{
			Names: []string{event.Name}, Mode: event.Mode, Session: event.Session,
			Owner: event.Owner,
		}
		j.acquires[event.Waiter] = &acquire{Command: c, id: event.Waiter}
	}
	return j.acquires[event.Waiter]
}

func without(list []*acquire, id string) []*acquire {
	return slices.DeleteFunc(list, func(a *acquire) bool { return a.id == id })
}

// begin records a new holder. It drops conflicting reservations, because an operator can clear one
// without an event.
func (j *Judge) begin(entry Entry, n *name, event Event) {
	j.arrived[event.Name] = append(j.arrived[event.Name], event)
	if event.Mode == "" {
		n.value = true
		return
	}
	a := j.acquire(event)
	n.queue = without(n.queue, a.id)
	if n.successor == a.id {
		n.successor = ""
	}
	n.holders = slices.DeleteFunc(n.holders, func(other *acquire) bool {
		return other.stage == kept && !compatible(&a.Command, other)
	})
	n.holders = append(n.holders, a)
	a.stage, a.since, a.deadline = holding, entry.NowMS, 0
}

// end removes a holder from a name.
func (n *name) end(event Event) {
	if event.Mode == "" {
		n.value = false
		return
	}
	n.holders = without(n.holders, event.Waiter)
}

// prune drops the acquires that no name refers to.
func (j *Judge) prune() {
	leaving := j.leaving
	j.leaving = nil
	for _, a := range leaving {
		if !slices.ContainsFunc(a.Names, func(text string) bool { return j.name(text).has(a) }) {
			delete(j.acquires, a.id)
		}
		for _, text := range a.Names {
			if n := j.name(text); !n.value && len(n.holders)+len(n.queue) == 0 {
				delete(j.names, text)
			}
		}
	}
}

func (n *name) has(a *acquire) bool {
	return slices.Contains(n.queue, a) || slices.Contains(n.holders, a)
}

// free removes a reservation from its names.
func (j *Judge) free(a *acquire) {
	for _, text := range a.Names {
		n := j.name(text)
		n.holders = without(n.holders, a.id)
	}
	j.leaving = append(j.leaving, a) // pruned with the next entry
}

// acknowledge frees a reservation that lasted until the holder acknowledged its loss.
func (j *Judge) acknowledge(event Event) {
	a := j.acquires[event.Waiter]
	if a != nil && a.stage == kept && a.Delay == 0 && a.AtLeast == 0 && a.Session != "" {
		j.free(a)
	}
}

// isAlive reports whether a session is alive. Unknown sessions and the empty ID count as alive.
func (j *Judge) isAlive(id string, now int64) bool {
	known := j.sessions[id]
	return known == nil || !known.ended && (known.deadline == 0 || known.deadline > now)
}

// sortedKeys returns the keys of a map in order.
func sortedKeys[K cmp.Ordered, V any](of map[K]V) []K { return slices.Sorted(maps.Keys(of)) }
