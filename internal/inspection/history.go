package inspection

import (
	"sync"
	"time"
)

const (
	// SampleInterval is how often a node adds a sample to its history.
	SampleInterval = 5 * time.Second
	// MaxWindow is how long samples are kept.
	MaxWindow = 6 * time.Hour
	// Points is the number of points in a series.
	Points = 60

	firstBucket = 100 * time.Microsecond
)

// Histogram counts durations. Bucket i ends at 100 µs times 2 to the power of i, as in the node's
// Prometheus histograms. The last bucket has no end.
type Histogram [16]int64

// Count returns the number of durations.
func (h *Histogram) Count() (count int64) {
	for _, n := range h {
		count += n
	}
	return count
}

// Quantile interpolates within a bucket, as Prometheus does. It returns 0 without any duration.
func (h *Histogram) Quantile(q float64) time.Duration {
	rank := q * float64(h.Count())
	var lower time.Duration
	for i, n := range h[:len(h)-1] {
		upper := firstBucket << i
		if n > 0 && rank <= float64(n) {
			return lower + time.Duration(float64(upper-lower)*rank/float64(n))
		}
		rank, lower = rank-float64(n), upper
	}
	if h[len(h)-1] == 0 {
		return 0
	}
	return lower
}

// Counts are counters of a node, either since its start or within a period.
type Counts struct {
	Commands, Grants, Queued, Losses, Conflicts int64
	Commit, Sync                                Histogram
}

func (c *Counts) add(other *Counts, sign int64) {
	c.Commands += sign * other.Commands
	c.Grants += sign * other.Grants
	c.Queued += sign * other.Queued
	c.Losses += sign * other.Losses
	c.Conflicts += sign * other.Conflicts
	for i := range c.Commit {
		c.Commit[i] += sign * other.Commit[i]
		c.Sync[i] += sign * other.Sync[i]
	}
}

// Point sums the samples of one step of a series.
type Point struct {
	Span   time.Duration // covered by samples; 0 if there is none
	Memory int64         // of the state at the end, in bytes
	Counts
}

type sample struct {
	end time.Time
	Point
}

// History keeps a node's samples for MaxWindow. The zero value is ready for use. It is safe for
// concurrent use.
type History struct {
	mu      sync.Mutex
	samples []sample // oldest first
	last    time.Time
	totals  Counts // at last
}

// Add records the growth of the counters since the previous call. The first call only sets the
// baseline.
func (h *History) Add(now time.Time, totals Counts, memory int64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !h.last.IsZero() && now.After(h.last) {
		s := sample{now, Point{Span: now.Sub(h.last), Memory: memory, Counts: totals}}
		s.add(&h.totals, -1)
		h.samples = append(h.samples, s)
	}
	h.last, h.totals = now, totals
	if len(h.samples) > int(MaxWindow/SampleInterval) {
		h.samples = h.samples[1:]
	}
}

// series returns Points points of the given step, of which the last ends at end.
func (h *History) series(end time.Time, step time.Duration) []Point {
	points := make([]Point, Points)
	h.mu.Lock()
	defer h.mu.Unlock()
	for i := range h.samples {
		s := &h.samples[i]
		// A sample is taken just after the end of its interval, so its middle decides.
		before := end.Sub(s.end) + SampleInterval/2
		if at := Points - 1 - int(before/step); before >= 0 && at >= 0 {
			points[at].Span += s.Span
			points[at].Memory = s.Memory
			points[at].add(&s.Counts, 1)
		}
	}
	return points
}
