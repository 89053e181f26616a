package raftnode

import (
	"context"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/raftnode/metrics"
	"github.com/coordd/coordd/transport"
	"github.com/coordd/coordd/transport/peer"
)

const (
	// maxWaitingOps is how many ops may wait at one node for a leader or for room, before it answers
	// busy: full pipelines of a thousand connections.
	maxWaitingOps = 1024 * maxJobOps
	// smallJobOps is the size of jobs that pass larger ones, have frames of their own and a quarter of
	// the numbers and frames to themselves.
	smallJobOps = 8
	// maxPassed is how often a job may be passed before all others wait for it. That counts only
	// while no large job is under way: else it waits for those, which the leader may be slowing.
	maxPassed = 512
	// maxFrames is how many frames a courier keeps under way to a remote leader. What arrives
	// meanwhile shares the next one. Slow ones do not count (slowFrame).
	maxFrames = 16
	// maxFrameOps and maxFrameBytes end a frame.
	maxFrameOps   = 2048
	maxFrameBytes = 1 << 20
	// maxLargeBytes is how much a courier keeps at the leader in jobs that are not small. The rest
	// waits here, where small jobs pass it: at the leader it could wait until its fate is unknown.
	maxLargeBytes = 1 << 20
	// retryPause is how long a courier waits before it asks the same leader again.
	retryPause = 10 * time.Millisecond
)

// frameClass says what a courier carries. The numbers travel in frames and are never reused.
type frameClass uint8

const (
	classCommands   frameClass = 1 // numbered by the node session
	classKeepalives frameClass = 2 // anonymous; they go before everything else and are shed last
	classReads      frameClass = 3
)

// courier carries jobs of one class to whoever leads, in batches, older ones first, and carries them again until their fate is known. One goroutine, run,
// sends; carry is called by as many as like.
type courier struct {
	class    frameClass
	leaders  *leadership
	caller   forwarder
	apart    forwarder // for large frames and reads; nil: caller
	metrics  *metrics.Metrics
	hold     time.Duration                   // how long a job may wait without having been proposed
	vacancy  time.Duration                   // how long it may while nobody is known to lead
	outcome  time.Duration                   // how long the fate of one that may have been proposed is asked for
	timers   sync.Pool                       // *time.Timer, stopped
	question func(session command.SessionID) // asks the cluster whether a node session lives; the answer comes by answered

	mu          sync.Mutex
	numbers     *numbering // nil unless class is classCommands
	sizes       answerSizes
	waiting     []*job // in the order of arrival
	waitingOps  int
	asked       []*job
	underWay    int // jobs at the leader
	frames      int
	largeFrames int // those of them with jobs that are not small
	largeBytes  int // at the leader, of jobs that are not small
	pausedUntil time.Time
	ended       time.Time // when a job was answered last
	largeSent   time.Time // when a large job was sent last, not counting repetitions
	closed      bool
	kick        chan struct{}
}

// forwarder sends a frame to another node. *peer.Port is one.
type forwarder interface {
	ForwardInParts(
		ctx context.Context,
		to peer.Target,
		payload []byte,
		part func(answer []byte),
	) ([]byte, error)
}

// carry takes a job to the leader and returns when it has ended, when ctx ends, or when patience is over.
func (c *courier) carry(ctx context.Context, j *job) ([]command.Reply, error) {
	if err := c.enqueue(j); err != nil {
		return nil, err
	}
	timer := c.takeTimer(c.vacancyLeft())
	defer c.keepTimer(timer)
	for looked, extended := false, false; ; {
		select {
		case <-j.done:
			return j.outcome()
		case <-ctx.Done():
			return c.abandon(j)
		case <-timer.C:
			if !looked {
				if looked = true; c.lacksLeader(j) {
					return c.abandon(j)
				}
				timer.Reset(max(c.hold-c.vacancy, 0))
				continue
			}
			if c.itsTurnComes(j) {
				timer.Reset(c.hold)
				continue
			}
			if extended || !c.maybeProposed(j) {
				return c.abandon(j)
			}
			extended = true
			timer.Reset(max(c.outcome-c.hold, 0))
		}
	}
}

// vacancyLeft is how long a new job may wait for somebody to lead. In a long outage its client is
// told at once.
func (c *courier) vacancyLeft() time.Duration {
	if c.leaders.vacantFor() > c.hold {
		return 0
	}
	return c.vacancy
}

// lacksLeader reports that a job was not proposed, and that there is nobody to propose it.
func (c *courier) lacksLeader(j *job) bool {
	route, _ := c.leaders.route()
	c.mu.Lock()
	defer c.mu.Unlock()
	return !route.known() && j.state == jobWaiting && !j.maybeProposed
}

// itsTurnComes reports that a job only waits for those before it, and that these are carried out:
// then it costs its client time, but no refusal.
func (c *courier) itsTurnComes(j *job) bool {
	route, _ := c.leaders.route()
	c.mu.Lock()
	defer c.mu.Unlock()
	if j.state == jobSent && c.class == classReads {
		return time.Since(j.sent) > c.hold/2 // it walks many names: an attempt that fails is over by then
	}
	// The leader may keep all large jobs of this node for bulkPatience, and then has to run them.
	moves := time.Since(c.ended) < c.hold/2 ||
		!c.small(j) && c.largeBytes > 0 && time.Since(c.largeSent) < bulkPatience+c.hold
	return j.state == jobWaiting && !j.maybeProposed && route.known() && moves
}

// takeTimer gives a timer that runs for so long. One that was stopped leaves nothing in its channel, so it serves again.
func (c *courier) takeTimer(d time.Duration) *time.Timer {
	timer, ok := c.timers.Get().(*time.Timer)
	if !ok {
		return time.NewTimer(d)
	}
	timer.Reset(d)
	return timer
}

func (c *courier) keepTimer(timer *time.Timer) {
	timer.Stop()
	c.timers.Put(timer)
}

// outcome is what Execute returns of an ended job.
func (j *job) outcome() ([]command.Reply, error) {
	if j.err != nil {
		return j.replies, j.err
	}
	return j.replies, nil
}

func (c *courier) enqueue(j *job) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return errStopping()
	}
	if c.class != classKeepalives && c.waitingOps+len(j.ops) > maxWaitingOps {
		c.metrics.Busy.Add(1)
		return transport.Errorf(command.CodeBusy, "%d commands wait at this node; nothing was proposed; retry after a pause", c.waitingOps)
	}
	c.waiting = append(c.waiting, j)
	c.waitingOps += len(j.ops)
	nudge(c.kick)
	return nil
}

// maybeProposed reports whether the job's fate could be anything but "not proposed".
func (c *courier) maybeProposed(j *job) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.class != classReads && (j.maybeProposed || j.state == jobSent || j.state == jobAsked)
}

// abandon gives a job up and says what is known of it. One that is at the leader is left to itself; it is not sent again.
func (c *courier) abandon(j *job) ([]command.Reply, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if j.state == jobEnded {
		return j.outcome()
	}
	j.abandoned = true
	unknown := c.class != classReads && (j.maybeProposed || j.state != jobWaiting)
	if j.state == jobWaiting {
		c.waiting = slices.DeleteFunc(c.waiting, func(other *job) bool { return other == j })
		c.waitingOps -= len(j.ops)
		c.end(j, nil)
	}
	if unknown {
		c.metrics.UnknownOutcomes.Add(1)
		return j.replies, errUnknown()
	}
	if route, _ := c.leaders.route(); route.known() && c.class == classCommands {
		return j.replies, transport.Errorf(command.CodeBusy, "the command waited too long for its turn; it was not proposed; retry after a pause")
	}
	return j.replies, errNoLeader()
}

// end finishes a job. c.mu is held.
func (c *courier) end(j *job, err *transport.Error) {
	j.state, j.err = jobEnded, err
	if err == nil && !j.abandoned {
		c.ended = time.Now()
	}
	c.retire(j, len(j.ops))
	close(j.done)
}

// retire finishes the numbers of a job's first ops: their answers are here, or nobody asks for them
// any more. c.mu is held.
func (c *courier) retire(j *job, upTo int) {
	if j.number == 0 || c.numbers == nil || upTo <= j.retired {
		return
	}
	answered := min(upTo, len(j.replies))
	bytes := 0
	if answered > j.retired {
		bytes = c.sizes.learn(j.ops[j.retired:answered], j.replies[j.retired:answered])
	}
	given := j.expects * (upTo - j.retired) / (len(j.ops) - j.retired)
	c.numbers.settle(j.session, given)
	c.numbers.retire(j.session, j.number+uint64(j.retired), upTo-j.retired, bytes)
	j.expects, j.retired = j.expects-given, upTo
}

// leg is the time during which a courier sends to one leader.
type leg struct {
	ctx    context.Context
	cancel context.CancelFunc
	whole  *atomic.Bool // the leader is of a release that does not answer in parts
}

func newLeg(ctx context.Context) leg {
	ctx, cancel := context.WithCancel(ctx)
	return leg{ctx, cancel, new(atomic.Bool)}
}

// run sends what waits, until ctx ends. Then everything that waits is refused.
func (c *courier) run(ctx context.Context) {
	timer := time.NewTimer(time.Hour)
	defer timer.Stop()
	var aim route
	present := newLeg(ctx)
	defer func() { present.cancel() }()
	for {
		route, changed := c.leaders.route()
		if route != aim {
			present.cancel() // what is under way to the former leader comes back, and goes to the new one under the same numbers
			present = newLeg(ctx)
			aim = route
			c.unpause()
		}
		// Whoever is about to enqueue does so first: then one frame carries what would be many. It costs nothing when nobody is.
		runtime.Gosched()
		if route.known() {
			c.sendAll(present, route)
		}
		if pause := c.pause(); pause > 0 {
			timer.Reset(pause)
		}
		select {
		case <-c.kick:
		case <-changed:
		case <-timer.C:
		case <-ctx.Done():
			c.close()
			return
		}
	}
}

func (c *courier) unpause() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.pausedUntil = time.Time{}
}

// pause is how long nothing may be sent, while something waits.
func (c *courier) pause() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.waiting) == 0 || c.pausedUntil.IsZero() {
		return 0
	}
	return max(time.Until(c.pausedUntil), time.Millisecond)
}

// sendAll sends frames until nothing waits or too many are under way.
func (c *courier) sendAll(on leg, to route) {
	for {
		batch, lowWater := c.take(to.reign == nil)
		if len(batch) == 0 {
			return
		}
		if to.reign != nil {
			c.sendHere(to.reign, batch, lowWater)
			continue
		}
		c.metrics.Forwarded.Add(len(batch))
		go c.sendThere(on, to.leader, batch, lowWater)
	}
}

// take removes the next batch from the queue and numbers what has no number yet. Jobs for which
// there is no number now keep waiting, and so do all behind them. When there is no room for the
// answers, only jobs with small ones go on.
func (c *courier) take(remote bool) (batch []*job, lowWater uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if remote && c.frames >= maxFrames || time.Until(c.pausedUntil) > 0 {
		return nil, 0
	}
	now := time.Now()
	ops, bytes := 0, 0
	crowded := remote && c.largeFrames >= maxFrames*3/4 // large jobs wait
	kept := c.waiting[:0]
	var left []*job // without room; what is taken behind them passes them
	for i, j := range c.waiting {
		if ops > 0 && (ops+len(j.ops) > maxFrameOps || bytes+j.bytes > maxFrameBytes) {
			kept = append(kept, c.waiting[i:]...)
			break
		}
		if remote && ops > 0 && c.small(j) != c.small(batch[0]) {
			kept = append(kept, j) // an older leader answers a frame with its last job
			continue
		}
		if c.largeBytes >= maxLargeBytes && !c.small(j) {
			kept = append(kept, j) // small jobs take no room from it, so it is not kept for long
			continue
		}
		verdict := noRoom
		if !crowded || c.small(j) {
			verdict = c.number(j)
		}
		onlySmall := c.largeBytes == 0
		if verdict == noNumbers || verdict == noRoom && j.passed >= maxPassed && onlySmall {
			kept = append(kept, c.waiting[i:]...)
			break
		}
		if verdict == noRoom {
			crowded = true
			left = append(left, j)
			kept = append(kept, j)
			continue
		}
		for _, passed := range left {
			if onlySmall {
				passed.passed++
			}
		}
		left = left[:0]
		ops, bytes = ops+len(j.ops), bytes+j.bytes
		if !c.small(j) && j.sent.IsZero() {
			c.largeSent = now
		}
		j.state, j.sent = jobSent, now
		if !c.small(j) {
			j.load = c.load(j)
			c.largeBytes += j.load
		}
		batch = append(batch, j)
	}
	clear(c.waiting[len(kept):])
	c.waiting = kept
	c.waitingOps -= ops
	c.underWay += len(batch)
	if remote && len(batch) > 0 {
		c.frames++
		if !c.small(batch[0]) {
			c.largeFrames++
		}
	}
	if c.numbers != nil {
		lowWater = c.numbers.lowWater
	}
	return batch, lowWater
}

// number makes sure that a job has its number. c.mu is held.
func (c *courier) number(j *job) admission {
	if c.numbers == nil || j.number != 0 {
		return admitted
	}
	answered := len(j.replies) // under other numbers
	expects := min(c.sizes.sum(j.ops[answered:]), maxExpectedBytes)
	first, verdict := c.numbers.assign(len(j.ops), expects)
	if verdict == admitted {
		j.session, j.number, j.expects, j.retired = c.numbers.session, first, expects, answered
		if answered > 0 {
			c.numbers.retire(j.session, first, answered, 0)
		}
	}
	return verdict
}
