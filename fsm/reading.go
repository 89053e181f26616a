package fsm

import (
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/canonical"
	"github.com/coordd/coordd/fsm/internal/versions"
)

const (
	// briefRows is how many rows a read may look at while Apply waits: well below a millisecond.
	briefRows = 2048
	// scriptRows is what the evaluation of a script counts, beside the rows that its commands look at.
	scriptRows = 256
	// yieldRows is how many rows a long read looks at between two calls of Manner.Yield.
	yieldRows = 512
	// turnRows is how many rows one attempt looks at before it leaves its other ops to a later one, so
	// that a pipeline of long reads lets those of other clients take turns: some ten milliseconds.
	turnRows = 100_000
	// maxReplyBytes bounds the memory of the reply to one op. It lies above what KEYS answers for as
	// many names as it may list, of the usual length.
	maxReplyBytes = 64 << 20
)

// Query is ops that only read, on their way to an answer, which may take several attempts.
type Query struct {
	Ops   []command.Op
	since command.Instant // clock of the first attempt
	tried bool
}

// Manner is how one attempt reads.
type Manner struct {
	Brief bool   // gives up, with Outcome.Long, instead of looking at more than a few thousand rows
	Bytes int    // of replies, about, after which the other ops are left; 0 answers all at once
	Yield func() // called now and then by a long attempt; may be nil
}

// Outcome is what an attempt came to: replies, or the reason to try again.
type Outcome struct {
	Replies []command.Reply // of the first ops; of all, unless Manner.Bytes has cut them
	Wait    command.Instant // not zero: try again when the state's instant is there
	Long    bool            // try again, and not briefly
}

// Answer reads outside the log. The caller has made sure that the state holds everything committed
// when the query began (raftnode: reads). clock is the leader's clock, not before the state's
// instant. Only a few rows are looked at while Apply waits; whatever walks more reads a frozen copy
// of the state.
func (m *Machine) Answer(q *Query, clock command.Instant, how Manner) Outcome {
	outcome := m.attempt(q, clock, how, false)
	if outcome.Wait != 0 || outcome.Long {
		outcome.Replies = nil
	}
	return outcome
}

// Read answers ops that only read, outside the log, in one attempt. A non-zero wait means that a
// deadline which clock has passed is not committed yet: the caller waits until Now is there, and
// reads again.
func (m *Machine) Read(
	clock command.Instant,
	ops []command.Op,
) (replies []command.Reply, wait command.Instant) {
	outcome := m.attempt(&Query{Ops: ops}, clock, Manner{}, true)
	return outcome.Replies, outcome.Wait
}

// attempt is Answer. With whole it reads on when it is clear that it must be repeated.
func (m *Machine) attempt(q *Query, clock command.Instant, how Manner, whole bool) Outcome {
	m.mu.RLock()
	v := &view{
		s:        m.state,
		programs: &m.programs,
		clock:    max(clock, m.state.now),
		live:     m,
		rows:     briefRows,
		manner:   how,
		whole:    whole,
	}
	defer v.letGo()
	if !q.tried {
		q.since, q.tried = v.clock, true
	}
	v.since = q.since
	replies := make([]command.Reply, 0, len(q.Ops))
	bytes := 0
	for _, op := range q.Ops {
		v.bytes = 0
		reply := v.readMetered(op)
		if v.idle() {
			break
		}
		replies = append(replies, reply)
		if bytes += v.bytes; how.Bytes > 0 && (bytes >= how.Bytes || v.looked >= turnRows) {
			break
		}
	}
	return Outcome{Replies: replies, Wait: v.wait, Long: v.long}
}

// visit announces that a read looks at so many rows more. It is false when an attempt that was to
// be brief is not: then nothing that it answers counts.
func (v *view) visit(rows int) bool {
	v.meter().count(effort(rows) * effortOfVisit)
	return v.live == nil || v.pass(rows) // in the log nothing may be let go
}

// pass is visit outside the log, where a long read must not keep Apply waiting.
func (v *view) pass(rows int) bool {
	v.rows -= rows
	v.looked += rows
	switch {
	case v.rows >= 0:
	case v.frozen:
		v.rows = yieldRows
		if v.manner.Yield != nil {
			v.manner.Yield()
		}
	case v.manner.Brief:
		v.long = true
	default:
		v.s, v.frozen = v.live.freeze(), true
		v.live.mu.RUnlock()
		v.rows = yieldRows
	}
	return !v.long
}

// letGo ends what keeps Apply waiting.
func (v *view) letGo() {
	if !v.frozen {
		v.live.mu.RUnlock()
	}
}

// idle reports that the attempt has failed already, so that there is no use in reading on.
func (v *view) idle() bool { return v.long || v.wait != 0 && !v.whole }

// adds counts the memory that a reply takes. It is false when the reply grows too large.
func (v *view) adds(reply *command.Reply) bool {
	const fixed = 64
	return v.addsBytes(fixed + len(reply.Text))
}

// addsBytes is adds for a number of bytes. In the log of older machine versions replies have no
// limit.
func (v *view) addsBytes(bytes int) bool {
	v.bytes += bytes
	return v.bytes <= maxReplyBytes || v.live == nil && !v.s.atLeast(versions.Capacity)
}

// array is an array of values that the state holds, if the reply has room for them.
func (v *view) array(values []command.Reply) command.Reply {
	for i := range values {
		if !v.addsBytes(len(values[i].Text)) {
			return answerTooLarge()
		}
	}
	return command.Array(values...)
}

func answerTooLarge() command.Reply {
	return command.Errorf(
		command.CodeLimit,
		"the answer would take more than %d MiB, the limit of a reply; ask for less at a time",
		maxReplyBytes>>20,
	)
}

// freeze copies the state in constant time. Readers that come before the next entry share the copy.
// The caller keeps Apply waiting.
func (m *Machine) freeze() *state {
	m.freezing.Lock()
	defer m.freezing.Unlock()
	if m.frozen == nil {
		m.frozen = m.state.frozen()
	}
	return m.frozen
}

// frozen is a copy that nothing changes any more. It has every table and scalar that a snapshot
// has, and the counts that reads ask for.
func (s *state) frozen() *state {
	twin := newState()
	scalars := canonical.Coder{Writing: true}
	s.codeScalars(&scalars, &s.sum)
	twin.codeScalars(&canonical.Coder{Bytes: scalars.Bytes}, &twin.sum)
	twin.counts.locks, twin.counts.names = s.counts.locks, s.counts.names
	twin.version = s.version
	from := s.tables()
	for i, table := range twin.tables() {
		table.share(from[i])
	}
	return twin
}
