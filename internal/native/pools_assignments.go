package native

import (
	"context"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/syncutil"
	"github.com/coordd/coordd/transport"
)

const (
	// trackerIdleTime is how long a pool is tracked without a subscriber. A worker subscribes again
	// right after each push, and a new tracker would read the whole table.
	trackerIdleTime = 10 * time.Second
	// trackerRetryPause follows a read that the cluster could not answer.
	trackerRetryPause = 200 * time.Millisecond
	// trackerPageEvents is the number of events that a tracker reads at once.
	trackerPageEvents = 4096
)

// assignmentTrackers has a tracker for each pool whose workers wait at this node for a change of
// their assignments. The zero value is ready for use.
type assignmentTrackers struct {
	mu     sync.Mutex // also guards the trackers
	byPool map[string]*assignmentTracker
}

// assignmentTracker reads the changes of a pool once for all of its workers, and wakes only those
// that a change concerns.
type assignmentTracker struct {
	known       command.PoolTable // the version that the fields below describe
	reportMs    int64
	owners      map[int64]string  // by partition
	nextOwners  map[int64]string  // by partition, while it is being prepared
	changedAt   map[string]uint64 // by worker, the latest version that may concern it
	subscribers map[*assignmentSubscriber]struct{}
	lastUsed    time.Time
}

type assignmentSubscriber struct {
	worker      string
	incarnation command.Position
	version     uint64
	changed     chan struct{}
}

// AwaitAssignment blocks until a worker's assignment may differ from the given reply to POOL.SYNC.
// It returns false if ctx ends first.
func (s *Service) AwaitAssignment(ctx context.Context, assignment command.Reply) bool {
	pool := stringIn(assignment, "name")
	subscriber := &assignmentSubscriber{
		worker: stringIn(assignment, "worker"), version: uint64(numberIn(assignment, "version")),
		changed: make(chan struct{}),
	}
	subscriber.incarnation, _ = command.ParsePosition(stringIn(assignment, "incarnation"))

	all := &s.assignments
	all.mu.Lock()
	tracker := all.byPool[pool]
	if tracker == nil {
		tracker = &assignmentTracker{
			known: command.PoolTable{Pool: pool}, subscribers: map[*assignmentSubscriber]struct{}{},
		}
		if all.byPool == nil {
			all.byPool = map[string]*assignmentTracker{}
		}
		all.byPool[pool] = tracker
		s.inBackground(func(ctx context.Context, lane uint64) { s.track(ctx, lane, tracker) })
	}
	tracker.subscribers[subscriber] = struct{}{}
	if tracker.isOutdated(subscriber) {
		tracker.wake(subscriber)
	}
	all.mu.Unlock()

	select {
	case <-subscriber.changed:
	case <-ctx.Done():
	}
	all.mu.Lock()
	defer all.mu.Unlock()
	delete(tracker.subscribers, subscriber)
	tracker.lastUsed = time.Now()
	return ctx.Err() == nil
}

// track follows a pool until it has had no subscriber for trackerIdleTime, ctx ends, or the node
// stops.
func (s *Service) track(ctx context.Context, lane uint64, t *assignmentTracker) {
	pool := t.known.Pool
	position := Now(s.node.Status().AppliedIndex) // taken before the read, so no event is missed
	wanted := func(event *fsm.Event) bool {
		return (event.Type == fsm.EventPoolChanged || event.Type == fsm.EventPoolWorker) &&
			event.Name.Key == pool
	}
	var events []transport.Event // that came after the last read began
	for stale, missed := true, false; ctx.Err() == nil && s.assignments.keep(t); {
		if stale {
			table := s.execute(ctx, lane, t.known)
			if table.IsError() && table.Code != command.CodeNoPool {
				syncutil.Sleep(ctx, trackerRetryPause)
				continue
			}
			s.assignments.mu.Lock()
			subscribers := len(t.subscribers)
			t.update(table, events, missed)
			s.assignments.mu.Unlock()
			syncutil.Sleep(ctx, min(time.Duration(subscribers-1)*pausePerFollower, maxTablePause))
		}
		waiting, cancel := context.WithTimeout(ctx, trackerIdleTime)
		page, err := s.node.Events(waiting, position, trackerPageEvents, wanted, true)
		nodeStopped := err == nil && len(page.Events) == 0 && waiting.Err() == nil
		cancel()
		if nodeStopped {
			return // Events would not block again
		}
		events, position, missed = page.Events, page.Next, err != nil
		if missed {
			position = Now(s.node.Status().AppliedIndex)
		}
		stale = missed || len(events) > 0
	}
}

// keep reports whether a tracker is still needed, and removes it otherwise.
func (a *assignmentTrackers) keep(t *assignmentTracker) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(t.subscribers) > 0 || time.Since(t.lastUsed) < trackerIdleTime {
		return true
	}
	delete(a.byPool, t.known.Pool)
	return false
}

// update applies the changes of the table, and wakes the workers that they or the events concern.
// missed says that events were lost, so that any worker may have changed.
func (t *assignmentTracker) update(table command.Reply, events []transport.Event, missed bool) {
	if table.IsError() { // The pool was deleted.
		t.known.Since, t.changedAt = math.MaxUint64, nil
		for subscriber := range t.subscribers {
			t.wake(subscriber)
		}
		return
	}
	version, reportMs := uint64(numberIn(table, "version")), numberIn(table, "report_ms")
	if numberIn(table, "from") == 0 {
		t.owners, t.nextOwners, t.changedAt = map[int64]string{}, map[int64]string{}, nil
	}
	if roster, _ := table.Lookup("workers"); roster.Type == command.ReplyArray {
		t.setRoster(roster.Elements, version)
	}
	concern := func(worker string) {
		if _, member := t.changedAt[worker]; member {
			t.changedAt[worker] = version
		}
	}
	for change := range slices.Chunk(rowsIn(table, "changes"), 4) {
		partition, owner := change[0].Integer, string(change[1].Text)
		concern(t.owners[partition])
		concern(t.nextOwners[partition])
		concern(owner)
		t.owners[partition] = owner
		if owned := change[3].Integer == 1; owned { // granted, or its preparation was given up
			delete(t.nextOwners, partition)
		}
	}
	for preparation := range slices.Chunk(rowsIn(table, "preparing"), 2) {
		partition, worker := preparation[0].Integer, string(preparation[1].Text)
		t.nextOwners[partition] = worker
		concern(worker)
	}
	for i := range events {
		concern(events[i].Holder)
	}
	if missed || reportMs != t.reportMs {
		for worker := range t.changedAt {
			concern(worker)
		}
	}
	t.known.Since, t.reportMs = version, reportMs
	t.known.Incarnation, _ = command.ParsePosition(stringIn(table, "incarnation"))
	for subscriber := range t.subscribers {
		if t.isOutdated(subscriber) {
			t.wake(subscriber)
		}
	}
}

// setRoster keeps changedAt to the pool's members, of which roster has three values each.
func (t *assignmentTracker) setRoster(roster []command.Reply, version uint64) {
	changedAt := make(map[string]uint64, len(roster)/3)
	for member := range slices.Chunk(roster, 3) {
		worker := string(member[0].Text)
		at, known := t.changedAt[worker]
		if !known {
			at = version
		}
		changedAt[worker] = at
	}
	t.changedAt = changedAt
}

func (t *assignmentTracker) isOutdated(s *assignmentSubscriber) bool {
	if order := t.known.Incarnation.Compare(s.incarnation); order != 0 {
		return order > 0
	}
	at, member := t.changedAt[s.worker]
	return at > s.version || !member && t.known.Since > s.version
}

func (t *assignmentTracker) wake(s *assignmentSubscriber) {
	delete(t.subscribers, s)
	t.lastUsed = time.Now()
	close(s.changed)
}
