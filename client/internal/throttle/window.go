package throttle

import (
	"cmp"
	"math"
	"time"
)

const (
	// timeoutShare is the ratio of a caller's timeout to its target delay.
	timeoutShare = 3
	// maxTarget is the target delay of callers with long timeouts, and the longest pause.
	maxTarget = time.Second
	// minSize is the smallest window. One that has grown to maxSize without a signal ends.
	minSize, maxSize = 1.0 / 8, 1024
	// minGrowth is the least factor of a round without a signal, and maxGrowth the most of any.
	minGrowth, maxGrowth = 1.25, 2
	// memory is how long the window of an idle client outlasts the last signal.
	memory = time.Second
)

// Window is a congestion window that a node's overload signal starts. Once per round trip, it is
// multiplied by the square root of the target delay divided by the measured one. If the last two
// had no signal, it grows whatever the delay is. A window below 1 is a pause after each reply. The
// zero value has no limit.
type Window struct {
	size     float64   // 0: no limit
	since    time.Time // when size last became positive
	signaled time.Time
	resumes  time.Time // the end of the pause

	round, previous round
	lastDelay       time.Duration
	base            time.Duration // the shortest delay since the signal last stopped

	maxDelay      time.Duration // see CapDelay
	maxDelayUntil time.Time
}

// Reply describes a request that was answered.
type Reply struct {
	Sent, Answered time.Time
	Timeout        time.Duration // what its caller allowed
	Ahead          int           // unanswered requests when it was sent
}

// round sums up the replies of one round trip. It ends with the first reply to a request that was
// sent after it began.
type round struct {
	began             time.Time
	replies           int
	fastest, slowest  time.Duration
	targets, timeouts time.Duration // sums
}

func (r *round) add(delay, timeout time.Duration) {
	r.replies++
	r.fastest, r.slowest = min(cmp.Or(r.fastest, delay), delay), max(r.slowest, delay)
	r.targets += min(timeout/timeoutShare, maxTarget)
	r.timeouts += timeout
}

// mean divides one of the sums. The round must have a reply.
func (r *round) mean(sum time.Duration) time.Duration { return sum / time.Duration(r.replies) }

// Signal records that the node is overloaded.
func (w *Window) Signal(now time.Time) { w.signaled = now }

// CapDelay keeps the target delay at or below limit until the given time.
func (w *Window) CapDelay(limit time.Duration, now, until time.Time) {
	if limit <= w.maxDelay || now.After(w.maxDelayUntil) {
		w.maxDelay, w.maxDelayUntil = limit, until
	}
}

// Allows reports whether a request may be sent while so many are unanswered.
func (w *Window) Allows(unanswered int, now time.Time) bool {
	return w.size == 0 || unanswered < max(1, int(w.size)) && !now.Before(w.resumes)
}

// Idle records that no request is unanswered or waiting. It ends the limit if the signal is old.
func (w *Window) Idle(now time.Time) {
	if now.Sub(w.signaled) >= memory {
		w.size = 0
	}
}

// Limited reports whether there is a limit.
func (w *Window) Limited() bool { return w.size > 0 }

// RoundTrip estimates how long the reply to the next request will take.
func (w *Window) RoundTrip() time.Duration {
	return min(max(w.round.slowest, w.previous.slowest), 2*w.lastDelay)
}

// Observe adjusts the window to a reply. If pause is positive, Allows is false for that long.
func (w *Window) Observe(r Reply) (pause time.Duration) {
	delay := max(r.Answered.Sub(r.Sent), time.Microsecond)
	w.lastDelay, w.base = delay, min(cmp.Or(w.base, delay), delay)
	w.round.add(delay, max(0, r.Timeout))
	endsRound := !r.Sent.Before(w.round.began)
	switch {
	case w.size == 0:
		if !w.signaled.Before(r.Sent) {
			w.size, w.since, endsRound = w.estimate(r, delay), r.Answered, true
		}
	case r.Sent.Before(w.since):
		w.size = max(w.size, w.estimate(r, delay))
	case endsRound:
		w.adjust(r.Answered)
	}
	if endsRound {
		w.previous, w.round = w.round, round{began: r.Answered}
	}
	if w.size > 0 && w.size < 1 {
		pause = min(time.Duration(float64(delay)*(1/w.size-1)), maxTarget)
	}
	w.resumes = r.Answered.Add(pause)
	return pause
}

// target returns the delay to aim for.
func (w *Window) target(now time.Time) time.Duration {
	target := w.round.mean(w.round.targets)
	if now.Before(w.maxDelayUntil) {
		target = min(target, w.maxDelay)
	}
	// At any load, a request can wait for the current commit and then for its own.
	return max(target, min(2*w.base, (w.base+w.round.mean(w.round.timeouts))/2))
}

// estimate returns how many requests would be answered within the target, by Little's law.
func (w *Window) estimate(r Reply, delay time.Duration) float64 {
	return max(1, float64(r.Ahead+1)*float64(w.target(r.Answered))/float64(delay))
}

// adjust moves the window at the end of a round.
func (w *Window) adjust(now time.Time) {
	signaled := !w.signaled.Before(w.previous.began)
	if !signaled {
		w.base = w.round.fastest // sending less would not shorten it
	}
	// A change shows only a round later, so applying more than the square root would oscillate.
	factor := min(math.Sqrt(float64(w.target(now))/float64(w.lastDelay)), maxGrowth)
	used := min(w.size, 2*float64(w.round.replies))
	switch {
	case !signaled: // ending the limit at once would send all waiting requests together
		if w.size *= max(factor, minGrowth); w.size >= maxSize {
			w.size = 0
		}
	case factor >= 1:
		w.size = max(w.size, used*factor)
	default:
		w.size = max(minSize, used*factor)
	}
}
