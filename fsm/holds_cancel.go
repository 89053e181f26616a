package fsm

import (
	"math"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/canonical"
	"github.com/coordd/coordd/fsm/internal/versions"
)

// An owner that repeats an acquire gets its existing hold or waiter, so several requests can share
// one acquire. From machine version 9 on, a cancel removes only its own request from it.

// requestRole is how a request came to an acquire. It is stored with the request's result.
type requestRole byte

const (
	// roleWaiter created the acquire, joined it in the queue, or has no request number. Its client
	// may cancel it by the waiter ID.
	roleWaiter requestRole = iota
	// roleRetry is a numbered request that was answered with the existing hold, or a
	// HoldAcquireOwned that continues an earlier attempt.
	roleRetry
	// roleReentry is a numbered request that raised the count of the existing hold.
	roleReentry
)

// role returns the role of a stored acquire, which is kept in place of a reply.
func (r resultRecord) role() requestRole {
	if len(r.reply) == 0 {
		return roleWaiter
	}
	return requestRole(r.reply[0])
}

// sharing counts the uncancelled requests of an acquire. Together they account for one unit of the
// hold's count; each re-entry has a unit of its own. The zero value means a single waiter.
type sharing struct {
	tracked   bool
	ambiguous bool // more than one request has had roleWaiter
	waiters   uint32
	retries   uint32
}

func (r *sharing) track() {
	if !r.tracked {
		*r = sharing{tracked: true, waiters: 1}
	}
}

func (r *sharing) inUse() bool { return r.waiters > 0 || r.retries > 0 }

func (r *sharing) counter(role requestRole) *uint32 {
	if role == roleRetry {
		return &r.retries
	}
	return &r.waiters
}

// codeStage codes the stage, the sharing, the retry key and the job flags of an acquire. One with a
// single request and neither has the encoding of earlier machine versions.
func codeStage(c *canonical.Coder, r *acquireRecord) {
	const stages = byte(stageGhost) + 1
	coded := byte(r.stage)
	if r.sharing.tracked {
		coded += stages
	}
	if r.retryKey != "" {
		coded += 2 * stages
	}
	if r.job {
		coded += 4 * stages
	}
	if r.marked { // only with job
		coded += 4 * stages
	}
	c.Byte(&coded, 12*stages-1)
	if !c.Writing {
		r.job, r.marked = coded >= 4*stages, coded >= 8*stages
		r.stage, r.sharing = holdStage(coded%stages), sharing{tracked: coded/stages%2 == 1}
		r.retryKey = ""
	}
	if coded%(4*stages) >= 2*stages {
		c.Text(&r.retryKey)
		if r.retryKey == "" {
			c.Fail()
		}
	}
	if r.sharing.tracked {
		c.Bool(&r.sharing.ambiguous)
		c.Uint32(&r.sharing.waiters)
		c.Uint32(&r.sharing.retries)
	}
}

// shareAcquire records that the running request was answered with an existing acquire.
func (e *effects) shareAcquire(id command.WaiterID, a acquireRecord, reentrant bool) {
	s := e.m.state
	if !s.atLeast(versions.Isolation) {
		return
	}
	held := a.stage == stageHeld
	if held && reentrant && e.numbered {
		e.role = roleReentry
		return
	}
	a.sharing.track()
	if held && !reentrant && !a.sharing.inUse() {
		a.count++ // only re-entries were left
	}
	if held && e.numbered {
		e.role = roleRetry
	} else {
		a.sharing.ambiguous = true
	}
	if counter := a.sharing.counter(e.role); *counter < math.MaxUint32 {
		*counter++
	}
	s.acquires.Put(id, a)
}

// cancelTarget is what a cancel names: a request, an owner, or else the waiter ID.
type cancelTarget struct {
	request bool
	role    requestRole // of the request
	owner   bool
}

// withdraw ends the wait of an acquire, or its hold if the grant came first, unless other requests
// share it.
func (e *effects) withdraw(
	name string, id command.WaiterID, session command.SessionID, target cancelTarget,
) {
	s := e.m.state
	a, ok := s.acquires.Get(id)
	switch {
	case ok && (a.session != session || !a.has(name)):
	case ok && a.stage == stageWaiting && target.request && a.sharing.waiters > 1:
		a.sharing.waiters--
		s.acquires.Put(id, a)
	// The place goes first, so that a name whose time is over is not handed to the one who leaves.
	case ok && a.stage == stageWaiting:
		e.dropClaim(id, a, ReasonCancelled)
	default:
		e.meet(name)
		if a, ok = s.acquires.Get(id); ok && a.stage == stageHeld && a.session == session {
			e.cancelGrant(id, a, target)
		}
	}
}

// cancelGrant takes back what the cancelled request was granted. If a hold ends that another
// request may rely on, its names stay reserved until the loss is acknowledged.
func (e *effects) cancelGrant(id command.WaiterID, a acquireRecord, target cancelTarget) {
	s := e.m.state
	if !s.atLeast(versions.Isolation) || a.session.IsZero() {
		e.letGo(id, a, !target.request, ReasonCancelled)
		return
	}
	switch {
	case target.owner || !target.request && a.sharing.ambiguous:
		e.endCancelled(id, a, a.sharing.tracked || a.count > 1)
		return
	case target.role != roleReentry:
		a.sharing.track()
		counter := a.sharing.counter(target.role)
		if *counter == 0 {
			return // the cancel was repeated
		}
		*counter--
		if a.sharing.inUse() {
			s.acquires.Put(id, a)
			return
		}
	}
	if a.count > 1 || target.request && !a.sharing.inUse() {
		e.letGo(id, a, false, ReasonCancelled)
		return
	}
	e.endCancelled(id, a, a.sharing.inUse())
}

// endCancelled ends a hold and reports it as a loss, because the cancel does not prove that the
// holder knows. With reserve, the next grant waits for the holder as after a forced unlock.
func (e *effects) endCancelled(id command.WaiterID, a acquireRecord, reserve bool) {
	s := e.m.state
	end := ending{reason: ReasonCancelled, at: s.now}
	if reserve {
		_, end.until, _ = s.endOf(a)
	} else {
		a.delay = 0 // a grant that was never used needs no lock-delay
	}
	s.trimCancelLosses(a.session)
	e.endHold(id, a, end)
}

// maxCancelLosses bounds the losses by cancel that a session keeps beyond their reservations. A
// client that never acknowledges them must not reach MaxLossesPerSession, or miss other losses.
const maxCancelLosses = command.MaxLossesAnswered / 2

// trimCancelLosses makes room for one more loss by cancel, by dropping the oldest.
func (s *state) trimCancelLosses(session command.SessionID) {
	var keys []lossKey
	visited := 0
	s.losses.From(lossKey{session: session}, func(k lossKey, loss lossRecord) bool {
		visited++
		if k.session != session || visited > command.MaxLossesPerSession {
			return false
		}
		if loss.reason == ReasonCancelled {
			if ghost, _ := s.acquires.Get(k.id); !ghost.unheeded {
				keys = append(keys, k)
			}
		}
		return true
	})
	for ; len(keys) >= maxCancelLosses; keys = keys[1:] {
		s.losses.Remove(keys[0])
	}
}
