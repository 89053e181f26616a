package schedule

import (
	"slices"
	"time"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/raftnode/internal/request"
)

const (
	// MaxCommands is how many commands may wait before requests are rejected as busy. Eight nodes
	// cannot number more.
	MaxCommands = 8 * request.MaxNumbered
	// maxKeepalives is the same for keepalives.
	maxKeepalives = 4 * MaxCommands
	// quantum is the credit that a waiting request earns per batch. A full pipeline is ahead of new
	// requests after about ten batches, which is longer than the backlog that the forwarders allow.
	quantum = 64
	// maxEntriesPerRequest is how many entries may answer parts of one request. Its node's low-water
	// mark cannot pass it meanwhile.
	maxEntriesPerRequest = 16
)

// Scheduler holds the requests of one leader term. It is not safe for concurrent use: the
// goroutine of the term's proposer makes all calls, and the Done of each request runs inside such a
// call. The proposer sets the exported fields, which never change.
//
// Invariants, between calls:
//   - Each request without a result is in exactly one of keepalives, queue and slow.items, also
//     while its commands are in flight. A request may move from queue to slow.items, but not back.
//   - queuedKeepalives and queuedCommands count all commands of those requests, including the
//     commands that are in flight or have replies.
//   - inFlight has the batches between Start and Applied or Fail, in the order of Start. There are
//     at most MaxInFlight batches, because the proposer starts none while Full reports true.
type Scheduler struct {
	// MaxInFlight is how many batches may be proposed and not yet applied.
	MaxInFlight int
	// SessionResources returns how many locks, waiters and memberships a session has.
	SessionResources func(command.SessionID) int

	keepalives []*item
	queue      request.FairQueue[*item]
	slow       slowQueue
	inFlight   []*Batch
	cheap      cheapShapes
	linger     linger
	pairs      sessionPairs
	overfull   int // consecutive batches that left work over
	// The commands of all requests without a result.
	queuedKeepalives, queuedCommands int
}

// item is a request and its progress. An item changes only during calls of the Scheduler.
//
// Invariants:
//   - replies[i] is the reply to Ops[i], and replies only grows. The next batch continues with
//     Ops[len(replies)].
//   - inFlight is true exactly while a started batch has commands of the item, and at most one
//     batch does.
//   - Done is called once, never while inFlight is true. The item then leaves the scheduler.
//   - Profiles is shared with the sender until editProfile has copied the slice.
type item struct {
	request.Request
	replies     []command.Reply // to the first commands
	entries     int             // how many batches had commands of the request
	inFlight    bool            // some commands are in a started batch
	windowFull  bool            // the cluster cannot store more replies for the sender
	replyLost   bool            // see request.ReplyLost
	finished    bool            // Done was called
	ownProfiles bool            // Profiles is a copy
}

// editProfile returns a profile that may be modified.
func (it *item) editProfile(i int) *command.Profile {
	if !it.ownProfiles {
		it.Profiles, it.ownProfiles = slices.Clone(it.Profiles), true
	}
	return &it.Profiles[i]
}

// Queued returns the number of commands in requests that have no result yet.
func (s *Scheduler) Queued() int { return s.queuedKeepalives + s.queuedCommands }

// Add queues an encoded request, or rejects it.
func (s *Scheduler) Add(r request.Request, now time.Duration) {
	keepalive := r.Class == request.Keepalives
	switch {
	case slices.ContainsFunc(r.Encoded, tooLarge):
		r.Done(request.Result{Outcome: request.TooLarge})
	case keepalive && s.queuedKeepalives < maxKeepalives:
		s.queuedKeepalives += len(r.Ops)
		s.keepalives = append(s.keepalives, &item{Request: r})
	case !keepalive && s.queuedCommands < MaxCommands:
		s.queuedCommands += len(r.Ops)
		s.addCommands(&item{Request: r}, now)
	default:
		r.Done(request.Result{Outcome: request.Busy})
	}
}

func (s *Scheduler) addCommands(it *item, now time.Duration) {
	for i := range it.Profiles {
		s.pairs.arrived(&it.Profiles[i], now, s.linger.latency)
		if session := it.Profiles[i].Ends; !session.IsZero() {
			it.editProfile(i).Cost = command.SessionEndCost(s.SessionResources(session))
		}
	}
	if !s.slow.add(it, now) {
		s.queue.Push(it, it.Weight())
	}
}

func tooLarge(encoded []byte) bool {
	return len(encoded) > command.MaxRequestBytes+command.OpOverheadBytes
}

// Due reports whether the waiting commands are worth a batch. A positive wait is the time after
// which Due or Next may give another answer without any other event.
func (s *Scheduler) Due(now time.Duration) (due bool, wait time.Duration) {
	inFlight := 0
	for _, b := range s.inFlight {
		inFlight += len(b.slots)
	}
	waiting := s.Queued() - inFlight
	if waiting <= 0 {
		return false, 0
	}
	if len(s.inFlight) > 0 {
		load := max(inFlight, s.linger.expectedCommands())
		return worthEntry(waiting, load) && !s.awaitsRelease(), s.slow.pause(now)
	}
	wait = max(s.linger.delay(now, waiting, s.awaitsRelease()), s.pairs.delay(now, waiting))
	if wait > 0 {
		return false, wait
	}
	return true, s.slow.pause(now)
}

// awaitsRelease reports whether all waiting commands would only join the queue of the lock that was
// just handed over, or open a session, as the lock packages do before they join it.
func (s *Scheduler) awaitsRelease() bool {
	if s.linger.lock == "" || len(s.keepalives) > 0 || len(s.slow.items) > 0 {
		return false
	}
	lock := command.Name{Key: s.linger.lock}
	for it := range s.queue.All() {
		for i := 0; i < len(it.Profiles) && !it.inFlight; i++ {
			profile := &it.Profiles[i]
			joins := profile.Queues && slices.Contains(profile.Writes, lock)
			if !joins && !profile.OpensSession {
				return false
			}
		}
	}
	return true
}

// Next chooses the commands for a log entry that already holds reserved. The batch may be empty.
// The scheduler does not change until Start is called.
func (s *Scheduler) Next(now time.Duration, reserved command.EntrySize) *Batch {
	p := newPacker(s.inFlight, reserved)
	p.offerKeepalives(s.keepalives, s.queuedCommands > 0)
	if s.slow.hasTurn(now, s.queue.All()) && p.offerAll(slices.Values(s.slow.items)) > 0 {
		return p.batch(true)
	}
	p.offerAll(s.queue.All())
	return p.batch(false)
}

// Shrink removes the second half of a batch that has not started. If the batch has one command, its
// request is rejected as too large.
func (s *Scheduler) Shrink(b *Batch) {
	if len(b.slots) == 1 {
		s.finish(b.slots[0].item, request.TooLarge)
		s.removeFinished()
	}
	b.slots = b.slots[:len(b.slots)/2]
}

// Start records that a batch was proposed. Applied or Fail must follow.
func (s *Scheduler) Start(b *Batch, now time.Duration) {
	b.proposedAt = now
	for _, slot := range b.slots {
		b.bytes, b.cost = b.bytes+len(slot.item.Encoded[slot.index]), b.cost+s.cheap.cost(slot)
		if !slot.item.inFlight {
			slot.item.inFlight = true
			slot.item.entries++
			b.items = append(b.items, slot.item)
		}
	}
	s.inFlight = append(s.inFlight, b)
	s.trackBacklog(b)
	s.queue.Credit(quantum)
	s.slow.wentLast = b.slow
}

// Report describes how the state machine applied a batch.
type Report struct {
	// Replies has one reply for each command of the batch.
	Replies []command.Reply
	// Long has the indexes of the commands that did much work, in ascending order.
	Long []int
	// Took is the time that the state machine needed for the entry.
	Took time.Duration
	// HandedOver is the last lock that the entry granted to an exclusive waiter, or empty.
	HandedOver string
}

// Applied distributes the replies of a batch, and returns how many commands must run again. Their
// requests keep their positions in the queue.
func (s *Scheduler) Applied(b *Batch, report Report, now time.Duration) (again int) {
	s.complete(b)
	s.linger.applied(now, now-b.proposedAt, s.Queued(), report.HandedOver)
	s.cheap.learn(b, report)
	again = b.distribute(report.Replies)
	cause := s.slow.applied(b, report, now)
	if cause != nil {
		s.queue.DeleteFunc(func(it *item) bool { return s.slow.add(it, now) })
	}
	for _, it := range b.items {
		switch {
		case len(it.replies) == len(it.Ops):
			s.finish(it, request.Done)
		case it.replyLost:
			s.finish(it, request.ReplyLost)
		case it.windowFull:
			s.finish(it, request.NotProposed) // its node resends it with a higher low-water mark
		case (it == cause || it.entries >= maxEntriesPerRequest) && len(it.replies) > 0 &&
			laneOf(it).ordered():
			// The rest might wait here for minutes, and exhaust the numbers of its node meanwhile.
			// The commands of a lane run in order, so none of the rest has run.
			s.finish(it, request.Deferred)
		}
	}
	s.removeFinished()
	return again
}

// Fail ends the requests of a batch that was not applied, or whose outcome is unknown.
func (s *Scheduler) Fail(b *Batch, outcome request.Outcome) {
	s.complete(b)
	for _, it := range b.items {
		s.finish(it, outcome)
	}
	s.removeFinished()
}

// RejectWaiting ends all requests that are not in flight as not proposed.
func (s *Scheduler) RejectWaiting() {
	for _, it := range slices.Concat(s.keepalives, slices.Collect(s.queue.All()), s.slow.items) {
		if !it.inFlight {
			s.finish(it, request.NotProposed)
		}
	}
	s.removeFinished()
}

func (s *Scheduler) complete(b *Batch) {
	s.inFlight = slices.DeleteFunc(s.inFlight, func(other *Batch) bool { return other == b })
	for _, it := range b.items {
		it.inFlight = false
	}
}

func (s *Scheduler) finish(it *item, outcome request.Outcome) {
	it.finished = true
	if it.Class == request.Keepalives {
		s.queuedKeepalives -= len(it.Ops)
	} else {
		s.queuedCommands -= len(it.Ops)
	}
	it.Done(request.Result{Replies: it.replies, Outcome: outcome})
}

func (s *Scheduler) removeFinished() {
	finished := func(it *item) bool { return it.finished }
	s.keepalives = slices.DeleteFunc(s.keepalives, finished)
	s.slow.items = slices.DeleteFunc(s.slow.items, finished)
	s.queue.DeleteFunc(finished)
}

// distribute appends replies to their requests, and counts the commands that must run again. A
// command behind such a one gets no reply either, which keeps the order of its connection.
func (b *Batch) distribute(replies []command.Reply) (again int) {
	for i, slot := range b.slots {
		it := slot.item
		it.windowFull = it.windowFull || fsm.IsWindowFull(replies[i], it.ID.Session)
		it.replyLost = it.replyLost || replies[i].Code == command.CodeUnknownOutcome
		if it.windowFull || it.replyLost {
			continue
		}
		if replies[i].Type != command.ReplyAgain && slot.index == len(it.replies) {
			it.replies = append(slices.Grow(it.replies, len(it.Ops)-slot.index), replies[i])
			continue
		}
		// Otherwise many scripts that each grant the same lock would all run in every entry.
		if it.Profiles[slot.index].MayOverwrite {
			it.editProfile(slot.index).Overwrites = true
		}
		again++
	}
	return again
}
