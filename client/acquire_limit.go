package client

import (
	"math"
	"time"
)

const (
	// delayNoise is the variation of delays that is not taken as a sign of a queue.
	delayNoise = 25 * time.Millisecond
	// baseFactor is how many base delays an acquire may take on a cluster that is not overloaded.
	// It can wait for its connection's batches and for the current commit before its own begins.
	baseFactor = 4
	// stepFactor is the rise from one reply to the next that is too sudden for a growing queue.
	stepFactor = 3
	// maxQueueDelay is the target delay of callers with long deadlines, or none.
	maxQueueDelay = time.Second
	// minCuts is how many rounds a lower limit is given to shorten the delay.
	minCuts = 3
	// memoryRounds is for how many round trips a late reply or a waiting caller counts as recent.
	memoryRounds = 8
	// usualRise is how many seconds the usual delay needs to rise by one second.
	usualRise = 8
	// evidenceLife is for how long the longest timeout and the proven window are remembered.
	evidenceLife = 5 * time.Second
)

// acquireLimit computes how many unanswered acquires a client may have. It is a congestion window
// with a target delay; docs/decisions/0016 explains the rules. The zero value allows maxInFlight.
type acquireLimit struct {
	window float64   // 0 while there is no sign of overload
	since  time.Time // when window last became positive

	base      time.Duration // the delay that sending less would not remove
	calmBase  time.Duration // like base, but it rises only under steady load
	stepped   int           // rounds until another sudden rise may change base
	usual     time.Duration // the longest recent delay under steady load
	firstLate time.Time     // when the first of the consecutive late acquires was sent
	lastLate  time.Time     // when staysLate was last true
	rate      sendRate
	last      delaySample

	overdue time.Duration // see isOverdue; 0 before the first reply

	round, previous delayRound

	timeout recentMax[time.Duration] // of the callers
	proven  recentMax[int]           // see updateProven

	cuts        int           // consecutive rounds above the target
	delayAtCuts time.Duration // the longest delay of those rounds

	keepalive      time.Duration // the shortest timeout of the client's keepalives
	keepaliveUntil time.Time     // when that value expires
}

// recentMax is the largest value added, until that is older than evidenceLife.
type recentMax[T int | time.Duration] struct {
	value, next T // next is the largest since value was added
	added       time.Time
}

func (m *recentMax[T]) add(value T, now time.Time) {
	m.next = max(m.next, value)
	if value >= m.value || now.Sub(m.added) > evidenceLife {
		*m = recentMax[T]{value: m.next, added: now}
	}
}

// delaySample describes an acquire that was answered.
type delaySample struct {
	sent, answered time.Time
	timeout        time.Duration // what its caller allowed, at most Options.AttemptTimeout
	ahead          int           // unanswered acquires when it was sent
	behind         int           // unanswered acquires when it was answered
	backlog        bool          // callers have recently had to wait for the limit
}

func (s delaySample) delay() time.Duration { return s.answered.Sub(s.sent) }

// delayRound sums up the replies of one round trip. It ends with the first reply to an acquire that
// was sent after it began.
type delayRound struct {
	began     time.Time
	replies   int
	maxDelay  time.Duration
	tolerated time.Duration // the sum of the callers' target delays
}

// value returns the limit, which is at least 1.
func (l *acquireLimit) value() int {
	if l.window == 0 {
		return maxInFlight
	}
	return max(int(l.window), l.proven.value)
}

// isOverdue reports whether a surge of acquires has gone unanswered for too long. The window reacts
// only to their replies, and a steep peak can queue many seconds of work by then. Replies come in
// order, so a further acquire could not overtake them anyway.
func (l *acquireLimit) isOverdue(unanswered int, busySince, now time.Time) bool {
	age := min(now.Sub(busySince), now.Sub(l.last.sent))
	return l.overdue > 0 && age > l.overdue && l.rate.isSurge(unanswered, age)
}

func (l *acquireLimit) set(window float64) { l.window = min(max(1, window), maxInFlight) }

func (l *acquireLimit) lift() { l.window, l.cuts = 0, 0 }

// liftIfIdle is called while no acquire is unanswered. A queue that was measured more than its own
// length ago may be gone.
func (l *acquireLimit) liftIfIdle(now time.Time) {
	if l.window != 0 && now.Sub(l.last.answered) > min(l.recentDelay(), maxQueueDelay) {
		l.lift()
	}
}

func (l *acquireLimit) recentDelay() time.Duration {
	return max(l.round.maxDelay, l.previous.maxDelay)
}

func (l *acquireLimit) recentTimeout() time.Duration { return l.timeout.value }

// timeNeeded is how much time a caller should have left when its acquire is sent.
func (l *acquireLimit) timeNeeded() time.Duration {
	return 2 * min(l.recentDelay(), 2*l.last.delay())
}

// target returns the delay to aim for. The current round must have a reply.
func (l *acquireLimit) target() time.Duration {
	target := l.round.tolerated / time.Duration(l.round.replies)
	timeout := l.recentTimeout()
	if l.last.answered.Before(l.keepaliveUntil) {
		target = min(target, l.keepalive/2)
		if l.base < l.keepalive/3 { // otherwise keepalives can be late at any load
			timeout = min(timeout, l.keepalive)
		}
	}
	target = max(target, l.usual*11/10)
	if l.base >= timeout { // no caller would be served at that delay
		return target
	}
	// At any load, an acquire can wait for the current commit and then for its own.
	target = max(target, 2*l.base+delayNoise)
	return max(target, min(baseFactor*l.base, l.base+(timeout-l.base)/2))
}

// observe adjusts the limit to a reply.
func (l *acquireLimit) observe(s delaySample) {
	delay := max(s.delay(), time.Microsecond)
	l.updateBase(s)
	sinceLast := s.answered.Sub(l.last.answered)
	l.last = s
	l.round.replies++
	l.round.maxDelay = max(l.round.maxDelay, delay)
	l.timeout.add(s.timeout, s.answered)
	l.round.tolerated += min(s.timeout/3, maxQueueDelay)

	suspect := l.suspectsOverload(s, sinceLast)
	target := max(l.target(), delayNoise)
	l.overdue = max(target, baseFactor*l.calmBase+delayNoise, min(l.recentTimeout(), maxQueueDelay))
	l.overdue = max(l.overdue, min(baseFactor*l.base, 2*maxQueueDelay)) // the disks may have slowed
	l.updateProven(s, target)
	ratio := float64(target) / float64(delay)
	queued := delay > min(baseFactor*l.base+delayNoise, target)
	endsRound := !s.sent.Before(l.round.began)
	// By Little's law, this many acquires would be answered within the target.
	estimate := float64(s.ahead+1) * ratio
	switch {
	case !suspect, !queued && !s.backlog:
		l.lift()
	case l.window == 0:
		if queued && s.ahead > 0 {
			l.set(estimate)
			l.since, endsRound = s.answered, true
		}
	case s.sent.Before(l.since):
		l.set(max(l.window, estimate))
	case endsRound:
		l.adjust(delay, ratio)
	}
	if endsRound {
		l.previous, l.round = l.round, delayRound{began: s.answered}
		l.stepped = max(0, l.stepped-1)
	}
}

// updateProven records how many acquires the cluster can answer within the target. Longer delays
// with no more of them come from uneven commits, and matter only if replies stay late.
func (l *acquireLimit) updateProven(s delaySample, target time.Duration) {
	switch delay := s.delay(); {
	case l.lastLate.Equal(s.answered):
		l.proven = recentMax[int]{}
	case delay <= target:
		l.proven.add(s.ahead+1, s.answered)
	default:
		l.proven.add(0, s.answered)
	}
}

// suspectsOverload reports whether the client's load has surged or replies have been late. Without
// either, a long delay harms no caller, and is more likely that of a slow disk or network.
func (l *acquireLimit) suspectsOverload(s delaySample, sinceLast time.Duration) bool {
	delay := s.delay()
	if l.staysLate(s) {
		l.lastLate = s.answered
		// A longer delay was a queue that grew slowly. A shorter one would remain at any load.
		l.usual = min(l.usual, baseFactor*l.calmBase, l.recentTimeout()*9/10)
	}
	l.rate.add(s.sent)
	if s.backlog || l.rate.isSurge(s.behind, delay) || s.sent.Sub(l.lastLate) < memoryRounds*delay {
		return true
	}
	// It rises slowly, so that the beginning of a peak does not count as usual.
	l.usual = min(l.recentDelay(), l.usual+sinceLast/usualRise)
	l.calmBase = max(l.calmBase, min(l.base, l.usual))
	return false
}

// staysLate reports whether all replies have been late or nearly so for a while, for their callers
// or for a keepalive. Single late replies also occur below capacity.
func (l *acquireLimit) staysLate(s delaySample) bool {
	timeout := l.recentTimeout()
	if s.answered.Before(l.keepaliveUntil) {
		timeout = min(timeout, l.keepalive)
	}
	if s.delay() <= timeout*4/5 {
		l.firstLate = time.Time{}
		return false
	}
	if l.firstLate.IsZero() {
		l.firstLate = s.sent
	}
	return s.sent.Sub(l.firstLate) > timeout/2 || s.delay() > timeout*3/2
}

// updateBase lowers the base delay to any shorter one, and raises it to a delay that this client's
// acquires cannot have caused, such as that of an election or a disk that has become slow.
func (l *acquireLimit) updateBase(s delaySample) {
	if l.last.answered.IsZero() || s.delay() < l.calmBase {
		l.calmBase = s.delay()
	}
	switch delay := s.delay(); {
	case l.stepped == 0 && delay > stepFactor*l.recentDelay()+delayNoise:
		l.base, l.stepped = delay, minCuts
	case delay < l.base:
		l.base = delay
	}
}

// adjust moves the window at the end of a round. ratio is the target divided by the delay. A change
// shows only a round later, so applying more than the square root would oscillate.
func (l *acquireLimit) adjust(delay time.Duration, ratio float64) {
	factor := min(math.Sqrt(ratio), 2)
	used := min(l.window, 2*float64(l.round.replies))
	if ratio >= 1 {
		l.cuts = 0
		l.set(max(l.window, used*factor))
		return
	}
	l.cuts++
	if l.cuts == 1 || delay > l.delayAtCuts {
		l.delayAtCuts = delay
	}
	// An overloaded cluster answers a smaller window sooner and at the same rate. If the rate has
	// fallen instead of the delay, the cluster is only slow.
	needed := l.rate.perSecond() * delay.Seconds()
	throttled := l.cuts > minCuts && l.window < needed/2 && delay > l.delayAtCuts*3/4 ||
		l.cuts > 2*memoryRounds && l.window == 1
	if throttled && delay < l.recentTimeout() {
		l.usual, l.cuts = delay, 0
		l.set(needed)
		return
	}
	l.set(used * factor)
}
