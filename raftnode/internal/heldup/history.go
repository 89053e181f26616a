package heldup

import (
	"sort"
	"time"

	"github.com/coordd/coordd/internal/pause"
)

const (
	// maxSamples covers ten minutes in which the process runs.
	maxSamples = int(10 * time.Minute / pause.Interval)
	// maxGap is the longest time between two samples that counts as running. It is well below
	// pause.LongThreshold, so the leader never counts a pause that it has shared with a sender.
	maxGap = pause.LongThreshold / 2
)

// sample is the position of this node's log at one time.
type sample struct {
	at              time.Duration
	ran             time.Duration // for how long the process had run by then
	stored, applied uint64
}

// history has the recent samples, oldest first. Tracker.mu guards the history, and only addSample
// changes it.
//
// Invariants:
//   - There are at most maxSamples samples.
//   - at, ran and stored never fall from one sample to the next. When the log gets shorter,
//     addSample lowers stored in the earlier samples.
//   - Between two samples, ran grows as much as at if they are at most maxGap apart. Otherwise the
//     process was paused, and ran does not grow.
type history []sample

func (h *history) addSample(at time.Duration, stored, applied uint64) {
	old := *h
	// A new leader has removed entries, and may use their indexes for new grants.
	for i := len(old) - 1; i >= 0 && old[i].stored > stored; i-- {
		old[i].stored = stored
	}
	next := sample{at: at, ran: old.runningTime(at), stored: stored, applied: applied}
	*h = append(old[max(0, len(old)+1-maxSamples):], next)
}

// countUntil returns the number of samples that are not later than at.
func (h *history) countUntil(at time.Duration) int {
	return sort.Search(len(*h), func(i int) bool { return (*h)[i].at > at })
}

// runningTime returns for how long the process had run at a time. Time before the oldest sample
// does not count.
func (h *history) runningTime(at time.Duration) time.Duration {
	samples, count := *h, h.countUntil(at)
	switch {
	case len(samples) == 0:
		return 0
	case count == 0:
		return samples[0].ran
	}
	before, gapEnd := samples[count-1], at
	if count < len(samples) {
		gapEnd = samples[count].at
	}
	if gapEnd-before.at > maxGap {
		return before.ran
	}
	return before.ran + at - before.at
}

// storedAfter returns the end of the log in the first sample after a time, or 0 if the history does
// not cover that time.
func (h *history) storedAfter(at time.Duration) uint64 {
	if count := h.countUntil(at); count > 0 && count < len(*h) {
		return (*h)[count].stored
	}
	return 0
}

// appliedBy returns an index that was applied at a time, or 0 if the history begins later.
func (h *history) appliedBy(at time.Duration) uint64 {
	if count := h.countUntil(at); count > 0 {
		return (*h)[count-1].applied
	}
	return 0
}
