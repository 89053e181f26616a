package inspection

import (
	"cmp"
	"math"
	"slices"
	"sort"

	"github.com/coordd/coordd/fsm/command"
)

// maxClockChanges limits a Clock. Beyond it, the smallest corrections are forgotten.
const maxClockChanges = 256

// Clock converts past instants to Unix time. Replicated time stops during an outage, so the current
// offset is wrong for everything before one. The changes are oldest first, and never modified.
type Clock []ClockChange

// ClockChange is the offset that applies from an instant on, in milliseconds.
type ClockChange struct {
	From   command.Instant `json:"from"`
	Offset int64           `json:"offset"`
}

// note records the offset after an entry. previous is the time of the entry before it.
func (c *Clock) note(previous, now command.Instant, offset int64) {
	if n := len(*c); offset != 0 && (n == 0 || (*c)[n-1].Offset != offset) {
		*c = append(slices.Clip(*c), ClockChange{max(now, previous+1), offset}).bounded()
	}
}

func (c Clock) bounded() Clock {
	if len(c) <= maxClockChanges {
		return c
	}
	at, smallest := 0, math.Inf(1)
	for i := 1; i < len(c)-1; i++ {
		if step := math.Abs(float64(c[i].Offset - c[i-1].Offset)); step < smallest {
			at, smallest = i, step
		}
	}
	return slices.Delete(c, at, at+1)
}

// UnixMs returns the Unix time of an instant, and 0 for the instant 0. Before the first change, the
// result is too late by the length of the outages in between.
func (c Clock) UnixMs(at command.Instant) int64 {
	if len(c) == 0 || at == 0 {
		return int64(at)
	}
	next := sort.Search(len(c), func(i int) bool { return c[i].From > at })
	return int64(at) + c[max(next-1, 0)].Offset
}

// instant returns the first instant that is not before a Unix time.
func (c Clock) instant(unixMs int64) command.Instant {
	for i, change := range c {
		at := command.Instant(unixMs - change.Offset)
		if i > 0 {
			at = max(at, change.From)
		}
		if i == len(c)-1 || at < c[i+1].From {
			return max(at, 0)
		}
	}
	return command.Instant(unixMs)
}

func (c Clock) merge(other Clock) Clock {
	merged := slices.Concat(c, other)
	slices.SortStableFunc(merged, func(a, b ClockChange) int { return cmp.Compare(a.From, b.From) })
	return slices.Compact(merged)
}

// Clock returns the clock of the entries that this member has applied.
func (h *Holds) Clock() Clock {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.clock
}

// MergeClocks returns the clock of all members, which may reach further back than that of one.
func MergeClocks(reports []Report) (merged Clock) {
	for i := range reports {
		merged = merged.merge(reports[i].Clock)
	}
	return merged
}
