package native

import (
	"bytes"
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/inspection"
)

// Recorder returns what the node records about its clients.
func (s *Service) Recorder() *inspection.Recorder { return s.recorder }

// client returns the identity that is recorded for the caller's sessions and holds.
func (c Caller) client() *inspection.Client {
	if c.Client != nil {
		return c.Client
	}
	return inspection.Client{
		Library: c.Agent, User: c.Account.Name, Address: c.Address.String(),
	}.Clipped()
}

// Observe notes what the reply to an op says about its caller: that it owns a session or a hold, or
// that it found a lock held. Holds of a session need no record, since the session has one.
func (s *Service) Observe(who Caller, op command.Op, reply *command.Reply) {
	switch op := op.(type) {
	case command.Numbered:
		s.Observe(who, op.Op, reply)
	case command.Restricted:
		s.Observe(who, op.Op, reply)
	case command.Confined:
		s.Observe(who, op.Op, reply)
	case command.Set:
		if op.Condition == command.IfAbsent && setFailed(op.Reply, reply) {
			s.Conflict(op.Name)
		}
	case command.SetOwned:
		if setFailed(op.Reply, reply) {
			s.Conflict(op.Name)
		}
	case command.Script:
		if isRedissonConflict(&op, reply) {
			s.Conflict(command.Name{Database: op.Database, Key: string(op.Keys[0])})
		}
	case command.HoldAcquire:
		s.observeAcquire(who, &op, reply)
	case command.HoldAcquireOwned:
		s.observeAcquire(who, (*command.HoldAcquire)(&op), reply)
	case command.JobAcquire:
		s.observeAcquire(who, &op.Acquire, reply)
	case command.HoldRenew:
		s.claim(who, "waiter", reply, 0)
	case command.SessionOpen, command.SessionOpenEarly, command.SessionRenew:
		s.claim(who, "session", reply, 0)
	}
}

// Conflict counts an attempt to take a lock that found it held, and did not wait. The conflicts of
// single names are counted only in database 0.
func (s *Service) Conflict(name command.Name) {
	s.countRefusedAcquire(name.Key)
	if name.Database == 0 {
		s.recorder.Conflicts.Add(name.Key, time.Now())
	}
}

func (s *Service) countRefusedAcquire(name string) {
	if s.recorder.OnRefusal != nil {
		s.recorder.OnRefusal(name)
	}
}

func setFailed(form command.SetReply, reply *command.Reply) bool {
	switch form {
	case command.SetReplyInteger:
		return reply.Type == command.ReplyInteger && reply.Integer == 0
	case command.SetReplyOld:
		return reply.Type == command.ReplyBulk
	}
	return reply.IsNil()
}

// isRedissonConflict recognizes Redisson's lock scripts, which return nil for a grant and otherwise
// the lock's remaining TTL. Its unlock and renewal scripts return only nil, 0 or 1.
func isRedissonConflict(op *command.Script, reply *command.Reply) bool {
	if reply.Type != command.ReplyInteger || reply.Integer == 0 || reply.Integer == 1 ||
		len(op.Keys) == 0 {
		return false
	}
	for _, name := range [...]string{"hincrby", "hexists", "pttl"} {
		if !bytes.Contains(op.Program, []byte(name)) {
			return false
		}
	}
	return true
}

func (s *Service) observeAcquire(who Caller, op *command.HoldAcquire, reply *command.Reply) {
	queued := false
	if op.WaitMilliseconds > 0 {
		_, queued = reply.Lookup("queued")
	}
	// The reply does not say reliably which name of a multi-lock is held.
	if (queued || reply.Code == command.CodeHeld) && len(op.Names) == 1 {
		s.recorder.Conflicts.Add(op.Names[0], time.Now())
	}
	if reply.Code == command.CodeHeld {
		s.countRefusedAcquire(op.Names[0])
	}
	if op.By.Session.IsZero() {
		s.claim(who, "waiter", reply, op.TTLMilliseconds) // a waiter's TTL starts at its grant
	}
}

// claim records the caller as the owner of the ID in a reply, until extraMs after its deadline.
func (s *Service) claim(who Caller, field string, reply *command.Reply, extraMs int64) {
	text, found := reply.Lookup(field)
	if !found {
		return
	}
	id, err := command.ParsePosition(string(text.Text))
	if err != nil {
		return
	}
	now, _ := reply.Lookup("now_ms")
	deadline, _ := reply.Lookup("deadline_ms")
	s.recorder.Origins.Claim(id, who.client(),
		command.Instant(now.Integer), command.Instant(deadline.Integer+extraMs))
}
