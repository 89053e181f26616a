package inspection

import (
	"bytes"
	"cmp"
	"fmt"
	"runtime/debug"
	"sync"
	"sync/atomic"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
)

// Limits on the fields that a lock's hash has besides its holders, such as Redisson's "mode".
const maxFields, maxFieldBytes = 2, 32

// Entry is an applied log entry.
type Entry struct {
	Index uint64
	Now   command.Instant
	Node  command.SessionID // owns this node's lanes
	// Proposed means that this process proposed the entry as the leader.
	Proposed bool
	Trace    fsm.Trace
}

// Holds follows the holds of all locks through the log, keeps their history and detects overruns.
// Every node reaches the same conclusions from the same entries, but knows only its own clients.
// It is safe for concurrent use.
type Holds struct {
	// Origins identifies clients. It must be set, and must get each entry after Holds.
	Origins *Origins
	// OnOverrun is called once for an overrun, on the node that served the late request. OnSuspect is
	// called there for a plain DEL that needs VerifyDelete. Both may be nil, and must neither block
	// nor call Holds.
	OnOverrun, OnSuspect func(index uint64, overrun Overrun)

	scanning sync.Mutex   // keeps concurrent reports on all classes to one processor
	scans    atomic.Int32 // that run or wait

	mu      sync.Mutex
	since   command.Instant // from when on every entry has been seen; 0 before the first
	records records
	history holdHistory
	entry   Entry
	request request
	trials  trials
}

// Apply processes a log entry. An error reports a bug, after which all records are discarded: a
// panic would stop every node at the same entry, and again after each restart.
func (h *Holds) Apply(entry Entry) (err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	defer func() {
		if cause := recover(); cause != nil {
			h.since, h.records, h.history, h.trials = 0, records{}, holdHistory{}, trials{}
			err = fmt.Errorf("log index %d: %v\n%s", entry.Index, cause, debug.Stack())
		}
	}()
	h.entry, h.since = entry, cmp.Or(h.since, entry.Now)
	steps, done := entry.Trace.Steps, 0
	for i := range entry.Trace.Requests {
		request := &entry.Trace.Requests[i]
		if done < request.From {
			h.follow(&fsm.TraceRequest{}, steps[done:request.From])
		}
		h.follow(request, steps[request.From:request.To])
		h.examineRequest()
		done = request.To
	}
	h.follow(&fsm.TraceRequest{}, steps[done:])
	h.records.trim()
	h.entry.Trace, h.request.steps = fsm.Trace{}, nil
	return nil
}

// Reset stops following the current holds. Call it when a snapshot replaces the state, because the
// skipped entries may have ended them. The history and the overruns stay.
func (h *Holds) Reset() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.since = 0
	for r := range h.records.queues[stageOverrun].all {
		h.records.unindex(r)
	}
	for _, stage := range []stage{stageHeld, stageExpired} {
		for r := range h.records.queues[stage].all {
			h.records.drop(r)
		}
	}
}

func (h *Holds) follow(request *fsm.TraceRequest, steps []fsm.TraceStep) {
	h.request.begin(request, steps)
	members := 0 // start of the steps of the next key's members
	for i := range steps {
		switch step := &steps[i]; step.Kind {
		case fsm.TraceMemberAdded, fsm.TraceMemberRemoved:
			continue
		case fsm.TraceWrite:
			h.written(step, steps[members:i])
		case fsm.TraceDelete:
			for r := range h.records.named(hashName(step.Name)) {
				if r.stage == stageHeld {
					h.end(r, step.Name, step.Reason)
				}
			}
		case fsm.TraceGrant:
			h.addSuccessor(hashName(step.Name), 0,
				&Hold{Token: step.Token, ID: step.Hold, Session: step.Session, Since: h.entry.Now})
		case fsm.TraceEnd:
			h.nativeEnded(step)
		}
		members = i + 1
	}
}

// written processes a write to a Redis key that still exists.
func (h *Holds) written(step *fsm.TraceStep, members []fsm.TraceStep) {
	key, held := hashName(step.Name), false
	var fields []command.FieldValue
	for r := range h.records.named(key) {
		switch {
		case r.stage != stageHeld:
		case r.keyToken != step.Token:
			h.end(r, step.Name, fsm.ReasonOverwritten)
		case removes(members, r):
			h.end(r, step.Name, fsm.ReasonDeleted)
		default:
			held, fields, r.written = true, r.fields, h.request.number
			if r.deadline != step.Deadline {
				r.setDeadline(h.entry.Now, step.Deadline)
				h.records.move(r, stageHeld)
			}
		}
	}
	if step.Type == 0 && !held && uint64(step.Token) == h.entry.Index {
		identity := hashBytes(step.Value)
		if step.IfAbsent || h.request.acquires(key, identity) {
			h.begin(step, key, step.Value, identity, nil)
		} else {
			h.reused(key, identity)
		}
	}
	for i := range members {
		if members[i].Kind != fsm.TraceMemberAdded {
			continue
		}
		member := members[i].Text
		if identity := uint64(hashKey(member)); h.request.acquires(key, identity) {
			if !held {
				held, fields = true, h.request.otherFields(step.Name)
			}
			h.begin(step, key, []byte(clip(member, MaxHolderBytes)), identity, fields)
		} else {
			h.reused(key, identity)
		}
	}
}

func removes(members []fsm.TraceStep, r *record) bool {
	for i := range members {
		if m := &members[i]; m.Kind == fsm.TraceMemberRemoved &&
			clip(m.Text, MaxHolderBytes) == string(r.Hold.Holder) {
			return true
		}
	}
	return false
}

// otherFields returns the constant fields that the start of the request writes to a hash.
func (q *request) otherFields(name command.Name) (fields []command.FieldValue) {
	const searched = 32
	for i := 1; i < min(len(q.steps), searched) && len(fields) < maxFields; i++ {
		field, write := &q.steps[i-1], &q.steps[i]
		if field.Kind == fsm.TraceMemberAdded && write.Type == command.Hash && write.Name == name &&
			max(len(field.Text), len(field.Value)) <= maxFieldBytes &&
			!q.presents(uint64(hashKey(field.Text))) {
			fields = append(fields,
				command.FieldValue{Field: []byte(field.Text), Value: bytes.Clone(field.Value)})
		}
	}
	return fields
}

func (h *Holds) begin(
	step *fsm.TraceStep, key keyHash, holder []byte, identity uint64, fields []command.FieldValue,
) {
	r := h.records.create(step.Name, key)
	r.Hold.Token, r.Hold.Since, r.Hold.Client = command.Token(h.entry.Index), h.entry.Now, h.caller()
	r.Hold.Holder = append(r.Hold.Holder, clip(holder, MaxHolderBytes)...)
	r.identity, r.call, r.written = identity, h.request.fingerprint(), h.request.number
	r.keyToken, r.of, r.fields = step.Token, step.Type, fields
	if len(holder) <= MaxHolderBytes { // a longer value is data, and a DEL invalidates it
		r.acquirer = h.request.from
	}
	r.setDeadline(h.entry.Now, step.Deadline)
	h.addSuccessor(key, identity, &r.Hold)
	h.records.insert(r, stageHeld)
}

// caller returns the client of the request, or nil if another node served it.
func (h *Holds) caller() *Client {
	if h.request.from.node != h.entry.Node {
		return nil
	}
	return h.Origins.ofLane(h.request.from.lane)
}

func (r *record) setDeadline(now, deadline command.Instant) {
	r.used = max(r.used, usedPercent(now, r.deadline, r.Hold.TTLMs))
	r.deadline, r.Hold.TTLMs = deadline, max(int64(deadline-now), 0)
}

// usedPercent returns how much of a TTL has passed.
func usedPercent(now, deadline command.Instant, ttlMs int64) uint8 {
	if ttlMs <= 0 {
		return 0
	}
	return uint8(min(max(100-100*float64(deadline-now)/float64(ttlMs), 0), 100))
}

// end ends the hold of a Redis lock.
func (h *Holds) end(r *record, name command.Name, reason string) {
	q := &h.request
	r.Hold.Ended, r.Hold.Reason = h.entry.Now, reason
	if reason == fsm.ReasonExpired {
		r.Hold.Ended = r.deadline
	} else if reason == fsm.ReasonDeleted && (q.from.is(r.acquirer) || q.presents(r.identity)) {
		r.Hold.Reason = fsm.ReasonReleased
	}
	past := PastHold{Hold: r.Hold}
	if reason == fsm.ReasonForced {
		force, _ := q.single[0].(command.ForceUnlock)
		past.Actor, past.Why = force.Actor, force.Reason
	}
	used := max(r.used, usedPercent(r.Hold.Ended, r.deadline, r.Hold.TTLMs))
	h.history.record(r.partition, name, &past, used)
	h.updateSuccessor(r.next, &r.Hold)
	if _, plain := q.plainDelete(); plain && r.Hold.Reason == fsm.ReasonDeleted {
		h.suspectDelete(r)
	}
	if reason == fsm.ReasonExpired {
		h.records.move(r, stageExpired)
	} else {
		h.records.drop(r)
	}
}

func isExpiry(reason string) bool {
	return reason == fsm.ReasonExpired || reason == fsm.ReasonSessionEnded ||
		reason == fsm.ReasonMaxHold
}

func (h *Holds) nativeEnded(step *fsm.TraceStep) {
	past := PastHold{Hold: Hold{
		Token: step.Token, ID: step.Hold, Session: step.Session, Since: step.Since, Ended: step.Ended,
		TTLMs: step.TTLMs, Reason: step.Reason,
	}}
	if isExpiry(step.Reason) && step.Ended < step.Deadline { // its session agreed to end early
		past.TTLMs -= int64(step.Deadline - step.Ended)
	}
	h.history.record(partitionOf(step.Name.Key), step.Name, &past,
		usedPercent(step.Ended, step.Deadline, step.TTLMs))
	key := hashName(step.Name)
	earlier := h.records.byName[key]
	if earlier == nil && !isExpiry(step.Reason) {
		return
	}
	hold := past.Hold
	hold.Holder, hold.Client = []byte(clip(step.Text, MaxHolderBytes)), h.Origins.ofHold(&hold)
	if h.updateSuccessor(earlier, &hold); !isExpiry(step.Reason) {
		return
	}
	r := h.records.create(step.Name, key)
	r.Hold, r.identity, r.shared = hold, 1, step.Shared
	h.records.insert(r, stageExpired)
	// A client that was silent since before its wait ended may never have learned of the grant.
	unnoticed := step.Waited && step.Since > step.Deadline.Add(-step.TTLMs)
	if step.Reason == fsm.ReasonSessionEnded && !unnoticed {
		h.records.indexSession(r)
	}
}

// addSuccessor adds a new hold to the expired holds of its name.
func (h *Holds) addSuccessor(key keyHash, identity uint64, hold *Hold) {
	for r := range h.records.named(key) {
		if r.stage == stageHeld {
			continue
		}
		r.victim = connection{}
		if r.attempted(identity, h.request.from); r.identity == 0 && r.acquirer.lane == 0 {
			if r.stage == stageExpired && r.Action == "" {
				h.records.drop(r)
			}
			continue
		}
		if r.followed++; len(r.Successors) < MaxSuccessors {
			r.Successors = append(r.Successors, hold.clone())
			h.records.resize(r)
		}
	}
}

// updateSuccessor copies the end of a hold to r and the older records of its name.
func (h *Holds) updateSuccessor(r *record, hold *Hold) {
	for ; r != nil; r = r.next {
		for i := range r.Successors {
			if r.Successors[i].Same(hold) {
				r.Successors[i] = hold.clone()
				h.records.resize(r)
			}
		}
	}
}
