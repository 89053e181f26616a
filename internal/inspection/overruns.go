package inspection

import (
	"cmp"
	"hash/maphash"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
)

// An overrun needs this evidence: a hold has expired, a request identifies its holder, and that
// request would have released or renewed the hold. Once the holder has tried to acquire the lock
// again, its requests prove nothing, because they may belong to that attempt.

// examineRequest looks for late requests. The request's own steps have been processed.
func (h *Holds) examineRequest() {
	if len(h.records.byName) == 0 {
		return
	}
	for _, op := range h.request.ops {
		switch op := op.(type) {
		case command.Set:
			if op.Condition == command.IfAbsent {
				h.reused(hashName(op.Name), hashBytes(op.Value))
			} else if value, renews := renewedValue(&op); renews {
				h.compared(op.Name, value, LateRenewal)
			}
		case command.SetOwned:
			h.reused(hashName(op.Name), hashBytes(op.Value))
		case command.DeleteIf:
			if op.Condition == command.IfEqual {
				h.compared(op.Name, op.Operand, LateRelease)
			}
		case command.MemberRemove:
			for r := range h.records.named(hashName(op.Name)) {
				if r.stage != stageHeld && r.Of == op.Type && h.request.presents(r.Identity) {
					h.late(r, LateRelease)
				}
			}
		case command.Delete:
			h.deleted()
		case command.ExpireKey:
			h.extended(op.Name)
		case command.HoldRelease:
			h.nativeRequest(op.Name, op.Hold, op.By.Session, LateRelease)
		case command.JobDone:
			h.nativeRequest(op.Name, command.HoldRef{Token: op.Token}, op.By.Session, LateRelease)
		case command.LockRelease:
			h.nativeRequest(op.Name, command.HoldRef{Token: op.Token}, op.Session, LateRelease)
		case command.HoldRenew:
			h.nativeRequest(op.Name, op.Hold, command.SessionID{}, LateRenewal)
		case command.LockRenew:
			h.nativeRequest(op.Name, command.HoldRef{Token: op.Token}, command.SessionID{}, LateRenewal)
		case command.SessionRenew:
			h.sessionRequest(op.By.Session, LateRenewal)
		case command.SessionKeepAlive:
			h.sessionRequest(op.Session, LateRenewal)
		case command.SessionClose:
			h.sessionRequest(op.Session, LateRelease)
		default:
			if script, is := scriptOf(op); is && !script.ReadsOnly {
				h.examineScript(&script)
			}
		}
	}
}

// attempted notes an attempt to acquire the record's lock. With the record's own value, either its
// holder has missed the grant or given it up, or several clients use that value.
func (r *record) attempted(identity uint64, from connection) {
	r.Contended = true
	if from.is(r.Victim) {
		r.Victim = connection{}
	}
	if identity == r.Identity {
		r.Identity = 0
	}
	if from.is(r.Acquirer) && (r.stage != stageHeld || r.Identity == 0) {
		r.Acquirer = connection{}
	}
}

// reused notes that the request has written a value or member to a key, or has tried to.
func (h *Holds) reused(key keyHash, identity uint64) {
	for r := range h.records.named(key) {
		if r.written != h.request.number {
			r.attempted(identity, h.request.from)
		}
	}
}

func (h *Holds) compared(name command.Name, value []byte, action Action) {
	for r := range h.records.named(hashName(name)) {
		if r.stage != stageHeld && r.Of == 0 && r.Identity == hashBytes(value) {
			h.late(r, action)
		}
	}
}

// retaken reports whether a write of an expired hold's value is its holder's renewal, which takes
// the key again. That is an overrun. It must be called before the write counts as an attempt.
func (h *Holds) retaken(key keyHash, identity uint64) bool {
	for r := range h.records.named(key) {
		if r.stage == stageHeld || r.Identity != identity || r.Of != 0 || !h.request.presents(identity) {
			continue
		}
		script, isScript := scriptOf(h.request.single[0])
		renews := h.request.fingerprint() == 0 // SET XX
		if isScript && r.acquiredByCommand() {
			renews = h.trials.run(&script, []*record{r}, h.now)[0].action == LateRenewal
		}
		if renews {
			h.late(r, LateRenewal)
		}
		return renews
	}
	return false
}

func (r *record) acquiredByCommand() bool { return r.Call == 0 && !r.Hold.Adopted }

func (h *Holds) examineScript(script *command.Script) {
	q := &h.request
	var candidates []*record
	for _, key := range script.Keys {
		for r := range h.records.named(keyHash(maphash.Bytes(keySeed, key)) + keyHash(script.Database)) {
			switch {
			case r.written == q.number:
			case r.Identity == 0 || !q.presents(r.Identity):
				r.attempted(0, q.from) // as far as is known
			case r.Call == q.fingerprint():
				r.attempted(r.Identity, q.from)
			case r.stage != stageHeld && r.Trials < maxTrials && r.Tried != q.fingerprint():
				r.written = q.number // the key may be listed twice
				candidates = append(candidates, r)
			}
		}
	}
	if len(candidates) == 0 {
		return
	}
	for i, effect := range h.trials.run(script, candidates, h.entry.Now) {
		switch r := candidates[i]; {
		case effect.acquires && !r.acquiredByCommand():
			r.attempted(r.Identity, q.from)
		case effect.acquires && r.Renewal != q.fingerprint() || effect.action == "":
			// After a plain SET NX, a script that would take a free lock may be a retry, unless it has
			// renewed this hold before.
			r.Trials, r.Tried = r.Trials+1, q.fingerprint()
		default:
			h.late(r, effect.action)
		}
	}
}

func (h *Holds) nativeRequest(
	name string, hold command.HoldRef, session command.SessionID, action Action,
) {
	for r := range h.records.named(hashKey(name)) {
		// Readers and permits share tokens, so there the session must have ended with all its holds.
		if r.Identity != 0 && !r.Hold.ID.IsZero() && r.Hold.Session == session &&
			(r.Hold.ID == hold.Waiter || hold.Waiter.IsZero() && r.Hold.Token == hold.Token &&
				(!r.Shared || r.Hold.Reason == fsm.ReasonSessionEnded)) {
			h.late(r, action)
		}
	}
}

// sessionRequest counts only the first request, so that a client that keeps renewing an ended
// session does not visit all its holds each time.
func (h *Holds) sessionRequest(session command.SessionID, action Action) {
	for r := range h.records.bySession[session] {
		if r.Identity != 0 {
			h.late(r, action)
		}
	}
	delete(h.records.bySession, session)
}

func (h *Holds) late(r *record, action Action) {
	h.prove(r)
	h.noteLate(r, action)
	h.report(r)
}

func (h *Holds) noteLate(r *record, action Action) {
	r.Action, r.At, r.SuccessorCount = action, h.entry.Now, r.Followed
	r.FirstAt, r.Renews = cmp.Or(r.FirstAt, r.At), r.Renews || action == LateRenewal
	if action != LateRenewal { // the holder is done, and any further request is a repetition
		r.Identity, r.Acquirer = 0, connection{}
	}
	if r.Hold.Client == nil {
		r.Hold.Client, r.Hold.LateClient = h.caller(), true
	}
	// A node opens a new session when it starts, so it does not announce what it replays. The log
	// does not say which node served a session's renewal.
	r.announces = h.request.from.Node == h.entry.Node
	if h.request.from.Node.IsZero() {
		r.announces = h.entry.Proposed
	}
}

func (h *Holds) report(r *record) {
	first := r.stage != stageOverrun
	h.records.move(r, stageOverrun)
	if !first {
		return
	}
	h.RequestSave()
	if r.announces && h.OnOverrun != nil {
		h.OnOverrun(h.entry.Index, h.export(r))
	}
}

// export copies a record's overrun.
func (h *Holds) export(r *record) Overrun {
	overrun := r.clone()
	h.withClients(overrun.Successors)
	return overrun
}

// withClients adds the clients of native holds that have not ended.
func (h *Holds) withClients(holds []Hold) []Hold {
	for i := range holds {
		if hold := &holds[i]; hold.Client == nil && !hold.ID.IsZero() {
			hold.Client = h.Origins.ofHold(hold)
		}
	}
	return holds
}
