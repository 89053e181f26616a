package locktest

import (
	"fmt"
	"slices"
	"time"

	"github.com/coordd/coordd/test/jepsen-lite/report"
)

// maxHoldCommands limits the commands that a timeline lists for one hold.
const maxHoldCommands = 8

// timeline collects the holds around an overlap, and the lines and commands that led to it.
func (r *record) timeline(o overlap) *report.LockTimeline {
	t := &report.LockTimeline{Start: r.start, From: o.at, Until: o.at}
	var shown []command
	for _, i := range []int{o.stale, o.other} {
		h, commands := r.holds[i], r.commandsOfHold(i)
		t.From, t.Until = min(t.From, h.begin), max(t.Until, h.end)
		if len(commands) > 0 {
			t.From = min(t.From, commands[0].sent)
		}
		t.Events = append(t.Events, r.holdEvents(h)...)
		t.Events = append(t.Events, r.mergedEvents(commands)...)
		shown = append(shown, commands...)
		lease := r.lease(i, o.at)
		if expiry := lease.earliest + lease.ttl; lease.ttl > 0 && expiry < h.end {
			t.Events = append(t.Events, r.event(expiry, h.worker, "(its TTL runs out)"))
		}
	}
	if o.deletion != nil {
		t.Events, shown = append(t.Events, r.commandEvent(*o.deletion)), append(shown, *o.deletion)
	}
	t.Events = append(t.Events, r.otherWrites(o, t.From, shown)...)
	notesFrom := t.From
	for _, one := range r.injections {
		if one.from <= t.Until && one.until >= t.From {
			t.Faults = append(t.Faults, report.Fault{
				Name: one.name, From: one.from, Until: one.until, Did: []string{one.about},
			})
			notesFrom = min(notesFrom, one.from)
		}
	}
	for _, n := range r.notes {
		if n.at >= notesFrom && n.at <= t.Until {
			t.Events = append(t.Events, r.event(n.at, report.Harness, n.text))
		}
	}
	sortEvents(t.Events)
	for i, event := range t.Events {
		t.Events[i].Overlaps = event.At == time.Duration(o.at-r.start)
	}
	t.Holds = r.held()
	return t
}

// otherWrites returns the commands of all workers that can have changed the lock before an overlap,
// except those that are already shown. That includes commands that were sent before from and
// answered after it.
func (r *record) otherWrites(o overlap, from int64, shown []command) []report.LockEvent {
	commands := slices.Clone(r.commandsBetween(from-int64(r.ttl), o.at))
	return r.mergedEvents(slices.DeleteFunc(commands, func(c command) bool {
		return max(c.sent, c.answered) < from || !r.lock.mayChange(c) || slices.Contains(shown, c)
	}))
}

// commandsOfHold returns the commands that acquired and renewed the lock of hold i.
func (r *record) commandsOfHold(i int) []command {
	h, from := r.holds[i], r.holds[i].begin
	if read, _, found := r.checkBefore(i); found {
		from = read.sent
	} else if grants := r.grants(i); grants != nil {
		from = grants[0].sent
	} else if before := r.before(i); before != nil {
		from = before[max(0, len(before)-3)].sent
	}
	return slices.DeleteFunc(r.commandsOf(h.worker, from, h.end), command.isHandshake)
}

// mergedEvents returns one event for each series of equal commands of a worker. Of a long list, it
// keeps the beginning and the end.
func (r *record) mergedEvents(commands []command) (events []report.LockEvent) {
	for len(commands) > 0 {
		count, succeeded := 0, 0
		for ; count < len(commands) && commands[count].text == commands[0].text &&
			commands[count].worker == commands[0].worker; count++ {
			if commands[count].succeeded() {
				succeeded++
			}
		}
		event := r.commandEvent(commands[0])
		if count > 1 {
			event.Text = fmt.Sprintf("%s → %d of %d succeeded", commands[0].text, succeeded, count)
		}
		events, commands = append(events, event), commands[count:]
	}
	if omitted := len(events) - maxHoldCommands; omitted > 1 {
		const gap = maxHoldCommands / 2
		events[gap].Text = "(further commands are in " + EventsFile + ")"
		events = slices.Delete(events, gap+1, gap+omitted)
	}
	return events
}
