package membership

import (
	"maps"
	"slices"
)

// Kind says what the caller must do for a partition.
type Kind string

// An owned partition gets Assign first and Stop last. A preparation gets Prepare, and then Adopt or
// Discard.
const (
	Assign Kind = "assign" // call the handler after any preparation has ended, and then Assigned
	Serve  Kind = "serve"  // admit calls
	Move   Kind = "move"   // ask the work to return
	Lose   Kind = "lose"   // end the work's context; the partition may have another owner
	Stop   Kind = "stop"   // admit no more calls; call Stopped when all work has returned

	Prepare Kind = "prepare" // call the handler, and then Prepared
	Adopt   Kind = "adopt"   // end the preparation but keep its result; then call PreparationEnded
	Discard Kind = "discard" // end the preparation and drop its result; then call PreparationEnded
)

// Action is one step for one partition. The caller carries actions out in order.
type Action struct {
	Kind           Kind
	Partition      int
	Token          uint64 // for Assign
	Owner, Address string // for Prepare
}

// held is a partition from Assign until Stopped.
type held struct {
	token        uint64
	assigned     bool // the handler has returned
	moving, lost bool
}

// preparation is a partition from Prepare until PreparationEnded.
type preparation struct{ ready, ended bool }

// Assigned follows the action Assign when the handler has returned.
func (s *State) Assigned(partition int) []Action {
	h := s.held[partition]
	h.assigned = true
	if h.moving {
		return []Action{{Kind: Stop, Partition: partition}}
	}
	return []Action{{Kind: Serve, Partition: partition}}
}

// Stopped follows the action Stop when all work for the partition has returned.
func (s *State) Stopped(partition int) []Action {
	h := s.held[partition]
	delete(s.held, partition)
	s.stopped[partition] = h.token
	if !h.lost && s.intent != restart {
		s.release(partition, h.token)
	}
	return s.reconcile(nil, partition)
}

// HasStopped reports whether the worker has given up a partition during this membership.
func (s *State) HasStopped(partition int) bool { return s.stopped[partition] != 0 }

func (s *State) release(partition int, token uint64) {
	if s.released[partition] != token {
		s.released[partition], s.news = token, true
	}
}

// Prepared follows the action Prepare when the handler has returned.
func (s *State) Prepared(partition int) {
	s.preparing[partition].ready = true
	s.news = s.news || s.isReady(partition)
}

// isReady reports whether the cluster is waiting for a preparation that is complete.
func (s *State) isReady(partition int) bool {
	p := s.preparing[partition]
	return p.ready && !p.ended && s.incoming[partition].Awaited
}

// PreparationEnded follows Adopt or Discard when the handler has returned from everything.
func (s *State) PreparationEnded(partition int) []Action {
	delete(s.preparing, partition)
	return s.reconcile(nil, partition)
}

func (s *State) reconcileAll() (actions []Action) {
	partitions := slices.Collect(maps.Keys(s.owned))
	partitions = slices.AppendSeq(partitions, maps.Keys(s.held))
	partitions = slices.AppendSeq(partitions, maps.Keys(s.incoming))
	partitions = slices.AppendSeq(partitions, maps.Keys(s.preparing))
	slices.Sort(partitions)
	for _, partition := range slices.Compact(partitions) {
		actions = s.reconcile(actions, partition)
	}
	return actions
}

// reconcile appends the actions that bring a partition in line with the latest assignment.
func (s *State) reconcile(actions []Action, partition int) []Action {
	do := func(kind Kind) { actions = append(actions, Action{Kind: kind, Partition: partition}) }
	token, h, p := s.owned[partition], s.held[partition], s.preparing[partition]
	if s.intent == leaveAfterPanic && token != 0 && partition != s.kept {
		s.release(partition, token)
	}

	if h == nil && token > s.stopped[partition] && !s.ended && s.intent != restart {
		if p != nil && !p.ended {
			p.ended = true
			do(Adopt)
		}
		h = &held{token: token}
		s.held[partition] = h
		actions = append(actions, Action{Kind: Assign, Partition: partition, Token: token})
	}
	if h != nil && !h.lost && (s.ended || token != h.token) {
		h.lost = true
		do(Lose)
	}
	if h != nil && !h.moving && (h.lost || s.draining[partition] || s.intent == restart) {
		h.moving = true
		do(Move)
		if h.assigned {
			do(Stop)
		}
	}

	incoming, wanted := s.incoming[partition]
	switch wanted = wanted && !s.ended; {
	case p == nil && wanted && h == nil && s.intent == stay:
		s.preparing[partition] = &preparation{}
		actions = append(actions, Action{
			Kind: Prepare, Partition: partition, Owner: incoming.Owner, Address: incoming.Address,
		})
	case p != nil && !p.ended && !wanted:
		p.ended = true
		do(Discard)
	}
	return actions
}
