package membership

import (
	"fmt"
	"maps"
	"slices"
)

// State is one membership of a worker. It is not safe for concurrent use.
type State struct {
	epoch      string
	partitions int
	intent     intent
	ended      bool // nothing new begins
	kept       int  // the partition that a worker which has panicked does not release

	// The latest assignment.
	owned    map[int]uint64
	draining map[int]bool
	incoming map[int]Incoming

	held      map[int]*held
	preparing map[int]*preparation
	stopped   map[int]uint64 // the last token of each partition whose work has stopped
	released  map[int]uint64 // those of stopped that the cluster has yet to take back

	reporter
}

// intent is how the worker wants to end.
type intent int

const (
	stay intent = iota
	leave
	restart
	leaveAfterPanic
)

// New returns the state after a join. starting says that the cluster expects a report of the start.
func New(epoch string, partitions int, starting bool) *State {
	return &State{
		epoch: epoch, partitions: partitions,
		held: map[int]*held{}, preparing: map[int]*preparation{},
		stopped: map[int]uint64{}, released: map[int]uint64{},
		reporter: reporter{started: !starting, outdated: true},
	}
}

// Pair is a partition with a token or a load.
type Pair struct {
	Partition int
	Value     uint64
}

// Assignment is the reply to POOL.SYNC.
type Assignment struct {
	Epoch      string
	Partitions int
	Owned      []Pair
	Draining   []int
	Incoming   []Incoming
}

// Incoming is a partition that the worker is asked to prepare.
type Incoming struct {
	Partition      int
	Token          uint64 // of the current owner
	Owner, Address string
	Awaited        bool // the cluster is still waiting for the preparation
}

// Answered takes the reply to the last request. It refuses an assignment of another membership or
// with invalid numbers, which then counts as a failure of the request.
func (s *State) Answered(a Assignment) ([]Action, error) {
	if err := s.check(a); err != nil {
		s.Failed(false)
		return nil, err
	}
	s.owned, s.draining, s.incoming = map[int]uint64{}, map[int]bool{}, map[int]Incoming{}
	for _, pair := range a.Owned {
		s.owned[pair.Partition] = pair.Value
	}
	for _, partition := range a.Draining {
		s.draining[partition] = true
	}
	for _, incoming := range a.Incoming {
		s.incoming[incoming.Partition] = incoming
	}
	maps.DeleteFunc(s.released, func(partition int, token uint64) bool {
		return s.owned[partition] != token
	})
	actions := s.reconcileAll()
	s.confirm()
	return actions, nil
}

func (s *State) check(a Assignment) error {
	if a.Epoch != s.epoch || a.Partitions != s.partitions {
		return fmt.Errorf("the assignment is of membership %s with %d partitions; this is %s with %d",
			a.Epoch, a.Partitions, s.epoch, s.partitions)
	}
	pairs := slices.Clone(a.Owned)
	for _, incoming := range a.Incoming {
		pairs = append(pairs, Pair{incoming.Partition, incoming.Token})
	}
	for _, pair := range pairs {
		if pair.Partition < 0 || pair.Partition >= s.partitions || pair.Value == 0 {
			return fmt.Errorf("the assignment has an invalid entry: partition %d of %d, token %d",
				pair.Partition, s.partitions, pair.Value)
		}
	}
	return nil
}

// Leave asks the cluster to drain the worker's partitions. It does nothing after Restart.
func (s *State) Leave() {
	if s.intent == stay {
		s.intent, s.news = leave, true
	}
}

// Restart stops all work, and then gives all partitions back with one request, so that they can be
// reserved. It does nothing after Leave.
func (s *State) Restart() []Action {
	if s.intent != stay {
		return nil
	}
	s.intent = restart
	return s.reconcileAll()
}

// End loses all partitions, because the session is lost or about to be closed.
func (s *State) End() []Action {
	s.ended = true
	return s.reconcileAll()
}

// Ended reports whether End was called.
func (s *State) Ended() bool { return s.ended }

// LeaveAfterPanic leaves the pool and releases every partition except kept. It may be called only
// after End, when all work has stopped.
func (s *State) LeaveAfterPanic(kept int) {
	s.intent, s.kept, s.news = leaveAfterPanic, kept, true
	s.reconcileAll()
}
