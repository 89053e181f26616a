package fsm

import "github.com/coordd/coordd/fsm/command"

// Trace describes how an entry used keys and native locks, for diagnostics. Unlike events, it has
// deadlines, the members of collections, and the requests that changed nothing. It omits whatever
// was rolled back. Tracing reads no table, so it affects neither replies nor work budgets.
//
// The reads of a request are omitted once it has 4,096 steps, and its other steps on Redis keys
// once it has 32,768.
type Trace struct {
	Steps    []TraceStep
	Requests []TraceRequest // in the order of their steps
	// TokenBase is the token of the entry's grants minus its index.
	TokenBase uint64
}

// A script may loop over a few keys until its budget ends. No lock script comes near these limits.
const maxTracedReads, maxTracedSteps = 4 << 10, 32 << 10

const maxTracedMemberBytes = 256

// TraceRequest is a command that ran. Successful native acquires and releases are omitted.
type TraceRequest struct {
	Op       command.Op // without Restricted, Numbered and UnlessStale around it
	Node     command.SessionID
	Lane     uint64
	From, To int // it caused Steps[From:To]
}

// TraceKind says what a TraceStep did, and so which of its fields are set.
type TraceKind uint8

// The kinds of steps. A member's step belongs to the key of the next TraceWrite or TraceDelete.
const (
	TraceRead          TraceKind = iota + 1 // a Redis key was read or watched
	TraceWrite                              // a Redis key got a value, elements or a deadline
	TraceDelete                             // a Redis key was deleted, or expired
	TraceMemberAdded                        // Text and Value
	TraceMemberRemoved                      // Text
	TraceGrant                              // a native hold began
	TraceEnd                                // a native hold ended
	TraceUnreserve                          // a forced unlock ended a reservation
	TraceLateMark                           // the run with Token was marked after its hold
)

// TraceStep is one access to a key, or one change of a native hold on one of its names.
type TraceStep struct {
	Kind     TraceKind
	Type     command.Collection // of a written key or a read member; 0 for a string
	IfAbsent bool               // the write was conditional on the key's absence
	SetsTTL  bool               // the write was a SET or EXPIRE that left a deadline
	Waited   bool               // the hold was granted from the queue
	Shared   bool               // the hold was a reader or a permit
	Name     command.Name
	Token    command.Token
	Deadline command.Instant // 0 for none
	Value    []byte          // written or deleted; of a read, the one member that it asked for
	Text     string          // a member, or the client name of an ended hold's session
	Reason   string

	Hold         command.WaiterID
	Session      command.SessionID
	Owner        string
	Since, Ended command.Instant
	TTLMs        int64 // of the hold or its session

	// These describe the end of a job's run.
	Outcome  RunOutcome
	Tick     string
	PeriodMs int64
}

// EnableTrace makes the machine trace the following entries. Only the goroutine that calls Apply
// may call it.
//
//go:noinline
func (h *Machine) EnableTrace() { machineOf(h).tracer.enabled = true }

// Trace returns the trace of the last entry. It is valid until the next one, and must not be
// modified. Only the goroutine that calls Apply may call it.
//
//go:noinline
func (h *Machine) Trace() Trace { return machineOf(h).tracer.Trace }

type tracer struct {
	Trace
	enabled bool
	start   int    // of the steps of the running request
	members []byte // that reads asked for; a script reuses the memory of its arguments
}

// admits reports whether the running request may have another step.
func (t *tracer) admits(limit int) bool { return t.enabled && len(t.Steps)-t.start < limit }

func (t *tracer) reset() {
	if max(cap(t.Steps), cap(t.Requests)) > maxReusedEvents {
		t.Trace, t.members = Trace{}, nil
	}
	clear(t.Steps)
	t.Steps, t.members, t.start = t.Steps[:0], t.members[:0], 0
	clear(t.Requests)
	t.Requests = t.Requests[:0]
}

func (t *tracer) truncate(steps int) {
	for i := steps; i < len(t.Steps); i++ {
		if step := &t.Steps[i]; step.Kind == TraceRead {
			t.members = t.members[:len(t.members)-len(step.Value)]
		}
	}
	clear(t.Steps[steps:])
	t.Steps, t.start = t.Steps[:steps], min(t.start, steps)
}

func (t *tracer) add(kind TraceKind, name command.Name) *TraceStep {
	t.Steps = roomy(t.Steps)[:len(t.Steps)+1] // the spare capacity is always zero
	step := &t.Steps[len(t.Steps)-1]
	step.Kind, step.Name = kind, name
	return step
}

func (t *tracer) read(name command.Name) {
	if t.admits(maxTracedReads) {
		t.add(TraceRead, name)
	}
}

// readBy is read for an op that may ask for one member.
func (t *tracer) readBy(op command.Op, name command.Name) {
	if !t.admits(maxTracedReads) {
		return
	}
	step := t.add(TraceRead, name)
	asked, is := op.(command.Members)
	if is && len(asked.Members) == 1 && len(asked.Members[0]) <= maxTracedMemberBytes {
		start := len(t.members)
		t.members = append(t.members, asked.Members[0]...)
		step.Type, step.Value = asked.Type, t.members[start:]
	}
}

func (t *tracer) write(key nameKey, record *nameRecord, op command.Op) {
	if !t.admits(maxTracedSteps) {
		return
	}
	step := t.add(TraceWrite, key.name())
	step.Token, step.Deadline, step.Value = record.token, record.deadline, record.value
	if record.isCollection() {
		step.Type = command.Collection(record.holding)
	}
	switch op := op.(type) {
	case command.Set:
		step.IfAbsent, step.SetsTTL = op.Condition == command.IfAbsent, record.deadline != 0
	case command.SetOwned:
		step.IfAbsent, step.SetsTTL = true, record.deadline != 0
	case command.MultiSet:
		step.IfAbsent = op.IfAbsent
	case command.ExpireKey:
		step.SetsTTL = true
	}
}

func (t *tracer) delete(key nameKey, record *nameRecord, reason string) {
	if t.admits(maxTracedSteps) {
		step := t.add(TraceDelete, key.name())
		step.Value = record.value
		step.Token, step.Deadline, step.Reason = record.token, record.deadline, reason
	}
}

func (t *tracer) member(kind TraceKind, member string, value []byte) {
	if t.admits(maxTracedSteps) {
		step := t.add(kind, command.Name{})
		step.Text, step.Value = member, value
	}
}

func (t *tracer) grant(id command.WaiterID, a *acquireRecord) {
	if !t.enabled {
		return
	}
	for _, name := range a.names {
		step := t.add(TraceGrant, command.Name{Key: name})
		step.Token, step.Hold, step.Session, step.Owner = a.token, id, a.session, a.owner
	}
}

func (t *tracer) end(id command.WaiterID, a *acquireRecord, end *ending, session *sessionRecord) {
	if !t.enabled {
		return
	}
	ttl, deadline := a.ttl, a.deadline
	switch {
	case end.reason == ReasonMaxHold:
		ttl = a.maxHold
	case !a.session.IsZero():
		ttl, deadline = session.ttl, session.deadline
	}
	for _, name := range a.names {
		step := t.add(TraceEnd, command.Name{Key: name})
		step.Token, step.Hold, step.Session, step.Text = a.token, id, a.session, session.clientName
		step.Since, step.Ended, step.Reason, step.Owner = a.since, end.at, end.reason, a.owner
		step.TTLMs, step.Deadline, step.Waited = ttl, deadline, a.since > a.asked
		step.Shared = a.mode == command.Shared || a.mode == command.Semaphore
		step.Outcome, step.Tick, step.PeriodMs = end.run.outcome, end.run.tick, end.run.period
	}
}

func (t *tracer) lateMark(job string, token command.Token) {
	if t.enabled {
		t.add(TraceLateMark, command.Name{Key: job}).Token = token
	}
}

func (t *tracer) unreserve(a *acquireRecord) {
	if !t.enabled {
		return
	}
	for _, name := range a.names {
		t.add(TraceUnreserve, command.Name{Key: name})
	}
}

// request ends the steps of a command, which began at the given one.
func (t *tracer) request(c *command.Command, reply *command.Reply, from int) {
	if !t.enabled {
		return
	}
	t.start = len(t.Steps)
	op := c.Op
	if restricted, is := op.(command.Restricted); is {
		op = restricted.Op
	}
	if numbered, is := op.(command.Numbered); is {
		op = numbered.Op
	}
	if numbered, is := op.(command.UnlessStale); is {
		op = numbered.Op
	}
	// The decoder reuses the memory of these ops when the entry has been applied.
	switch native := op.(type) {
	case command.HoldAcquire, command.JobAcquire, command.Numbered:
		return
	case command.HoldRelease:
		if !reply.IsError() {
			return
		}
		op = command.HoldRelease{Name: native.Name, Hold: native.Hold, By: native.By}
	}
	t.Requests = append(t.Requests, TraceRequest{op, c.Request.Session, c.Lane, from, len(t.Steps)})
}
