package raftnode

import (
	"maps"
	"slices"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/coordd/coordd/fsm/command"
)

// A script or transaction may keep the state machine for half a second, and cannot be interrupted.
// So that repeating one starves no other client, slow commands take turns with all others:
//
//   - Only one entry with slow commands is in flight.
//   - If other commands have come since a slow entry was sealed, the next one waits for as long as
//     that entry took. Slow commands then get at most half of the machine's time.
//   - The rest of a pipeline goes back to its node after a slow command (fateDeferred).
//
// A command counts as slow if it is large, or if one like it was slow within the last bulkFor.

// slowApply is how long an entry takes to count as slow. backoff deals with shorter ones: it
// expects a client to come back within loneFor, which a client behind a slow entry cannot.
const slowApply = loneFor / 2

// slowCommands has the state of these rules. Its times are monotonic. The proposer's goroutine uses
// it.
type slowCommands struct {
	seen     map[slowSource]time.Duration // when a command from there was slow last
	sealedAt time.Duration                // of the last slow entry
	until    time.Duration                // end of the others' turn after it
	otherAt  time.Duration                // when another command came last
}

// slowSource identifies commands that are alike: those of one kind on a connection, or those with
// the same signature on any.
type slowSource struct {
	laneWork
	signature uint64
}

func sourcesOf(lane laneKey, op command.Op) [2]slowSource {
	kind := kindOf(op)
	return [2]slowSource{
		{laneWork: laneWork{lane, kind}},
		{laneWork: laneWork{kind: kind}, signature: signatureOf(op)},
	}
}

// signatureOf is the same for calls of one script, and for other commands on one key.
func signatureOf(op command.Op) uint64 {
	switch op := op.(type) {
	case command.Script:
		return xxhash.Sum64(op.Program)
	case command.Restricted:
		return signatureOf(op.Op)
	case command.Confined:
		return signatureOf(op.Op)
	case command.Transaction:
		sum := uint64(0)
		for _, inner := range op.Ops {
			sum = 31*sum + signatureOf(inner)
		}
		return sum
	}
	if names, _ := command.NamesOf(op); len(names) > 0 {
		return xxhash.Sum64String(names[0].Key)
	}
	return 0
}

// arrived classifies a new request.
func (s *slowCommands) arrived(one *parcel, now time.Duration) {
	if len(s.seen) > 0 {
		maps.DeleteFunc(s.seen, func(_ slowSource, at time.Duration) bool { return now-at > bulkFor })
	}
	if one.slow = s.expects(one); !one.slow {
		s.otherAt = now
	}
}

// expects reports whether a request has a command that is likely to be slow.
func (s *slowCommands) expects(one *parcel) bool {
	for i := len(one.replies); i < len(one.commands); i++ {
		if (slot{one, i}).isLarge() {
			return true
		}
		if len(s.seen) == 0 {
			continue
		}
		for _, source := range sourcesOf(one.lane, one.commands[i].Op) {
			if _, found := s.seen[source]; found {
				return true
			}
		}
	}
	return false
}

// landed learns from an entry that was applied, and returns the request that made it slow, if any.
func (s *slowCommands) landed(f *flight, now time.Duration, waiting []*parcel) *parcel {
	if f.took < slowApply {
		return nil
	}
	// An entry runs no request after a slow one, so that is the last of its long commands.
	for _, place := range slices.Backward(f.applied.Long) {
		at := place - f.leading
		if at < 0 || at >= len(f.slots) || f.slots[at].parcel.urgent {
			continue
		}
		cause := f.slots[at].parcel
		if s.seen == nil {
			s.seen = map[slowSource]time.Duration{}
		}
		for _, source := range sourcesOf(cause.lane, cause.commands[f.slots[at].index].Op) {
			s.seen[source] = now
		}
		s.sealedAt, s.until = f.sealedAt, now+f.took
		for _, one := range waiting {
			if one.slow = one.slow || one == cause || s.expects(one); !one.slow {
				s.otherAt = now
			}
		}
		return cause
	}
	return nil
}

// slowWaits reports whether slow commands stay out of the next entry.
func (p *proposer) slowWaits() bool {
	inFlight := func(one *parcel) bool { return one.slow && one.inFlight }
	if slices.ContainsFunc(p.waiting, inFlight) {
		return true
	}
	s := &p.slow
	if p.backoff.off || s.otherAt <= s.sealedAt || p.clock.monotonic() >= s.until {
		return false
	}
	if p.resumeAt == 0 || s.until < p.resumeAt {
		p.resumeAt = s.until
	}
	return true
}

// deferRest gives the commands behind a slow one back to their node. Here they might wait for
// minutes, and the node has only maxNumberedCommands numbers above its oldest unfinished one. The
// commands of a lane run in order, so none of them has run.
func (p *proposer) deferRest(one *parcel) {
	if one.left() > 0 && len(one.replies) > 0 && one.lane.ordered() && !one.unheard &&
		p.takesLargeRequests() {
		p.forget(one)
		one.done(result{replies: one.replies, fate: fateDeferred})
	}
}
