package fsm

import (
	"cmp"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/canonical"
	"github.com/coordd/coordd/fsm/internal/paged"
	"github.com/coordd/coordd/fsm/internal/versions"
)

// jobWaitKey lists a wait under its run, so that a mark need not visit the waits for other ticks.
// The row stays until the acquire ends.
type jobWaitKey struct {
	run paged.Prefix // of the mark's key; all periods of a job share one
	id  command.WaiterID
}

var jobWaitKeys = newKeys(
	func(k jobWaitKey) (paged.Prefix, bool) { return k.run, false },
	func(a, b jobWaitKey) int { return cmp.Or(comparePrefixes(a.run, b.run), a.id.Compare(b.id)) },
	func(c *canonical.Coder, k *jobWaitKey) {
		c.Uint(&k.run.High)
		c.Uint32(&k.run.Low)
		codePosition(c, &k.id)
	})

func jobWaitKeyOf(run runRecord, id command.WaiterID) jobWaitKey {
	return jobWaitKey{markKeyOf(run.job, run.tick).prefix, id}
}

// listWait lists the acquire of a run if it waits.
func (s *state) listWait(id command.WaiterID, run runRecord) {
	if !s.atLeast(versions.Failures) {
		return
	}
	if a, _ := s.acquires.Get(id); a.stage == stageWaiting {
		s.jobWaits.Put(jobWaitKeyOf(run, id), none{})
	}
}

// skipDoneWaits ends the waits that the mark of a run has made pointless.
func (e *effects) skipDoneWaits(key nameKey, marked runRecord) {
	s := e.m.state
	if s.nameAt(key).queued == 0 {
		return
	}
	// Waits from before machine version 17 are not listed. They are at the head of the queue.
	unlisted := s.index
	if s.atLeast(versions.Failures) {
		unlisted = s.raisedAt(versions.Failures)
	}
	var ids []command.WaiterID
	s.waiters.From(waiterKey{name: key}, func(k waiterKey, _ waiterRecord) bool {
		old := k.name == key && k.id.Index <= unlisted
		if old && s.runs.Has(k.id) {
			ids = append(ids, k.id)
		}
		return old
	})
	if s.jobWaits.Len() > 0 {
		first := jobWaitKeyOf(marked, command.WaiterID{Index: unlisted + 1})
		s.jobWaits.From(first, func(k jobWaitKey, _ none) bool {
			if k.run == first.run {
				ids = append(ids, k.id)
			}
			return k.run == first.run
		})
	}
	for _, id := range ids {
		if a, _ := s.acquires.Get(id); a.stage == stageWaiting {
			e.skipIfDone(id, &a)
		}
	}
}

// skipIfDone ends a wait whose run is done, and reports whether it did.
func (e *effects) skipIfDone(id command.WaiterID, a *acquireRecord) bool {
	s := e.m.state
	if run, _ := s.runs.Get(id); !s.isDone(run) {
		return false
	}
	e.skipWait(id, *a)
	return true
}

func (e *effects) skipWait(id command.WaiterID, a acquireRecord) {
	s := e.m.state
	e.dropClaim(id, a, ReasonDone)
	s.skipped.Put(id, none{})
	s.addJobDeadline(s.now.Add(repeatTime),
		jobRow{inSkipped, paged.Prefix{High: id.Index, Low: id.Offset}})
}
