package rest

import (
	"context"
	"encoding/json"
	"slices"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/native"
)

// From machine version 14 on, the state machine recognizes a repeated acquire by its owner, and
// refuses a reused request number. This file approximates that for a cluster whose upgrade is not
// finalized, and for the deprecated Config.Dial. It finds only the holders that LOCK.INFO lists. A
// retry does not join an earlier attempt's wait, because that attempt's node cancels the wait
// together with its grant.

// acquireParsers has the parser of each command that acquires a lock.
var acquireParsers = map[string]func(uint8, [][]byte) (*native.Acquisition, *command.Reply){
	"LOCK.ACQUIRE":      native.Acquire,
	"LOCK.MACQUIRE":     native.AcquireSet,
	"SEMAPHORE.ACQUIRE": native.AcquirePermits,
	"ELECTION.CAMPAIGN": native.Campaign,
}

// executeIdempotent executes a command. An acquire with an owner continues an earlier attempt.
func executeIdempotent(
	ctx context.Context, executor executor, route *route, g *given, words []string,
) command.Reply {
	local, isLocal := executor.(direct)
	if (g.body["owner"] == nil && g.body["request"] == nil) ||
		(isLocal && local.service.ProtectsRetries()) {
		return executor.execute(ctx, words)
	}
	parse := acquireParsers[route.command]
	if parse == nil {
		reply := executor.execute(ctx, words)
		if reply.Type == command.ReplyMap && (route.answer.kind == counted || route.id == "resign") {
			return errReused("request")
		}
		return reply
	}
	parsed, refusal := parse(0, argumentsOf(words))
	if refusal != nil {
		return executor.execute(ctx, words) // a missing permission takes precedence
	}
	acquire := repeatable{executor: executor, op: parsed.Op}
	if parsed.Op.Owner == "" || !parsed.Op.By.Session.IsZero() {
		return acquire.checkReply(executor.execute(ctx, words), "request")
	}
	if reply, found := acquire.findHold(ctx); found && !hasHoldEnded(reply) {
		return reply
	}
	reply := executor.execute(ctx, words)
	if reply.Code == command.CodeHeld && isOwnHold(reply, parsed.Op.Owner) {
		// A concurrent attempt has acquired the lock since the lookup.
		if again, found := acquire.findHold(ctx); found && !again.IsError() {
			return again
		}
	}
	return reply
}

// hasHoldEnded reports whether a reply to LOCK.AWAIT leaves no attempt to continue.
func hasHoldEnded(reply command.Reply) bool {
	switch reply.Code {
	case command.CodeNotHeld, command.CodeWaitTimeout, command.CodeCancelled, command.CodeNoSession,
		command.CodeNoPermission:
		return true
	}
	return false
}

// isOwnHold reports whether a HELD error names the owner, without a session, as the holder.
func isOwnHold(held command.Reply, owner string) bool {
	var details struct{ Owner, Session string }
	return json.Unmarshal(problemOf(held).Details, &details) == nil &&
		details.Owner == owner && details.Session == ""
}

// repeatable is an acquire that may have been sent before.
type repeatable struct {
	executor
	op command.HoldAcquire
}

// findHold returns the outcome of the owner's existing hold. It returns false if there is none or
// the lookup fails.
func (r repeatable) findHold(ctx context.Context) (command.Reply, bool) {
	name := r.op.Names[0]
	holders, _ := r.execute(ctx, []string{"LOCK.INFO", name}).Lookup("holders")
	i := slices.IndexFunc(holders.Elements, r.hasOwner)
	if i < 0 {
		return command.Reply{}, false
	}
	grant := r.execute(ctx, []string{"LOCK.AWAIT", name, fieldText(holders.Elements[i], "waiter")})
	return r.checkReply(grant, "owner"), true
}

// hasOwner reports whether a row of LOCK.INFO is a live acquire of the owner without a session.
func (r repeatable) hasOwner(row command.Reply) bool {
	return fieldText(row, "owner") == r.op.Owner && fieldText(row, "session") == "" &&
		fieldText(row, "kept") == ""
}

func (r repeatable) hasModeAndPermits(row command.Reply) bool {
	mode := r.op.Mode.String()
	if len(r.op.Names) > 1 {
		mode = "multi"
	}
	permits, _ := row.Lookup("permits")
	return fieldText(row, "mode") == mode && permits.Integer == int64(max(1, r.op.Permits))
}

// checkReply replaces a success that belongs to another request by an error that names the reused
// field.
func (r repeatable) checkReply(reply command.Reply, field string) command.Reply {
	_, queued := reply.Lookup("queued")
	if reply.IsError() || (queued && slices.Contains(r.op.Names, fieldText(reply, "name"))) {
		return reply
	}
	listed, _ := reply.Lookup("names")
	var names []string
	for _, name := range listed.Elements {
		names = append(names, string(name.Text))
	}
	slices.Sort(names)
	limit, _ := reply.Lookup("limit")
	if !r.hasModeAndPermits(reply) || limit.Integer != int64(r.op.Limit) ||
		!slices.Equal(names, slices.Sorted(slices.Values(r.op.Names))) {
		return errReused(field)
	}
	return reply
}

func errReused(field string) command.Reply {
	return command.Errorf(command.CodeConflict, "this value of %q was already used for a different "+
		"request; nothing was done; use a new one", field).
		With(new(command.Details).Text("reused", field))
}

func fieldText(reply command.Reply, name string) string {
	value, _ := reply.Lookup(name)
	return string(value.Text)
}
