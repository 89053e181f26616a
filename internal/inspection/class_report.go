package inspection

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
)

// nearlyExpiredPercent is the use of a TTL from which on a class gets a warning.
const nearlyExpiredPercent = 80

// Class summarizes the recorded holds of a class of locks. Its three parts are evicted separately.
type Class struct {
	Name     string
	Ended    EndedHolds
	Overruns ClassOverruns
	Unending UnendingHolds
}

// EndedHolds describes the holds in the history. Times are in milliseconds.
type EndedHolds struct {
	Count, Expired, WithoutTTL int
	Since                      command.Instant // start of the oldest
	MedianMs, P99Ms, MaxMs     int64
	MedianTTLMs                int64
	// UsedPercent is the most of its TTL that a hold used up without expiring.
	UsedPercent int
}

// ClassOverruns describes the overruns.
type ClassOverruns struct {
	Count       int
	Overlaps    int // with a successor
	Deletes     int
	UsedPercent int64
	// These describe the holder that went longest without a renewal.
	NeededMs, TTLMs int64
	Reason          string
}

// UnendingHolds describes the locks that are held now without a TTL.
type UnendingHolds struct {
	Count    int
	Name     []byte // of the oldest
	Database uint8
	Since    command.Instant
}

// Advice returns one sentence about the class's most serious problem, and its level: "bad", "warn"
// or "good".
func (c *Class) Advice() (level, sentence string) {
	switch o := &c.Overruns; {
	case o.Deletes > 0:
		return "bad", "A late holder deleted its successor's lock, so raise the TTL, and release " +
			"with a script that compares the value instead of a plain DEL."
	case o.Reason == fsm.ReasonMaxHold:
		return "bad", fmt.Sprintf("A holder needed %s with a maximum hold time of %s, so raise that "+
			"limit or stop the work when the lock ends.", span(o.NeededMs), span(o.TTLMs))
	case o.Reason == fsm.ReasonSessionEnded:
		return "bad", fmt.Sprintf("A holder's session went %s without a renewal, so look for pauses "+
			"and network faults, or raise its TTL of %s.", span(o.NeededMs), span(o.TTLMs))
	case o.Count > 0:
		return "bad", fmt.Sprintf("A holder needed %s with a TTL of %s, so renew the lock while "+
			"working, or raise the TTL to %s.", span(o.NeededMs), span(o.TTLMs),
			span((2*o.NeededMs+999)/1000*1000))
	case c.WithoutTTL() > 0:
		return "warn", "Set a TTL, because a lock without one stays taken if its holder crashes."
	case c.Ended.UsedPercent >= nearlyExpiredPercent:
		return "warn", fmt.Sprintf("A holder used %d%% of its TTL, so raise the TTL or renew earlier.",
			c.Ended.UsedPercent)
	case c.Ended.Expired > 0:
		return "warn", "Locks expired without a release, so look for crashed holders, unless these " +
			"keys are meant to expire."
	}
	return "good", "All holds ended well within their TTL."
}

// UsedPercent returns the most of its TTL that a holder needed, including late holders.
func (c *Class) UsedPercent() int64 {
	return max(int64(c.Ended.UsedPercent), c.Overruns.UsedPercent)
}

// WithoutTTL counts the current and past holds that had no TTL.
func (c *Class) WithoutTTL() int { return c.Unending.Count + c.Ended.WithoutTTL }

func span(ms int64) time.Duration {
	d := time.Duration(ms) * time.Millisecond
	switch {
	case d >= 10*time.Second:
		return d.Round(time.Second)
	case d >= time.Second:
		return d.Round(100 * time.Millisecond)
	}
	return d
}

// compareClasses puts the classes that need attention first.
func compareClasses(a, b Class) int {
	warns := func(c *Class) int {
		return min(1, c.WithoutTTL()+c.Ended.Expired+c.Ended.UsedPercent/nearlyExpiredPercent)
	}
	return cmp.Or(cmp.Compare(b.Overruns.Count, a.Overruns.Count), cmp.Compare(warns(&b), warns(&a)),
		strings.Compare(a.Name, b.Name))
}

// addClass takes each part from the member that knows most, since all see the same holds.
func (r *HoldReport) addClass(other Class) {
	at := slices.IndexFunc(r.Classes, func(c Class) bool { return c.Name == other.Name })
	if at < 0 {
		r.Classes = append(r.Classes, other)
		return
	}
	known := &r.Classes[at]
	if other.Ended.Count > known.Ended.Count {
		known.Ended = other.Ended
	}
	if other.Overruns.Count > known.Overruns.Count {
		known.Overruns = other.Overruns
	}
	if other.Unending.Count > known.Unending.Count {
		known.Unending = other.Unending
	}
}

// classTotals accumulates a Class.
type classTotals struct {
	Class
	held, ttls []int64
}

type classTable map[string]*classTotals

func (t classTable) of(name string) *classTotals {
	var buffer [MaxClassBytes]byte
	class := AppendClass(buffer[:0], name)
	if t[string(class)] == nil && len(t) >= MaxClasses {
		class = append(class[:0], OtherClass...)
	}
	totals := t[string(class)]
	if totals == nil {
		totals = &classTotals{Class: Class{Name: string(class)}}
		t[totals.Name] = totals
	}
	return totals
}

// ofClasses computes the classes from single holds, so they reveal nothing about other names.
func (h *Holds) ofClasses(matches func(name string) bool) *HoldReport {
	h.scanning.Lock()
	defer h.scanning.Unlock()
	report, unending, blocks := h.copyAll()
	classes := classTable{}
	report.Overruns = slices.DeleteFunc(report.Overruns,
		func(o Overrun) bool { return !matches(string(o.Name)) })
	for i := range report.Overruns {
		classes.of(string(report.Overruns[i].Name)).Overruns.add(&report.Overruns[i])
	}
	for _, hold := range unending {
		if name := string(hold.Name); matches(name) {
			total := &classes.of(name).Unending
			if total.Count++; total.Count == 1 || hold.Since < total.Since {
				total.Name, total.Database, total.Since = hold.Name, hold.Database, hold.Since
			}
		}
	}
	for _, b := range blocks {
		texts := string(b.texts)
		for i := range b.rows {
			r := &b.rows[i]
			if name := texts[r.bounds[textName]:r.bounds[textName+1]]; matches(name) {
				classes.of(name).add(r, isExpiry(string(b.text(r, textReason))))
			}
		}
	}
	for _, totals := range classes {
		report.Classes = append(report.Classes, totals.finish())
	}
	return report
}

func (h *Holds) copyAll() (report *HoldReport, unending []UnendingHolds, blocks []block) {
	h.mu.Lock()
	defer h.mu.Unlock()
	report = &HoldReport{Since: h.since}
	for r := range h.records.queues[stageOverrun].all {
		report.Overruns = append(report.Overruns, h.export(r))
	}
	for r := range h.records.queues[stageHeld].all {
		if r.deadline == 0 {
			unending = append(unending, UnendingHolds{1, slices.Clone(r.Name), r.Database, r.Hold.Since})
		}
	}
	return report, unending, slices.Concat(h.history.blocks[:]...)
}

func (c *ClassOverruns) add(o *Overrun) {
	c.Count, c.Overlaps = c.Count+1, c.Overlaps+min(o.SuccessorCount, 1)
	if o.Action == LateDelete {
		c.Deletes++
	}
	needed := o.Hold.TTLMs + o.LateMs()
	c.UsedPercent = max(c.UsedPercent, 100*needed/max(o.Hold.TTLMs, 1))
	if needed > c.NeededMs {
		c.NeededMs, c.TTLMs, c.Reason = needed, o.Hold.TTLMs, o.Hold.Reason
	}
}

func (t *classTotals) add(r *row, expired bool) {
	ended := &t.Ended
	ended.Count, ended.Since = ended.Count+1, min(cmp.Or(ended.Since, r.since), r.since)
	t.held = append(t.held, int64(r.ended-r.since))
	if r.ttlMs == 0 {
		ended.WithoutTTL++
	} else {
		t.ttls = append(t.ttls, r.ttlMs)
	}
	if expired {
		ended.Expired++
	} else {
		ended.UsedPercent = max(ended.UsedPercent, int(r.used))
	}
}

func (t *classTotals) finish() Class {
	slices.Sort(t.held)
	slices.Sort(t.ttls)
	ended := &t.Ended
	ended.MedianMs, ended.P99Ms = percentile(t.held, 50), percentile(t.held, 99)
	ended.MaxMs, ended.MedianTTLMs = percentile(t.held, 100), percentile(t.ttls, 50)
	return t.Class
}

// percentile uses the nearest rank. It returns 0 for no values.
func percentile(sorted []int64, percent int) int64 {
	if len(sorted) == 0 {
		return 0
	}
	return sorted[(len(sorted)*percent+99)/100-1]
}
