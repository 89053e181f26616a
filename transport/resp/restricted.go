package resp

import (
	"bytes"
	"strings"

	"github.com/coordd/coordd/fsm/command"
)

// At a full state or a used quota, a write is not refused by its name. It goes to the machine
// inside a command.Restricted, and the machine judges its net effect. Clusters below the machine
// version of that command refuse by Redis' denyoom flag, and judge a script by its first write.

// judgesEffects reports whether the cluster has that version, which never falls.
func (s *Server) judgesEffects() bool {
	if !s.restrictedKnown.Load() &&
		s.config.Node.Status().MachineVersion >= command.SinceOf(command.Restricted{}) {
		s.restrictedKnown.Store(true)
	}
	return s.restrictedKnown.Load()
}

// writesKeys reports whether the command is a script or a write that does not wait. Only those can
// release or renew a Redis lock.
func (r *row) writesKeys() bool {
	return r.scripts() > 0 ||
		r.parse != nil && r.handle == nil && r.group != "pubsub" && strings.Contains(r.flags, "write")
}

// refusedAsFull reports whether a request is refused by its flags, because the state is full and
// the machine cannot judge it.
func (c *connection) refusedAsFull(r *row) bool {
	return c.grows(r) && c.server.native.Full() && !c.server.judgesEffects()
}

// runRestricted runs an op under the restrictions of a full state or a used quota. It returns false
// when there are none, and the caller runs the op as usual.
func (c *connection) runRestricted(op command.Op, argumentBytes int, finish finisher) bool {
	if op.ReadOnly() || !c.onlyShrinks() || !c.server.judgesEffects() {
		return false
	}
	service, quota := c.server.native, c.quota.refusal
	rule := command.Restricted{Op: op, Full: service.Full(), ReleasesOnly: c.quota.releasesOnly}
	rule.Overfull = rule.Full && service.Overfull()
	refuse := func() command.Reply {
		if rule.Full || quota == nil {
			return service.RefuseFull()
		}
		return service.RefuseQuota(c.user, *quota)
	}
	if set, is := op.(command.Set); is && set.Condition == command.IfAbsent {
		c.reply(refuse()) // it can only add, and clients repeat it, so it is kept out of the log
		return true
	}
	_, isTransaction := op.(command.Transaction)
	c.run(rule, argumentBytes, func(c *connection, reply command.Reply) answer {
		if reply.IsError() && reply.Code == command.CodeOutOfMemory {
			if reply = refuse(); isTransaction {
				reply = execAborted(reply)
			}
		}
		if finish == nil {
			return answer{reply: reply}
		}
		return finish(c, reply)
	})
	return true
}

// execAborted is Redis' reply to an EXEC that is refused as a whole.
func execAborted(refusal command.Reply) command.Reply {
	reason := bytes.TrimPrefix(refusal.Text, []byte("ERR "))
	return command.Errorf(command.CodeExecAbort, "Transaction discarded because of: %s", reason)
}
