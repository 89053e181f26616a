package inspection

import (
	"bytes"
	"cmp"
	"fmt"
	"runtime/debug"
	"slices"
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
	// ClockOffset is Unix time minus replicated time after the entry, in milliseconds; 0 if unknown.
	ClockOffset int64
}

// token returns the token of the entry's grants.
func (e *Entry) token() command.Token { return command.Token(e.Trace.TokenBase + e.Index) }

// Holds follows the holds of all locks through the log, keeps their history and detects overruns.
// Every node reaches the same conclusions from the same entries, but knows only its own clients.
// It is safe for concurrent use.
type Holds struct {
	// Origins identifies clients. It must be set, and must get each entry after Holds.
	Origins *Origins
	// OnOverrun is called once for an overrun, on the node that served the late request. OnSuspect is
	// called on one node for a request that needs Verify. OnSaveDue is called when a restart would
	// lose something that Save keeps. All may be nil, and must neither block nor call Holds.
	OnOverrun, OnSuspect func(index uint64, overrun Overrun)
	OnSaveDue            func()

	scanning sync.Mutex   // keeps concurrent reports on all classes to one processor
	scans    atomic.Int32 // that run or wait

	mu sync.Mutex
	knowledge
	entry   Entry
	request request
	trials  trials
	scratch []byte
}

// knowledge is what Holds has learned from the log.
type knowledge struct {
	index     uint64 // of the last entry
	now       command.Instant
	replaying bool            // the entries up to index were processed before a restart
	since     command.Instant // from when on every entry has been seen; 0 before the first
	missed    command.Token   // the last grant that may have been missed
	clock     Clock

	records         records
	history, losses holdHistory // of the holds that ended normally, and of the others
	tallies         tallies
	reservations    reservations
	// unlisted is the latest time at which a hold in progress or an overrun was evicted.
	unlisted [partitions]command.Instant
}

// Apply processes a log entry. An error reports a bug, after which all records are discarded: a
// panic would stop every node at the same entry, and again after each restart.
func (h *Holds) Apply(entry Entry) (err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	defer func() {
		if cause := recover(); cause != nil {
			h.knowledge, h.trials = knowledge{missed: entry.token()}, trials{}
			err = fmt.Errorf("log index %d: %v\n%s", entry.Index, cause, debug.Stack())
		}
	}()
	if h.replaying && h.replayed(&entry) {
		return nil
	}
	h.clock.note(h.now, entry.Now, entry.ClockOffset)
	h.entry, h.since = entry, cmp.Or(h.since, entry.Now)
	h.index, h.now = entry.Index, entry.Now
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
	if done < len(steps) {
		h.follow(&fsm.TraceRequest{}, steps[done:])
	}
	h.trim()
	h.entry.Trace, h.request.steps = fsm.Trace{}, nil
	return nil
}

// replayed reports whether the loaded records include the entry. It discards them if the times show
// that they belong to another log, as they may after a recovery.
func (h *Holds) replayed(entry *Entry) bool {
	order := cmp.Compare(entry.Index, h.index)
	if times := cmp.Compare(entry.Now, h.now); times != 0 && times != order {
		h.knowledge = knowledge{missed: entry.token() - 1}
		return false
	}
	h.replaying = order <= 0
	return h.replaying
}

// Restored must be called when a snapshot with that last index replaces the state. If entries were
// skipped, it stops following the current holds, which they may have ended, and the records are
// complete only from the next entry on. The history and the overruns stay.
func (h *Holds) Restored(index uint64, lastToken command.Token) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if index <= h.index {
		return
	}
	h.index, h.replaying, h.since, h.missed = index, false, 0, lastToken
	for r := range h.records.queues[stageOverrun].all {
		h.records.unindex(r)
	}
	for _, stage := range []stage{stageHeld, stageExpired} {
		for r := range h.records.queues[stage].all {
			h.records.drop(r)
		}
	}
}

// RequestSave calls OnSaveDue. Call it for each snapshot, which shortens what a restart replays.
func (h *Holds) RequestSave() {
	if h.OnSaveDue != nil {
		h.OnSaveDue()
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
			if !h.written(step, steps[members:i]) && step.Token <= h.missed && step.SetsTTL {
				h.adoptRenewed(step, steps[:i])
			}
		case fsm.TraceDelete:
			if !h.removed(step) && step.Token <= h.missed {
				h.adoptEnded(step, steps[:i])
			}
		case fsm.TraceGrant:
			h.scratch = append(h.scratch[:0], clip(step.Owner, MaxHolderBytes)...)
			h.addSuccessor(hashName(step.Name), 0, &Hold{
				Token: step.Token, ID: step.Hold, Session: step.Session, Owner: h.scratch, Since: h.now,
			})
		case fsm.TraceUnreserve:
			h.reservationEnded(step)
		case fsm.TraceEnd:
			h.nativeEnded(step)
		case fsm.TraceLateMark:
			h.markedLate(step.Name.Key, step.Token)
		}
		members = i + 1
	}
}

// removed processes the end of a Redis key, and reports whether it had a known holder.
func (h *Holds) removed(step *fsm.TraceStep) (held bool) {
	for r := range h.records.named(hashName(step.Name)) {
		if r.stage == stageHeld {
			h.end(r, step.Name, step.Reason)
			held = true
		}
	}
	return held
}

// written processes a write to a Redis key that still exists, and reports whether it has a known
// holder.
func (h *Holds) written(step *fsm.TraceStep, members []fsm.TraceStep) (held bool) {
	key, expired := hashName(step.Name), false
	var fields []command.FieldValue
	for r := range h.records.named(key) {
		switch {
		case r.stage != stageHeld:
			expired = true
		case r.KeyToken != step.Token && h.promotes(r, step):
			h.end(r, step.Name, fsm.ReasonReleased)
		case r.KeyToken != step.Token:
			h.end(r, step.Name, fsm.ReasonOverwritten)
		case removes(members, r):
			h.end(r, step.Name, fsm.ReasonDeleted)
		default:
			held, fields, r.written = true, r.Fields, h.request.number
			if r.Deadline != step.Deadline || step.SetsTTL {
				h.renew(r, step.Deadline)
			}
		}
	}
	if step.Type == 0 && !held && step.Token == h.entry.token() {
		identity := hashBytes(step.Value)
		if expired && h.retaken(key, identity) || step.IfAbsent || h.request.acquires(key, identity) {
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
		if identity := hashText(member); h.request.acquires(key, identity) {
			if !held {
				held, fields = true, h.request.otherFields(step.Name)
			}
			h.begin(step, key, []byte(clip(member, MaxHolderBytes)), identity, fields)
		} else {
			h.reused(key, identity)
		}
	}
	return held
}

// promotes reports whether the write is a holder's own change from its ID with a suffix to the ID
// alone, as when a waiting writer of DistributedLock gets its turn. Another client's ID may be a
// prefix by chance, so the script must also prove to compare the whole value, and must derive that
// from the ID: a client that takes a lock over passes the value that it has read.
func (h *Holds) promotes(r *record, step *fsm.TraceStep) bool {
	script, isScript := scriptOf(h.request.single[0])
	id := step.Value
	if !isScript || r.Of != 0 || len(id) >= len(r.Hold.Holder) ||
		!bytes.HasPrefix(r.Hold.Holder, id) || !h.request.presents(hashBytes(id)) ||
		h.request.presents(r.Identity) {
		return false
	}
	other := slices.Concat(r.Hold.Holder, []byte{0})
	return h.trials.replacesOnly(&script, r, r.Hold.Holder, other, h.now)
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
			!q.presents(hashText(field.Text)) {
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
	r.Hold.Token, r.Hold.Since, r.Hold.Client = h.entry.token(), h.entry.Now, h.caller()
	r.Hold.Holder = append(r.Hold.Holder, clip(holder, MaxHolderBytes)...)
	r.Identity, r.Call, r.written = identity, h.request.fingerprint(), h.request.number
	r.KeyToken, r.Of, r.Fields = step.Token, step.Type, fields
	if len(holder) <= MaxHolderBytes { // a longer value is data, and a DEL invalidates it
		r.Acquirer = h.request.from
	}
	r.setDeadline(h.entry.Now, step.Deadline)
	h.addSuccessor(key, identity, &r.Hold)
	h.insert(r, stageHeld)
}

// caller returns the client of the request, or nil if another node served it.
func (h *Holds) caller() *Client {
	if h.request.from.Node != h.entry.Node {
		return nil
	}
	return h.Origins.ofLane(h.request.from.Lane)
}

// renew processes a new deadline. A holder that lowers its TTL without gaining time has finished,
// and keeps the key only so that the job does not start again too soon.
func (h *Holds) renew(r *record, deadline command.Instant) {
	q := &h.request
	if r.Deadline != 0 && deadline != 0 {
		passed, gained := r.Hold.TTLMs-int64(r.Deadline-h.now), int64(deadline-r.Deadline)
		if r.Of == 0 && 2*gained < passed && (q.presents(r.Identity) || q.from.is(r.Acquirer)) {
			r.FullTTLMs = cmp.Or(r.FullTTLMs, r.Hold.TTLMs)
		} else {
			r.FullTTLMs, r.Renewal = 0, q.fingerprint()
			r.Renews = r.Renews || passed > r.Hold.TTLMs/100 // not a second step of the acquire
		}
	}
	r.setDeadline(h.now, deadline)
	h.records.move(r, stageHeld)
}

func (r *record) setDeadline(now, deadline command.Instant) {
	r.Used = max(r.Used, usedPercent(now, r.Deadline, r.Hold.TTLMs))
	r.Deadline, r.Hold.TTLMs = deadline, max(int64(deadline-now), 0)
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
	r.Hold.Ended, r.Hold.Reason = h.now, reason
	switch {
	case reason == fsm.ReasonExpired:
		r.Hold.Ended = r.Deadline
	case reason != fsm.ReasonDeleted:
	case q.presents(r.Identity) || r.Identity != 0 && q.watches(r.key):
		r.Hold.Reason = fsm.ReasonReleased
	case q.from.is(r.Acquirer):
		r.Hold.Reason, r.Hold.Unchecked = fsm.ReasonReleased, r.Contended
	}
	if !r.Unproven {
		h.addToHistory(r, name)
	}
	h.updateSuccessor(r.next, &r.Hold)
	if _, plain := q.plainDelete(); plain && r.Hold.Reason == fsm.ReasonDeleted {
		h.suspectDelete(r)
	}
	switch {
	case reason == fsm.ReasonExpired:
	case r.Unproven && r.Hold.Reason != fsm.ReasonReleased:
		r.Identity = 0
	default:
		h.records.drop(r)
		return
	}
	h.records.move(r, stageExpired)
}

func (h *Holds) addToHistory(r *record, name command.Name) {
	past := PastHold{Hold: r.Hold}
	used := max(r.Used, usedPercent(r.Hold.Ended, r.Deadline, r.Hold.TTLMs))
	if r.FullTTLMs != 0 && past.Reason == fsm.ReasonExpired {
		// The record stays, so that a request with its value can show that the holder went on.
		past.Reason, past.TTLMs, used = fsm.ReasonReleased, r.FullTTLMs, r.Used
		r.Acquirer = connection{}
	}
	h.request.noteOperator(&past)
	h.keep(r.class, name, &past, used)
}

func isExpiry(reason string) bool {
	return reason == fsm.ReasonExpired || reason == fsm.ReasonSessionEnded ||
		reason == fsm.ReasonMaxHold
}

func (h *Holds) nativeEnded(step *fsm.TraceStep) {
	past := PastHold{Hold: Hold{
		Token: step.Token, ID: step.Hold, Session: step.Session, Since: step.Since, Ended: step.Ended,
		TTLMs: step.TTLMs, Reason: step.Reason,
	}, Run: runOf(step)}
	if isExpiry(step.Reason) && step.Ended < step.Deadline { // its session agreed to end early
		past.TTLMs -= int64(step.Deadline - step.Ended)
	}
	client := clip(step.Text, MaxHolderBytes)
	h.scratch = append(append(h.scratch[:0], client...), clip(step.Owner, MaxHolderBytes)...)
	past.Holder, past.Owner = h.scratch[:len(client)], h.scratch[len(client):]
	key := hashName(step.Name)
	earlier := h.records.byName[key]
	if earlier != nil || endingOf(step.Reason) != endNormal {
		past.Client = h.Origins.ofHold(&past.Hold)
	}
	h.request.noteOperator(&past)
	h.keep(classOf(step.Name.Key), step.Name, &past,
		usedPercent(step.Ended, step.Deadline, step.TTLMs))
	h.updateSuccessor(earlier, &past.Hold)
	if !isExpiry(step.Reason) {
		return
	}
	r := h.records.create(step.Name, key)
	r.Hold, r.Identity, r.Shared = past.clone(), 1, step.Shared
	r.Renews = step.Deadline.Add(-step.TTLMs) > step.Since
	h.insert(r, stageExpired)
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
		h.prove(r)
		r.attempted(identity, h.request.from)
		r.Chained = r.Chained || r.Victim.Lane != 0
		if r.Identity == 0 && r.Acquirer.Lane == 0 {
			if r.stage == stageExpired && r.Action == "" {
				h.records.drop(r)
			}
			continue
		}
		r.Followed++
		switch {
		case len(r.Successors) < MaxSuccessors:
			r.Successors = append(r.Successors, hold.clone())
		case r.Action == "" && r.expectsPlain(h.now): // Verify needs the latest
			r.Successors[MaxSuccessors-1] = hold.clone()
		default:
			continue
		}
		h.records.resize(r)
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
