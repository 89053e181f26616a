package leader

import (
	"context"
	"errors"
	"fmt"
	"math"
	"runtime"
	"slices"
	"sync/atomic"
	"time"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/raftnode/internal/raftfuture"
	"github.com/coordd/coordd/raftnode/internal/replica"
	"github.com/coordd/coordd/raftnode/internal/request"
	"github.com/coordd/coordd/raftnode/internal/schedule"
	"github.com/hashicorp/raft"
)

// transferRetry is how long nothing is proposed after Raft rejected an entry during a leadership
// transfer.
const transferRetry = 10 * time.Millisecond

// stallRecheck is how often an ended term checks whether its entries wait for a stalled disk.
const stallRecheck = 50 * time.Millisecond

// proposer turns the scheduler's batches into log entries and returns their results to the
// scheduler.
//
// Only the goroutine of run uses the fields from scheduler on, and needs no lock. The exceptions
// are opening and outagesMs, which Start fills before run begins, and backlogged, which any
// goroutine may read.
//
// Invariants:
//   - inFlight has the unresolved proposals in the order in which Raft got them. Their batches are
//     exactly those that the scheduler has in flight, so there are at most MaxInFlight.
//   - A proposal leaves inFlight once, through complete or abandonOverdue. The result of an
//     abandoned proposal is ignored, and abandoning a proposal ends the term.
//   - closing is never reset, and nothing is proposed once closing is set.
type proposer struct {
	*Config
	*inbox
	clock *replicatedClock
	unix  *unixClock
	lost  func()

	scheduler schedule.Scheduler
	opening   []command.Op // go at the head of the first entry
	outagesMs int64        // the total of all outages, less what the clock has dropped
	inFlight  []*proposal

	backlogged atomic.Bool // see Term.Backlogged

	// Monotonic times.
	lastProposal  time.Duration
	lastTick      time.Duration
	pausedUntil   time.Duration
	rejectedSince time.Duration // valid with rejected

	rejected bool // Raft rejected the last entry because of a leadership transfer
	closing  bool
}

// proposal is an entry that was passed to Raft.
//
// The first group of fields never changes. The goroutine of awaitFutures owns the second group from
// when it receives the proposal until it sends the proposal back, and the goroutine of run
// afterwards.
type proposal struct {
	batch      *schedule.Batch
	head, tail int  // the number of the leader's own commands before and after the batch
	expires    bool // the entry ends with command.Expire
	at         time.Duration
	future     raft.ApplyFuture

	// Set by awaitFutures.
	err     error
	applied fsm.Applied
	report  schedule.Report
}

func newProposer(t *Term) *proposer {
	return &proposer{
		// The scheduler rejects what exceeds its own limits, which favor keepalives.
		Config: &t.config, inbox: newInbox(math.MaxInt), clock: t.clock, unix: t.unix, lost: t.lost,
		scheduler: schedule.Scheduler{
			MaxInFlight: t.config.MaxInFlight, SessionResources: t.config.Machine.Belongings,
		},
		lastProposal: t.clock.monotonic(),
	}
}

// run returns when ctx has ended and no entry is in flight.
func (p *proposer) run(ctx context.Context) {
	// Sending to proposed never blocks: a proposal is abandoned only when the term ends.
	proposed, resolved := make(chan *proposal, p.MaxInFlight), make(chan *proposal, p.MaxInFlight)
	defer close(proposed)
	go p.awaitFutures(proposed, resolved)
	timer := time.NewTimer(0)
	defer timer.Stop()
	var arrived []request.Request
	for stop := ctx.Done(); ; {
		runtime.Gosched() // lets goroutines that are about to submit share the entry
		p.abandonOverdue()
		if p.closing = ctx.Err() != nil; p.closing {
			stop = nil
			p.close()
			p.scheduler.RejectWaiting()
			if len(p.inFlight) == 0 {
				return
			}
		}
		arrived = p.take(arrived)
		p.schedule(arrived)
		timer.Reset(p.nextWake(p.proposeDue(proposed)))
		select {
		case <-p.wake:
		case one := <-resolved:
			p.complete(one)
		case <-timer.C:
		case <-stop:
		}
	}
}

func (p *proposer) schedule(arrived []request.Request) {
	now := p.clock.monotonic()
	for i := range arrived {
		p.scheduler.Add(arrived[i], now)
	}
	p.Metrics.SetQueued(p.scheduler.Queued())
}

// proposeDue proposes all entries that are due. A positive result is the time until more may be.
func (p *proposer) proposeDue(proposed chan<- *proposal) time.Duration {
	for !p.closing {
		task, wait := p.housekeepingState().due()
		if task == tickTask && p.tickDelaysCommit() {
			task = noTask
		}
		now := p.clock.monotonic()
		if p.scheduler.Full() || now < p.pausedUntil {
			return wait
		}
		due, delay := p.scheduler.Due(now)
		if delay > 0 && (wait == 0 || delay < wait) {
			wait = delay
		}
		if !due && task == noTask && len(p.opening) == 0 || !p.propose(task, proposed) {
			return wait
		}
	}
	return 0
}

// nextWake returns how long run may sleep if nothing happens.
func (p *proposer) nextWake(due time.Duration) time.Duration {
	wake, now := time.Minute, p.clock.monotonic()
	for _, wait := range []time.Duration{due, p.pausedUntil - now} {
		if wait > 0 {
			wake = min(wake, wait)
		}
	}
	if len(p.inFlight) > 0 {
		wake = min(wake, max(p.inFlight[0].at+CommitTimeout-now, time.Millisecond))
	}
	if p.closing {
		wake = min(wake, stallRecheck)
	}
	return wake
}

// awaitFutures waits for the futures in log order, in which Raft resolves them.
func (p *proposer) awaitFutures(proposed <-chan *proposal, resolved chan<- *proposal) {
	for one := range proposed {
		if one.err = raftfuture.Wait(one.future, p.RaftShutdown); one.err == nil {
			switch response := one.future.Response().(type) {
			case replica.Result:
				one.applied = response.Finish()
				one.report = schedule.Report{Took: response.Took, HandedOver: response.HandedOver}
			case error:
				one.err = response
			}
		}
		resolved <- one
	}
}

// complete passes the result of a proposal to the scheduler.
func (p *proposer) complete(one *proposal) {
	if !p.remove(one) {
		return // it was abandoned
	}
	p.checkLeadership(one.err)
	replies, count := one.applied.Replies, one.batch.Len()
	switch {
	case NeverAppended(one.err):
		p.scheduler.Fail(one.batch, request.NotProposed)
	case one.err != nil:
		p.scheduler.Fail(one.batch, request.Unknown)
	case len(replies) != one.head+count+one.tail:
		p.scheduler.Fail(one.batch, request.NotProposed) // every node rejected the whole entry
	default:
		one.report.Replies = replies[one.head : one.head+count]
		for _, i := range one.applied.Long {
			if i >= one.head && i < one.head+count {
				one.report.Long = append(one.report.Long, i-one.head)
			}
		}
		now := p.clock.monotonic()
		p.Metrics.EntryCommitted(now - one.at)
		p.Metrics.Again.Add(p.scheduler.Applied(one.batch, one.report, now))
		if !one.applied.TermMatched {
			p.lost()
		}
	}
}

func (p *proposer) remove(one *proposal) (found bool) {
	i := slices.Index(p.inFlight, one)
	if i >= 0 {
		p.inFlight = slices.Delete(p.inFlight, i, i+1)
	}
	return i >= 0
}

// abandonOverdue ends the term if an entry has exceeded CommitTimeout, or at once if the disk
// stalls: another leader can determine the outcome sooner.
func (p *proposer) abandonOverdue() {
	now, stalled := p.clock.monotonic(), p.Stalled()
	for len(p.inFlight) > 0 && (stalled || now-p.inFlight[0].at >= CommitTimeout) {
		p.scheduler.Fail(p.inFlight[0].batch, request.Unknown)
		p.remove(p.inFlight[0])
		p.lost()
	}
}

// checkLeadership acts on Raft's error for an entry. A leadership transfer that never finishes
// leaves a leader that accepts nothing, and only a restart of the process helps.
func (p *proposer) checkLeadership(err error) {
	switch {
	case err == nil:
		p.rejected = false
	case errors.Is(err, raft.ErrLeadershipTransferInProgress):
		now := p.clock.monotonic()
		if !p.rejected {
			p.rejected, p.rejectedSince = true, now
		}
		p.pausedUntil = now + transferRetry
		if elapsed := now - p.rejectedSince; elapsed > p.TransferTimeout {
			p.OnFatal(fmt.Errorf("raft has rejected entries for %s because a leadership transfer "+
				"does not finish; restart this process", elapsed.Round(time.Millisecond)))
			p.lost()
		}
	default:
		p.lost()
	}
}

// NeverAppended reports whether the error proves that the entry did not reach the log.
func NeverAppended(err error) bool {
	return errors.Is(err, raft.ErrNotLeader) || errors.Is(err, raft.ErrEnqueueTimeout) ||
		errors.Is(err, raft.ErrLeadershipTransferInProgress)
}
