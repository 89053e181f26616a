package resp

import (
	"bytes"
	"cmp"
	"context"
	"strings"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport/native"
)

// quota is what the quotas of a connection's user mean for its requests.
type quota struct {
	ticket  *native.Ticket   // of the request at hand
	tickets []*native.Ticket // of this batch
	refusal *command.Reply   // of the request at hand, or of what a script in it would take
	waited  bool             // a request of those that were read together has waited for its turn

	releasesOnly bool // the request at hand is beyond the quota of requests
}

// demand is what a request may add to what its user has.
func (r *row) demand(argv [][]byte) native.Demand {
	if name := strings.ToUpper(r.name); native.Known(name) {
		return native.DemandOf(name, argv)
	}
	// Redis flags every write that can add something; the others only remove or set an expiry.
	if r.writesKeys() && !r.grows && r.scripts() == 0 || r.name == "multi" || r.name == "exec" ||
		r.name == "discard" {
		return native.Demand{}
	}
	demand := native.Demand{Requests: 1}
	if strings.Contains(r.flags, "blocking") {
		demand.Waiters = 1
	}
	switch {
	case r.name == "set" && len(argv) > 3 && hasOption(argv[3:], "xx"):
		return native.Demand{}
	case strings.HasPrefix(r.name, "mset"):
		demand.Locks = len(argv) / 2
	case r.grows:
		demand.Locks = 1
	}
	return demand
}

func hasOption(arguments [][]byte, option string) bool {
	for _, argument := range arguments {
		if is(argument, option) {
			return true
		}
	}
	return false
}

// scripts is 1 for a script, which may both take and give back, and 0 for others.
func (r *row) scripts() int {
	if strings.HasPrefix(r.name, "eval") && r.changes {
		return 1
	}
	return 0
}

// atQuota reports whether a request is refused because the connection's user has used a quota. A
// write is not refused here, since it may release or renew a lock. It is left with c.quota.refusal
// set, and the machine judges its effect.
func (c *connection) atQuota(r *row, argv [][]byte) bool {
	c.quota.ticket, c.quota.refusal, c.quota.releasesOnly = nil, nil, false
	if c.user == nil || !c.user.HasQuota() || r.withoutAuth {
		return false
	}
	if c.queue != nil && r.inMulti == queuedInMulti {
		return c.atQuotaInMulti()
	}
	demand, scripts, writes := r.demand(argv), r.scripts(), r.writesKeys()
	var overRate *command.Reply
	if c.queue != nil && r.name == "exec" {
		overRate = c.queue.overRate
		for _, each := range c.queue.commands {
			demand.Locks += each.row.demand(each.argv).Locks
			scripts += each.row.scripts()
			writes = writes || each.row.writesKeys()
		}
	}
	mayTake := c.admit(native.Demand{Locks: scripts}, false)
	if !writes || !c.server.judgesEffects() {
		if refusal := cmp.Or(overRate, c.admit(demand, true)); refusal != nil {
			c.quota.refusal = refusal
			return scripts == 0 || demand.Locks > 0
		}
		c.quota.refusal = mayTake
		return false
	}
	overRate = cmp.Or(overRate, c.admit(native.Demand{Requests: demand.Requests}, true))
	if overRate != nil {
		// A script may release by any change, as that of a semaphore does by raising a counter.
		c.quota.refusal, c.quota.releasesOnly = overRate, scripts == 0
		return false
	}
	// The holder of a key must not wait for a free place to renew it.
	waits := demand.Locks > 0 && (r.firstKey == 0 ||
		!c.user.Holds(command.Name{Database: c.database, Key: string(argv[r.firstKey])}))
	c.quota.refusal = cmp.Or(c.admit(native.Demand{Locks: demand.Locks}, waits), mayTake)
	return false
}

// atQuotaInMulti counts a queued command as a request. Everything else is decided at EXEC.
func (c *connection) atQuotaInMulti() bool {
	refusal := c.admit(native.Demand{Requests: 1}, true)
	if refusal != nil && c.server.judgesEffects() {
		c.queue.overRate = cmp.Or(c.queue.overRate, refusal)
		return false
	}
	c.quota.refusal = refusal
	return refusal != nil
}

// admit lets a request in, or refuses it. When it may wait, what came before it is answered first.
func (c *connection) admit(demand native.Demand, waits bool) *command.Reply {
	ticket, refusal := c.user.Admit(demand)
	if refusal != nil && waits && len(c.batch.ops) > 0 {
		c.carryOut() // it may give something back
		c.quota.endTickets()
		ticket, refusal = c.user.Admit(demand)
	}
	if refusal != nil && waits && !c.quota.waited {
		c.quota.waited = true // once: those behind it may be renewals
		c.carryOut()
		_ = c.flush() // a failure is noted in dropped
		ticket, refusal = c.user.AdmitSoon(c.ctx, demand)
	}
	if ticket != nil {
		c.quota.ticket = ticket
		c.quota.tickets = append(c.quota.tickets, ticket)
	}
	return refusal
}

// endTickets is called when the outcome of a batch is known.
func (q *quota) endTickets() {
	for _, ticket := range q.tickets {
		ticket.End()
	}
	clear(q.tickets)
	q.tickets = q.tickets[:0]
}

// leaveQuotas is called when the connection ends.
func (c *connection) leaveQuotas() {
	c.quota.endTickets()
	c.server.native.Connect(context.Background(), c.lane, nil) // nobody has no quota
}

// onlyShrinks reports whether scripts of the request at hand may only give back.
func (c *connection) onlyShrinks() bool {
	return c.quota.refusal != nil || c.server.native.Full()
}

// tells has an answer speak of the user's quota where the machine speaks of a full state.
func (q *quota) tells(finish finisher) finisher {
	if q.refusal == nil {
		return finish
	}
	refusal := *q.refusal
	return func(c *connection, reply command.Reply) answer {
		reply = c.tellQuota(reply, refusal)
		if finish == nil {
			return answer{reply: reply}
		}
		return finish(c, reply)
	}
}

func (c *connection) tellQuota(reply, refusal command.Reply) command.Reply {
	if reply.IsError() && bytes.HasPrefix(reply.Text, []byte(command.CodeOutOfMemory.Prefix()+" ")) {
		return c.server.native.RefuseQuota(c.user, refusal)
	}
	if reply.Type == command.ReplyArray { // of EXEC
		elements := make([]command.Reply, len(reply.Elements))
		for i := range elements {
			elements[i] = c.tellQuota(reply.Elements[i], refusal)
		}
		reply.Elements = elements
	}
	return reply
}
