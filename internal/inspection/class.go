package inspection

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
)

const (
	// nearlyExpiredPercent is the use of a TTL from which on a class gets a warning.
	nearlyExpiredPercent = 80
	maxExampleBytes      = 96
)

// Class summarizes the holds of a class of locks.
type Class struct {
	Name string
	// Since is the time from which on the counts are complete; 0 if that is unknown.
	Since command.Instant
	Counted
	Unending UnendingHolds
	// Unfollowed counts the holds whose end is unknown, because there was no room to follow them.
	Unfollowed int
}

// Counted is what can be summed over the records of a class.
type Counted struct {
	Ended    EndedHolds
	Overruns ClassOverruns
	Worst    Example
}

// EndedHolds describes the holds that have ended. Times are in milliseconds.
type EndedHolds struct {
	Count, Expired, WithoutTTL int
	Deleted                    int // or overwritten
	Forced                     int
	Unchecked                  int             // see Hold.Unchecked
	Since                      command.Instant // start of the oldest
	MaxMs                      int64
	// UsedPercent is the most of its TTL that a hold used up without expiring.
	UsedPercent int
	// The percentiles are those of the Sampled newest holds.
	Sampled                      int
	MedianMs, P99Ms, MedianTTLMs int64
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
	Renews          bool
}

// UnendingHolds describes the locks that are held now without a TTL.
type UnendingHolds struct {
	Count    int
	Name     []byte // of the oldest
	Database uint8
	Since    command.Instant
}

// problem is what advice is about. A higher one is more serious. The values are saved and sent.
type problem uint8

const (
	problemNone problem = 10 * iota
	problemUnfollowed
	problemUnchecked
	problemForced
	problemExpired
	problemNearlyExpired
	problemNoTTL
	problemDeleted
	problemOverrun
	problemLateDelete
)

// Example is the lock with the most serious problem.
type Example struct {
	Problem problem
	Weight  int64 // decides between equal problems
	Name    []byte
	// Last is when any lock of the class last had this problem; 0 in the records of older builds.
	Last command.Instant
}

func (e *Example) consider(other Example) {
	if other.Problem < e.Problem || other.Problem == problemNone {
		return
	}
	worse := other.Problem > e.Problem
	if worse || other.Last > e.Last {
		e.Last = other.Last
	}
	if worse || other.Weight > e.Weight {
		name := other.Name
		if len(name) > maxExampleBytes {
			name = append(name[:maxExampleBytes-3:maxExampleBytes-3], "..."...)
		}
		e.Problem, e.Weight = other.Problem, other.Weight
		if string(name) != string(e.Name) {
			e.Name = append([]byte(nil), name...)
		}
	}
}

func (r *row) withoutTTL() bool { return r.ttlMs == 0 && r.flags&rowAdopted == 0 }

func (r *row) problem() problem {
	switch ending := r.flags.ending(); {
	case ending == endDeleted:
		return problemDeleted
	case r.withoutTTL():
		return problemNoTTL
	case ending == endExpired:
		return problemExpired
	case r.used >= nearlyExpiredPercent:
		return problemNearlyExpired
	case ending == endForced:
		return problemForced
	case r.flags&rowUnchecked != 0:
		return problemUnchecked
	}
	return problemNone
}

func (c *Counted) addRow(r *row, name []byte) {
	e := &c.Ended
	e.Count, e.Since = e.Count+1, earliest(e.Since, r.since)
	e.MaxMs = max(e.MaxMs, int64(r.ended-r.since))
	if r.flags.ending() != endExpired {
		e.UsedPercent = max(e.UsedPercent, int(r.used))
	}
	p, weight := r.problem(), int64(r.ended)
	if p == problemNone {
		return
	}
	if p == problemNearlyExpired {
		weight = int64(r.used)
	}
	c.Worst.consider(Example{p, weight, name, r.ended})
	e.Expired += one(r.flags.ending() == endExpired)
	e.Deleted += one(r.flags.ending() == endDeleted)
	e.Forced += one(r.flags.ending() == endForced)
	e.Unchecked += one(r.flags&rowUnchecked != 0)
	e.WithoutTTL += one(r.withoutTTL())
}

func (c *Counted) addOverrun(o *Overrun) {
	single := Counted{Overruns: ClassOverruns{
		Count: 1, Overlaps: min(o.SuccessorCount, 1), Deletes: one(o.Action == LateDelete),
		NeededMs: o.neededMs(), TTLMs: o.Hold.TTLMs, Reason: o.Hold.Reason, Renews: o.Renews,
	}}
	single.Overruns.UsedPercent = 100
	if o.Hold.TTLMs > 0 {
		single.Overruns.UsedPercent = 100 * o.neededMs() / o.Hold.TTLMs
	}
	single.Worst = Example{problemOverrun, o.neededMs(), o.Name, o.At}
	if o.Action == LateDelete {
		single.Worst.Problem = problemLateDelete
	}
	c.add(&single)
}

// add adds the counts of other records.
func (c *Counted) add(other *Counted) { c.combine(other, func(a, b int) int { return a + b }) }

// combine uses join for each count, and takes the extremes of everything else.
func (c *Counted) combine(other *Counted, join func(a, b int) int) {
	e, f := &c.Ended, &other.Ended
	e.Count, e.WithoutTTL = join(e.Count, f.Count), join(e.WithoutTTL, f.WithoutTTL)
	e.Expired, e.Deleted = join(e.Expired, f.Expired), join(e.Deleted, f.Deleted)
	e.Forced, e.Unchecked = join(e.Forced, f.Forced), join(e.Unchecked, f.Unchecked)
	e.Since, e.MaxMs = earliest(e.Since, f.Since), max(e.MaxMs, f.MaxMs)
	e.UsedPercent = max(e.UsedPercent, f.UsedPercent)
	if f.Sampled > e.Sampled {
		e.Sampled, e.MedianMs, e.P99Ms, e.MedianTTLMs = f.Sampled, f.MedianMs, f.P99Ms, f.MedianTTLMs
	}
	o, p := &c.Overruns, &other.Overruns
	if p.Count > 0 && (o.Count == 0 || p.NeededMs > o.NeededMs) {
		o.NeededMs, o.TTLMs, o.Reason, o.Renews = p.NeededMs, p.TTLMs, p.Reason, p.Renews
	}
	o.Count, o.Overlaps = join(o.Count, p.Count), join(o.Overlaps, p.Overlaps)
	o.Deletes, o.UsedPercent = join(o.Deletes, p.Deletes), max(o.UsedPercent, p.UsedPercent)
	c.Worst.consider(other.Worst)
}

// merge adds what another member knows about the same holds. Either may have missed some, so a
// problem that one has seen is never lost.
func (c *Class) merge(other *Class) {
	c.combine(&other.Counted, func(a, b int) int { return max(a, b) })
	c.Since, c.Unfollowed = earliest(c.Since, other.Since), max(c.Unfollowed, other.Unfollowed)
	if other.Unending.Count > c.Unending.Count {
		c.Unending = other.Unending
	}
}

// problem uses the counts, because the stored records of older builds have no example.
func (c *Class) problem() problem {
	switch e := &c.Ended; {
	case c.Overruns.Deletes > 0:
		return problemLateDelete
	case c.Overruns.Count > 0:
		return problemOverrun
	case e.Deleted > 0:
		return problemDeleted
	case c.WithoutTTL() > 0:
		return problemNoTTL
	case e.UsedPercent >= nearlyExpiredPercent:
		return problemNearlyExpired
	case e.Expired > 0:
		return problemExpired
	case e.Forced > 0:
		return problemForced
	case e.Unchecked > 0:
		return problemUnchecked
	case c.Unfollowed > 0:
		return problemUnfollowed
	}
	return problemNone
}

// LastCause returns when the problem that Advice describes last occurred, or 0 if that is unknown.
func (c *Class) LastCause() command.Instant {
	if c.Worst.Problem != c.problem() {
		return 0
	}
	return c.Worst.Last
}

// Advice returns one sentence about the class's most serious problem, and its level: "bad", "warn"
// or "good".
func (c *Class) Advice() (level, sentence string) {
	p, lock := c.problem(), "a lock"
	if c.Worst.Problem == p {
		lock = string(c.Worst.Name)
	}
	switch p {
	case problemLateDelete:
		return "bad", "A late holder of " + lock + " deleted its successor's lock, so raise the " +
			"TTL, and release with a script that compares the value instead of a plain DEL."
	case problemOverrun:
		return "bad", c.Overruns.advice(lock)
	case problemDeleted:
		return "warn", "A request that did not identify the holder deleted or overwrote " + lock +
			", which may have admitted a second holder, so release and renew only with a script " +
			"that compares the value."
	case problemNoTTL:
		return "warn", "Set a TTL for " + lock + ", because a lock without one stays taken if its " +
			"holder crashes."
	case problemNearlyExpired:
		return "warn", fmt.Sprintf("A holder of %s used %d%% of its TTL, so raise the TTL or renew "+
			"earlier.", lock, c.Ended.UsedPercent)
	case problemExpired:
		return "warn", "A hold of " + lock + " expired without a release, so check whether its " +
			"holder had crashed or was still working, unless the key is meant to expire."
	case problemForced:
		return "warn", "An operator ended a hold of " + lock + ", so check that its holder had stopped."
	case problemUnchecked:
		return "warn", "A plain DEL released " + lock + " after another attempt was refused, and " +
			"either task may have sent it, so release with a script that compares the value."
	case problemUnfollowed:
		return "warn", "Too many locks were held at once to follow them all, so it is unknown how " +
			"some of these ended."
	case problemNone:
	}
	return "good", "All holds were released well within their TTL."
}

func (o *ClassOverruns) advice(lock string) string {
	needed, ttl, enough := span(o.NeededMs), span(o.TTLMs), span((2*o.NeededMs+999)/1000*1000)
	switch {
	case o.TTLMs == 0:
		return fmt.Sprintf("A holder of %s was %s late, so renew the lock while working, or raise "+
			"its TTL.", lock, needed)
	case o.Reason == fsm.ReasonMaxHold:
		return fmt.Sprintf("A holder of %s needed %s with a maximum hold time of %s, so raise that "+
			"limit or stop the work when the lock ends.", lock, needed, ttl)
	case o.Renews || o.Reason == fsm.ReasonSessionEnded:
		return fmt.Sprintf("A holder of %s went %s without a renewal, so look for pauses and network "+
			"faults, or raise its TTL from %s to %s.", lock, needed, ttl, enough)
	}
	return fmt.Sprintf("A holder of %s needed %s with a TTL of %s, so renew the lock while working, "+
		"or raise the TTL to %s.", lock, needed, ttl, enough)
}

// UsedPercent returns the most of its TTL that a holder needed, including late holders.
func (c *Class) UsedPercent() int64 {
	return max(int64(c.Ended.UsedPercent), c.Overruns.UsedPercent)
}

// WithoutTTL counts the current and past holds that had no TTL.
func (c *Class) WithoutTTL() int { return c.Unending.Count + c.Ended.WithoutTTL }

// compareClasses puts the classes that need attention first.
func compareClasses(a, b Class) int {
	return cmp.Or(cmp.Compare(b.Overruns.Count, a.Overruns.Count),
		cmp.Compare(one(b.problem() != problemNone), one(a.problem() != problemNone)),
		strings.Compare(a.Name, b.Name))
}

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

// earliest ignores the instant 0, which means unknown.
func earliest(a, b command.Instant) command.Instant { return min(cmp.Or(a, b), cmp.Or(b, a)) }

func one(condition bool) int {
	if condition {
		return 1
	}
	return 0
}
