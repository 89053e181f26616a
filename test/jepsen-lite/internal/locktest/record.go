package locktest

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"sort"
	"time"

	"github.com/coordd/coordd/test/jepsen-lite/report"
)

// record is what happened in a trial. Its instants are those of history.Now, and its lists are in
// the order of their start.
type record struct {
	system     string
	start      int64
	ttl        time.Duration // 0 if it is unknown
	planned    []string      // the names of the faults
	holds      []hold
	commands   []command
	injections []injection
	notes      []note
	problem    string // why the trial ended early
}

// injection is one occurrence of a fault. It lasts until the workers have recovered.
type injection struct {
	fault
	from, until int64
	hit         bool
}

// note is an action of the harness.
type note struct {
	at   int64
	text string
}

// faultBetween returns the last fault that was in progress during an interval, or the zero fault.
func (r *record) faultBetween(from, until int64) fault {
	for _, one := range slices.Backward(r.injections) {
		if one.from <= until && one.until >= from {
			return one.fault
		}
	}
	return fault{}
}

// commandsBetween returns the commands that were sent during an interval.
func (r *record) commandsBetween(from, until int64) []command {
	index := func(at int64) int {
		return sort.Search(len(r.commands), func(i int) bool { return r.commands[i].sent >= at })
	}
	return r.commands[index(from):index(max(from, until+1))]
}

func (r *record) commandsOf(worker string, from, until int64) []command {
	return slices.DeleteFunc(slices.Clone(r.commandsBetween(from, until)), func(c command) bool {
		return c.worker != worker
	})
}

// previousEnd returns when the worker of hold i ended its previous hold.
func (r *record) previousEnd(i int) int64 {
	for _, h := range slices.Backward(r.holds[:i]) {
		if h.worker == r.holds[i].worker {
			return h.end
		}
	}
	return r.start
}

// lastGrant returns the last command that had acquired or renewed the lock of hold i at an instant.
// If there is none, it returns an empty command at the start of the hold.
func (r *record) lastGrant(i int, at int64) command {
	h := r.holds[i]
	for _, c := range slices.Backward(r.commandsOf(h.worker, r.previousEnd(i), at)) {
		if c.maySetTTL() && c.succeeded() && c.answered <= at {
			return c
		}
	}
	return command{sent: h.begin, answered: h.begin}
}

// checkBefore returns the read with which a worker found the lock free before a SET without NX.
func (r *record) checkBefore(i int) (read, set command, found bool) {
	h := r.holds[i]
	var last command
	for _, c := range r.commandsOf(h.worker, r.previousEnd(i), h.begin) {
		switch {
		case c.isRead():
			last = c
		case c.is("SET", "SETEX", "PSETEX") && !c.conditional && c.reply == "OK" && c.key == last.key:
			read, set, found = last, c, true
		}
	}
	return read, set, found
}

// release returns the first command after hold i that can release a lock and was not an error.
func (r *record) release(i int) (command, bool) {
	h := r.holds[i]
	if h.wrote {
		for _, c := range r.commandsOf(h.worker, h.end, h.end+int64(cmp.Or(r.ttl, assumedTTL))) {
			if c.mayRelease() && !c.failed {
				return c, true
			}
		}
	}
	return command{}, false
}

func (r *record) event(at int64, who, text string) report.LockEvent {
	return report.LockEvent{At: time.Duration(at - r.start), Who: who, Text: text}
}

func (r *record) commandEvent(c command) report.LockEvent {
	return r.event(c.sent, c.worker, c.text+" → "+cmp.Or(c.reply, "no reply")+" from "+c.server)
}

func (r *record) holdEvents(h hold) []report.LockEvent {
	begin, end := "begin", "end"
	if h.token != 0 {
		begin = fmt.Sprint("begin ", h.token)
	}
	if !h.wrote {
		end = "(killed)"
	}
	return []report.LockEvent{r.event(h.begin, h.worker, begin), r.event(h.end, h.worker, end)}
}

func sortEvents(events []report.LockEvent) {
	slices.SortStableFunc(events, func(a, b report.LockEvent) int { return cmp.Compare(a.At, b.At) })
}

// writeEvents writes all lines, commands and faults in the order in which they happened.
func (r *record) writeEvents(w io.Writer) error {
	var events []report.LockEvent
	for _, h := range r.holds {
		events = append(events, r.holdEvents(h)...)
	}
	for _, c := range r.commands {
		events = append(events, r.commandEvent(c))
	}
	for _, n := range r.notes {
		events = append(events, r.event(n.at, report.Harness, n.text))
	}
	sortEvents(events)
	for _, event := range events {
		if _, err := fmt.Fprintln(w, event); err != nil {
			return err
		}
	}
	return nil
}
