package inspection

import (
	"context"
	"net"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
)

// An overrun needs this evidence: a hold has expired, a request identifies its holder, and that
// request would have released or renewed the hold. Once the holder has tried to acquire the lock
// again, its requests prove nothing, because they may belong to that attempt.

// A plain DEL names no holder, so it counts only for this long after the expiry.
const (
	deleteWindowTTLs  = 10
	minDeleteWindowMs = 60_000
)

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
			} else if op.Condition == command.IfEqual && string(op.Value) == string(op.Operand) {
				h.compared(op.Name, op.Operand, LateRenewal)
			}
		case command.SetOwned:
			h.reused(hashName(op.Name), hashBytes(op.Value))
		case command.DeleteIf:
			if op.Condition == command.IfEqual {
				h.compared(op.Name, op.Operand, LateRelease)
			}
		case command.MemberRemove:
			for r := range h.records.named(hashName(op.Name)) {
				if r.stage != stageHeld && r.of == op.Type && h.request.presents(r.identity) {
					h.late(r, LateRelease)
				}
			}
		case command.Delete:
			h.deleted()
		case command.HoldRelease:
			h.nativeRequest(op.Name, op.Hold, op.By.Session, LateRelease)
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
	if identity == r.identity {
		r.identity = 0
	}
	if from.is(r.acquirer) && (r.stage != stageHeld || r.identity == 0) {
		r.acquirer = connection{}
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
		if r.stage != stageHeld && r.of == 0 && r.identity == hashBytes(value) {
			h.late(r, action)
		}
	}
}

func (h *Holds) examineScript(script *command.Script) {
	q := &h.request
	var candidates []*record
	for _, key := range script.Keys {
		for r := range h.records.named(keyHash(hashBytes(key)) + keyHash(script.Database)) {
			switch {
			case r.written == q.number || r.identity == 0 || !q.presents(r.identity):
			case r.call == q.fingerprint():
				r.attempted(r.identity, q.from)
			case r.stage != stageHeld && r.trials < maxTrials:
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
		case effect.acquires && r.call != 0:
			r.attempted(r.identity, q.from)
		case effect.acquires || effect.action == "":
			// After a plain SET NX, a script that takes a free lock is a renewal in some libraries
			// and a retry in others.
			r.trials++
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
		if r.identity != 0 && !r.Hold.ID.IsZero() && r.Hold.Session == session &&
			(r.Hold.ID == hold.Waiter || hold.Waiter.IsZero() && r.Hold.Token == hold.Token &&
				(!r.shared || r.Hold.Reason == fsm.ReasonSessionEnded)) {
			h.late(r, action)
		}
	}
}

// sessionRequest counts only the first request, so that a client that keeps renewing an ended
// session does not visit all its holds each time.
func (h *Holds) sessionRequest(session command.SessionID, action Action) {
	for r := range h.records.bySession[session] {
		if r.identity != 0 {
			h.late(r, action)
		}
	}
	delete(h.records.bySession, session)
}

func (h *Holds) late(r *record, action Action) {
	h.noteLate(r, action)
	h.report(r)
}

func (h *Holds) noteLate(r *record, action Action) {
	r.Action, r.At, r.SuccessorCount = action, h.entry.Now, r.followed
	if action != LateRenewal { // the holder is done, and any further request is a repetition
		r.identity, r.acquirer = 0, connection{}
	}
	if r.Hold.Client == nil {
		r.Hold.Client, r.Hold.LateClient = h.caller(), true
	}
	// A node opens a new session when it starts, so it does not announce what it replays. The log
	// does not say which node served a session's renewal.
	if r.announces = h.request.from.node == h.entry.Node; h.request.from.node.IsZero() {
		r.announces = h.entry.Proposed
	}
}

func (h *Holds) report(r *record) {
	first := r.stage != stageOverrun
	if h.records.move(r, stageOverrun); first && r.announces && h.OnOverrun != nil {
		h.OnOverrun(h.entry.Index, h.export(r))
	}
}

// export copies a record's overrun.
func (h *Holds) export(r *record) Overrun {
	overrun := r.clone()
	for i := range overrun.Successors {
		if hold := &overrun.Successors[i]; hold.Client == nil && !hold.ID.IsZero() {
			hold.Client = h.Origins.ofHold(hold)
		}
	}
	return overrun
}

// suspectDelete handles a plain DEL from another connection than the one that acquired the lock.
// It is not enough that this connection acquired an expired hold, since it may belong to the
// connection pool of the rightful holder.
func (h *Holds) suspectDelete(victim *record) {
	for r := victim.next; r != nil; r = r.next {
		window := max(deleteWindowTTLs*r.Hold.TTLMs, minDeleteWindowMs)
		if r.stage == stageHeld || !h.request.from.is(r.acquirer) || len(r.Successors) == 0 ||
			h.entry.Now > r.Hold.Ended.Add(window) {
			continue
		}
		h.noteLate(r, LateDelete)
		r.victim, r.Successors[len(r.Successors)-1] = victim.acquirer, victim.Hold.clone()
		if h.records.move(r, r.stage); r.stage == stageExpired && r.announces && h.OnSuspect != nil {
			h.OnSuspect(h.entry.Index, h.export(r))
		}
		return
	}
}

// deleted confirms a suspected DEL if its victim also deletes the lock, and so had not released it.
func (h *Holds) deleted() {
	name, plain := h.request.plainDelete()
	if !plain {
		return
	}
	for r := range h.records.named(hashName(name)) {
		if h.request.from.is(r.victim) {
			r.victim = connection{}
			h.report(r)
		} else if h.request.from.is(r.acquirer) {
			r.acquirer = connection{} // it has finished, without removing another holder's lock
		}
	}
}

// VerifyDelete asks the members whose lock a suspected DEL has removed. If that was another client,
// it has all members record the overrun. The arguments are those of Holds.OnSuspect.
func VerifyDelete(ctx context.Context, node Node, index uint64, suspect Overrun) {
	query := &Query{Read: Moment{Index: index}, Holds: &HoldQuery{Find: &suspect}}
	for _, found := range MergeHolds(node.Gather(ctx, query), 1).Overruns {
		if n := len(found.Successors); n > 0 && differ(found.Hold.Client, found.Successors[n-1].Client) {
			node.Gather(ctx, &Query{Read: query.Read, Holds: &HoldQuery{Find: &suspect, Confirm: true}})
		}
	}
}

// differ reports whether two connections are known to belong to different clients.
func differ(a, b *Client) bool {
	switch {
	case a == nil || b == nil:
		return false
	case a.User != b.User:
		return true
	case a.Name != "" && b.Name != "":
		return a.Name != b.Name
	}
	hostA, _, _ := net.SplitHostPort(a.Address)
	hostB, _, _ := net.SplitHostPort(b.Address)
	return hostA != hostB
}
