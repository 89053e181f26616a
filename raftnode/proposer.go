package raftnode

import (
	"errors"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/raftnode/metrics"
	"github.com/hashicorp/raft"
)

const (
	// maxQueuedCommands is how many commands may wait at a leader before it answers busy: what eight
	// nodes may have under way.
	maxQueuedCommands = 8 * maxNumberedCommands
	// maxQueuedKeepalives is the same for keepalives, which are shed last.
	maxQueuedKeepalives = 4 * maxQueuedCommands
	// refusalPause is how long nothing is sealed after Raft refused an entry.
	refusalPause = 10 * time.Millisecond
)

// entryLog is the part of Raft that a proposer needs. *raft.Raft is one.
type entryLog interface {
	Apply(data []byte, timeout time.Duration) raft.ApplyFuture
}

// proposer turns what waits into log entries, for one term. One goroutine, run, owns everything below the mailbox: it gathers, seals, keeps a few entries in
// flight, and hands results back. submit may be called from any goroutine.
type proposer struct {
	term       uint64
	log        entryLog
	clock      *leaderClock
	machine    *fsm.Machine
	unix       *unixClock
	metrics    *metrics.Metrics
	maxFlights int
	patience   time.Duration // how long Raft may refuse entries for a leadership transfer before the process must exit
	fatal      func(error)
	lost       func()        // called when Raft says that this node does not lead any more
	raftEnded  chan struct{} // see outcomeOf
	stalled    func() bool   // reports that this node's disk hangs; nil: never

	largeRequests atomic.Bool // the machine has largeRequestsVersion; see takesLargeRequests

	mailbox mailbox
	kick    chan struct{}
	landed  chan *flight
	stop    chan struct{}
	stopped chan struct{}

	urgent, waiting []*parcel
	queued          int          // commands that are not finished, as of the last collect
	opening         []command.Op // sealed at the head of the first entry
	flights         []*flight
	crowd           crowd
	handOver        handOver
	pace            pace
	backoff         backoff
	slow            slowCommands
	resumeAt        time.Duration // monotonic: when bulk work that was left out may go on, or 0
	lastStamp       time.Duration
	lastTick        time.Duration
	refused         bool          // Raft refused the last entry because of a leadership transfer
	refusedSince    time.Duration // monotonic, with refused
	pausedUntil     time.Duration // monotonic: nothing is sealed before
	closing         bool
}

// flight is an entry that Raft has and that has not come back.
type flight struct {
	slots     []slot
	leading   int // commands of housekeeping at the head
	trailing  int // and at the end
	expiring  bool
	sealedAt  time.Duration
	future    raft.ApplyFuture
	abandoned bool // its fate was declared unknown
	err       error
	applied   fsm.Applied
	handed    string        // see handedOver
	weight    int           // of the slots
	light     bool          // it has only light parcels
	bulk      bool          // it has bulk work
	took      time.Duration // that the machine was busy with it
}

// mailbox is where submit leaves parcels.
type mailbox struct {
	mu             sync.Mutex
	urgent, normal []*parcel
	urgentCommands int // not finished, here and in the proposer's lists
	normalCommands int
	closed         bool
}

// submit hands parcels over. Each one's done is called exactly once, later, from the proposer's goroutine, or at once when it is refused.
func (p *proposer) submit(parcels []*parcel) {
	var busy, ended, tooLarge []*parcel
	p.mailbox.mu.Lock()
	for _, one := range parcels {
		switch {
		case p.mailbox.closed:
			ended = append(ended, one)
		case !p.hasRoomFor(one.largest()):
			tooLarge = append(tooLarge, one)
		case one.urgent && p.mailbox.urgentCommands < maxQueuedKeepalives:
			p.mailbox.urgent = append(p.mailbox.urgent, one)
			p.mailbox.urgentCommands += len(one.commands)
		case !one.urgent && p.mailbox.normalCommands < maxQueuedCommands:
			p.mailbox.normal = append(p.mailbox.normal, one)
			p.mailbox.normalCommands += len(one.commands)
		default:
			busy = append(busy, one)
		}
	}
	p.mailbox.mu.Unlock()
	nudge(p.kick)
	refuse(busy, fateBusy)
	refuse(ended, fateNotProposed)
	refuse(tooLarge, fateTooLarge)
}

func refuse(parcels []*parcel, why fate) {
	for _, one := range parcels {
		one.done(result{fate: why})
	}
}

// collect takes what was submitted.
func (p *proposer) collect() {
	p.mailbox.mu.Lock()
	known := len(p.waiting)
	p.urgent = append(p.urgent, p.mailbox.urgent...)
	p.waiting = append(p.waiting, p.mailbox.normal...)
	p.mailbox.urgent, p.mailbox.normal = p.mailbox.urgent[:0], p.mailbox.normal[:0]
	p.queued = p.mailbox.normalCommands + p.mailbox.urgentCommands
	p.mailbox.mu.Unlock()
	now := p.clock.monotonic()
	for _, one := range p.waiting[known:] {
		one.weighEnds(p.machine)
		p.slow.arrived(one, now)
		p.backoff.arrived(one, now)
	}
	p.metrics.SetQueued(p.queued)
}

// run is the proposer's goroutine. It returns when stop is closed and nothing is in flight any more.
func (p *proposer) run() {
	defer close(p.stopped)
	waiter := make(chan *flight, 3*p.maxFlights) // never full: see underWay
	defer close(waiter)
	go p.awaitFutures(waiter)
	timer := time.NewTimer(0)
	defer timer.Stop()
	stop := p.stop
	for {
		runtime.Gosched() // whoever is about to submit does so first
		p.collect()
		wait := p.sealWhatIsDue(waiter)
		if p.closing {
			p.refuseAll()
			if len(p.flights) == 0 {
				return
			}
		}
		timer.Reset(p.nextWake(wait))
		select {
		case <-p.kick:
		case landed := <-p.landed:
			p.land(landed)
		case <-timer.C:
		case <-stop:
			p.closing, stop = true, nil
		}
		p.abandonOverdue()
	}
}

// awaitFutures waits for the futures in the order of the entries, which is the order in which Raft resolves them.
func (p *proposer) awaitFutures(flights <-chan *flight) {
	for f := range flights {
		if f.err = outcomeOf(f.future, p.raftEnded); f.err == nil {
			switch response := f.future.Response().(type) {
			case run:
				f.applied, f.took, f.handed = response.Finish(), response.took, response.handed
			case error:
				f.err = response
			}
		}
		select {
		case p.landed <- f:
		case <-p.stopped:
		}
	}
}

// notice draws the conclusions from what Raft answered. A leadership transfer that does not end leaves a leader that takes nothing; then only a new process helps.
func (p *proposer) notice(err error) {
	switch {
	case err == nil:
		p.refused = false
	case errors.Is(err, raft.ErrLeadershipTransferInProgress):
		now := p.clock.monotonic()
		if !p.refused {
			p.refused, p.refusedSince = true, now
		}
		p.pausedUntil = now + refusalPause
		if refusedFor := now - p.refusedSince; refusedFor > p.patience {
			p.fatal(fmt.Errorf("raft has refused entries for %s because of a leadership transfer that does not end; start this process again", refusedFor.Round(time.Millisecond)))
			p.lost()
		}
	default:
		p.lost()
	}
}

// definitelyNotProposed reports that the entry never reached the log.
func definitelyNotProposed(err error) bool {
	return errors.Is(err, raft.ErrNotLeader) || errors.Is(err, raft.ErrLeadershipTransferInProgress) || errors.Is(err, raft.ErrEnqueueTimeout)
}
