package fsm

import (
	"bytes"
	"encoding/binary"

	"github.com/coordd/coordd/fsm/command"
)

// openSession makes a session. Its id is the place of this command in the log.
func (e *effects) openSession(op command.SessionOpen) command.Reply {
	s := e.m.state
	switch {
	case op.TTLMilliseconds < command.MinSessionTTL || op.TTLMilliseconds > command.MaxSessionTTL:
		return command.Errorf(command.CodeGeneric, "a session's TTL lies between %d and %d ms; %d was asked for", command.MinSessionTTL, command.MaxSessionTTL, op.TTLMilliseconds)
	case len(op.ClientName) > command.MaxClientNameBytes:
		return command.Errorf(command.CodeLimit, "a client name has at most %d bytes; this one has %d", command.MaxClientNameBytes, len(op.ClientName))
	case len(op.Metadata) > command.MaxMetadataBytes:
		return command.Errorf(command.CodeLimit, "a session's metadata has at most %d bytes; these are %d", command.MaxMetadataBytes, len(op.Metadata))
	case s.sessions.Len() >= command.MaxSessions:
		return command.Errorf(command.CodeLimit, "there are %d sessions, which is the limit; none was opened", command.MaxSessions)
	}
	session := sessionRecord{
		secretHash: op.SecretHash,
		ttl:        op.TTLMilliseconds,
		deadline:   s.now.Add(op.TTLMilliseconds),
		node:       op.Node,
		clientName: op.ClientName,
		metadata:   bytes.Clone(op.Metadata),
	}
	s.sessions.Put(e.position, session)
	s.deadlines.Put(sessionDeadline(e.position, session), none{})
	return s.sessionReply(e.position, session)
}

// keepAlive extends a session to now + TTL.
func (e *effects) keepAlive(op command.SessionKeepAlive) command.Reply {
	s := e.m.state
	session, problem := s.authorize(op.Session, op.SecretHash)
	if problem != nil {
		return *problem
	}
	s.deadlines.Remove(sessionDeadline(op.Session, session))
	session.deadline = s.now.Add(session.ttl)
	s.sessions.Put(op.Session, session)
	s.deadlines.Put(sessionDeadline(op.Session, session), none{})
	return s.sessionReply(op.Session, session)
}

// closeSession ends a session at its client's wish.
func (e *effects) closeSession(op command.SessionClose) command.Reply {
	session, problem := e.m.state.authenticate(op.Session, op.SecretHash)
	switch {
	case problem == nil:
		e.endSession(op.Session, session, ReasonClosed)
		e.giveBack(op.Session, command.ExpireSlice)
	case problem.Code == command.CodeBadSecret:
		return *problem
	}
	return command.OK()
}

// authorize finds a session by id and secret that may renew itself and take something new.
func (s *reader) authorize(
	id command.SessionID, secretHash [32]byte,
) (sessionRecord, *command.Reply) {
	session, problem := s.authenticate(id, secretHash)
	if problem != nil {
		return session, problem
	}
	if note, doomed := s.ends.Get(id); doomed {
		killed := command.Errorf(command.CodeNoSession, "session %s was killed by %s: %s", id, note.actor, note.why).With(new(command.Details).Text("killed", note.why))
		return sessionRecord{}, &killed
	}
	return session, nil
}

// authenticate finds a live session by id and secret.
func (s *reader) authenticate(
	id command.SessionID, secretHash [32]byte,
) (sessionRecord, *command.Reply) {
	session, ok := s.sessions.Get(id)
	if !ok || session.ended(s.now) {
		problem := command.Errorf(command.CodeNoSession, "session %s is unknown or has ended; what it held is lost: open a new one", id)
		return sessionRecord{}, &problem
	}
	if !equalHashes(&session.secretHash, &secretHash) {
		problem := command.Errorf(command.CodeBadSecret, "the secret does not belong to session %s", id)
		return sessionRecord{}, &problem
	}
	return session, nil
}

// equalHashes compares in constant time. subtle.ConstantTimeCompare takes one byte at a time.
func equalHashes(a, b *[32]byte) bool {
	var difference uint64
	for i := 0; i < len(a); i += 8 {
		difference |= binary.LittleEndian.Uint64(a[i:]) ^ binary.LittleEndian.Uint64(b[i:])
	}
	return difference == 0
}

// sessionFields are the names of what a renewal tells. Other answers leave the last two out.
var sessionFields = texts([]string{
	"session", "ttl_ms", "now_ms", "deadline_ms", "losses", "losses_total",
}).Elements

// sessionReply tells a client until when its session lives, in replicated time.
func (s *state) sessionReply(id command.SessionID, session sessionRecord) command.Reply {
	reply := fields(sessionFields,
		text(id.String()),
		command.Integer(session.ttl),
		command.Integer(int64(s.now)),
		command.Integer(int64(session.deadline)),
	)
	if silence, agreed := s.earlyEnds.Get(id); agreed {
		reply.Elements = append(reply.Elements, text("early_ms"), command.Integer(silence))
	}
	return reply
}

func text(s string) command.Reply { return command.Bulk([]byte(s)) }

func sessionDeadline(id command.SessionID, session sessionRecord) deadlineKey {
	return deadlineKey{at: session.deadline, class: deadlineSession, id: id}
}

// endSession marks a session dead, which ends everything it holds at once for whoever looks. Giving it back is for the caller and later commands.
func (e *effects) endSession(id command.SessionID, session sessionRecord, reason string) {
	s := e.m.state
	s.deadlines.Remove(sessionDeadline(id, session))
	session.dead = true
	s.sessions.Put(id, session)
	s.dying.Put(id, none{})
	s.earlyEnds.Remove(id)
	e.noteEnd(id, session, reason)
	e.event(Event{Type: EventSessionEnded, Session: id, Reason: reason})
}

// noteEnd keeps how a session ended, for the holds that are given back later. Sessions without such holds have nothing to be asked about.
func (e *effects) noteEnd(id command.SessionID, session sessionRecord, reason string) {
	s := e.m.state
	if s.acquires.Len() == 0 && s.ends.Len() == 0 {
		return
	}
	note, doomed := s.ends.Get(id)
	if !doomed {
		note.reason = reason
		if reason == ReasonExpired || reason == ReasonEndedEarly {
			note.reason = ReasonSessionEnded
		}
	}
	if reason == ReasonClosed {
		note.reason = ReasonClosed
	}
	note.doomed, note.at = false, min(session.deadline, s.now)
	s.ends.Put(id, note)
}

// giveBack releases at most so many of a dead session's belongings and results, and forgets the session when nothing is left. It answers how much of the
// allowance is left over: a session with 100,000 locks must not stop the machine for one entry (safety case S37).
func (e *effects) giveBack(id command.SessionID, allowance int) int {
	s := e.m.state
	allowance = e.dropSessionPops(id, allowance)
	for ; allowance > 0; allowance-- {
		belonging, ok := s.firstBelonging(id)
		if !ok {
			break
		}
		if e.hasEndedEnough() {
			return 0
		}
		a, _ := s.acquires.Get(belonging.id)
		if belonging.waiting {
			e.dropClaim(belonging.id, a, ReasonSessionEnded)
		} else {
			end, _, _ := s.sessionEnd(id)
			e.endHold(belonging.id, a, end)
			allowance -= len(a.names)*s.costOf() - 1
		}
	}
	for ; allowance > 0; allowance -= poolAllowance {
		membership, ok := s.firstMembership(id)
		if !ok {
			break
		}
		if e.hasEndedEnough() {
			return 0
		}
		e.touchPool(membership.pool) // which finds that the session has ended
	}
	for ; allowance > 0; allowance-- {
		loss, ok := s.firstLoss(id)
		if !ok {
			break
		}
		e.acknowledge(id, loss.id)
	}
	for ; allowance > 0; allowance-- {
		result, ok := s.firstResult(id)
		if !ok {
			s.dying.Remove(id)
			s.sessions.Remove(id)
			s.ends.Remove(id)
			break
		}
		s.results.Remove(result)
	}
	return allowance
}

func (s *state) firstResult(id command.SessionID) (found resultKey, ok bool) {
	s.results.From(resultKey{session: id}, func(k resultKey, _ resultRecord) bool {
		found, ok = k, k.session == id
		return false
	})
	return found, ok
}

// Belongings is about how much is given back at once when the session ends, 0 to
// command.ExpireSlice: holds, waits and what the machine remembers for it.
func (h *Machine) Belongings(id command.SessionID) int {
	m := machineOf(h)
	s := m.read()
	defer s.close()
	session, _ := s.sessions.Get(id)
	all := int(session.holds) + int(session.waiters) + int(session.remembered)
	_, isMember := s.firstMembership(id)
	if _, lost := s.firstLoss(id); lost || isMember {
		all = command.ExpireSlice // how much that is, only the work itself would show
	}
	return min(all, command.ExpireSlice)
}

// WaitingNodeSessions lists the sessions of nodes that have this name, and waits in some queue. It
// walks all sessions, and holds nobody up.
func (h *Machine) WaitingNodeSessions(clientName string) (ids []command.SessionID) {
	m := machineOf(h)
	s := m.readFrozen()
	s.sessions.All(func(id command.SessionID, r sessionRecord) bool {
		if r.node && r.clientName == clientName && (r.waiters > 0 || m.hasPops(id)) {
			ids = append(ids, id)
		}
		return true
	})
	return ids
}
