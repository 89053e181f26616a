package fsm

import "github.com/coordd/coordd/fsm/command"

// lose lists an end that a live session did not ask for, until its client has acknowledged it (safety case S5). It reports whether it did.
func (e *effects) lose(id command.WaiterID, a acquireRecord, end ending) bool {
	s := e.m.state
	if end.wished || a.session.IsZero() || !s.alive(a.session) {
		return false
	}
	s.losses.Put(lossKey{a.session, id}, lossRecord{
		name: a.names[0], token: a.token, owner: a.owner, mode: a.modeName(), reason: end.reason, actor: end.actor, why: end.why, at: end.at,
	})
	e.tell(e.keysOf(&a), Event{
		Type:     EventLost,
		Token:    a.token,
		Waiter:   id,
		Session:  a.session,
		Reason:   end.reason,
		Actor:    end.actor,
		Why:      end.why,
		Deadline: end.until,
	}.of(a))
	return true
}

// acknowledge takes a loss off a session's list. What was kept until then is free, unless a lock-delay or a floor keeps it on.
func (e *effects) acknowledge(session command.SessionID, id command.WaiterID) {
	s := e.m.state
	loss, there := s.losses.Get(lossKey{session, id})
	if !there {
		return
	}
	s.losses.Remove(lossKey{session, id})
	e.event(Event{Type: EventAcknowledged, Name: command.Name{Key: loss.name}, Token: loss.token, Waiter: id, Session: session, Reason: loss.reason, Owner: loss.owner, Mode: loss.mode})
	a, ok := s.acquires.Get(id)
	if !ok || a.stage != stageGhost || !a.unheeded {
		return
	}
	a.unheeded, a.unheeding = false, 0
	if s.reservationEnd(&a) <= s.now {
		e.vacate(id, &a)
		return
	}
	e.rescheduleReservation(id, a)
}

// checkLosses refuses new holds to a session whose client does not acknowledge what it lost.
func (s *state) checkLosses(session command.SessionID) *command.Reply {
	if _, any := s.firstLoss(session); !any {
		return nil
	}
	count := s.countLosses(session)
	if count < command.MaxLossesPerSession {
		return nil
	}
	problem := command.Errorf(command.CodeLimit,
		"session %s has %d unacknowledged lost locks, and the limit is %d; renew it with ACK",
		session, count, command.MaxLossesPerSession)
	return &problem
}

func (s *reader) firstLoss(session command.SessionID) (found lossKey, ok bool) {
	s.losses.From(lossKey{session: session}, func(k lossKey, _ lossRecord) bool {
		found, ok = k, k.session == session
		return false
	})
	return found, ok
}

// eachLoss visits the unacknowledged losses of a session.
func (s *reader) eachLoss(session command.SessionID, visit func(lossKey, lossRecord)) {
	s.losses.From(lossKey{session: session}, func(k lossKey, loss lossRecord) bool {
		if k.session == session {
			visit(k, loss)
		}
		return k.session == session
	})
}

func (s *reader) countLosses(session command.SessionID) (count int) {
	s.eachLoss(session, func(lossKey, lossRecord) { count++ })
	return count
}

func (s *reader) lossReply(k lossKey, loss lossRecord) command.Reply {
	var until command.Instant
	if a, ok := s.acquires.Get(k.id); ok && a.stage == stageGhost {
		until = s.reservationEnd(&a)
	}
	return command.Map(
		text("name"), text(loss.name),
		text("waiter"), text(k.id.String()),
		text("token"), command.Integer(int64(loss.token)),
		text("owner"), text(loss.owner),
		text("mode"), text(loss.mode),
		text("reason"), text(loss.reason),
		text("actor"), text(loss.actor),
		text("why"), text(loss.why),
		text("at_ms"), command.Integer(int64(loss.at)),
		text("until_ms"), command.Integer(int64(until)),
	)
}

// renewSession extends a session to now + TTL, takes off its list what its client acknowledges, and tells the losses that are left.
func (e *effects) renewSession(op command.SessionRenew) command.Reply {
	if problem := tooMany("acknowledgements", len(op.Acknowledged), command.MaxAcknowledgements); problem != nil {
		return *problem
	}
	reply := e.keepAlive(command.SessionKeepAlive{Session: op.By.Session, SecretHash: op.By.Secret})
	if reply.IsError() {
		return reply
	}
	for _, id := range op.Acknowledged {
		e.acknowledge(op.By.Session, id)
	}
	// The reply is not stored, and the IDs need no further access, so replicas of builds that lack
	// more_losses reach the same state.
	var losses, more []command.Reply
	e.m.state.eachLoss(op.By.Session, func(k lossKey, loss lossRecord) {
		if len(losses) < command.MaxLossesAnswered {
			losses = append(losses, e.m.state.lossReply(k, loss))
		} else {
			more = append(more, text(k.id.String()))
		}
	})
	reply.Elements = append(reply.Elements, sessionFields[4], command.Array(losses...),
		sessionFields[5], command.Integer(int64(len(losses)+len(more))))
	if len(more) > 0 {
		reply.Elements = append(reply.Elements, text("more_losses"), command.Array(more...))
	}
	return reply
}
