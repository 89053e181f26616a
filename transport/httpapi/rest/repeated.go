package rest

import (
	"context"
	"encoding/json"

	"github.com/coordd/coordd/fsm/command"
)

// repeatable is an acquire that has an owner but no session. It has no request number under which
// the cluster could deduplicate it. But its hold records the owner, so a retry can find the hold of
// a first attempt whose response was lost.
type repeatable struct {
	executor
	name, owner string
}

// executeIdempotent executes a command. A repeatable acquire returns the owner's existing hold, if
// there is one.
func executeIdempotent(
	ctx context.Context,
	executor executor,
	route *route,
	g *given,
	words []string,
) command.Reply {
	acquire, ok := repeatableOf(executor, route, g)
	if !ok {
		return executor.execute(ctx, words)
	}
	if existing, found := acquire.grant(ctx); found {
		return existing
	}
	answer := executor.execute(ctx, words)
	if existing, found := acquire.afterConflict(ctx, answer); found {
		return existing
	}
	return answer
}

// repeatableOf returns the request as a repeatable acquire, if it is one.
func repeatableOf(executor executor, route *route, g *given) (repeatable, bool) {
	owner, _ := g.body["owner"].(string)
	if route.answer.kind != granted || owner == "" || g.body["session"] != nil {
		return repeatable{}, false
	}
	name := g.path["name"]
	if names, _ := g.body["names"].([]any); len(names) > 0 {
		name, _ = names[0].(string)
	}
	return repeatable{executor: executor, name: name, owner: owner}, name != ""
}

// grant returns the owner's existing grant. It returns false if there is none or the lookup fails.
func (o repeatable) grant(ctx context.Context) (command.Reply, bool) {
	info := o.execute(ctx, []string{"LOCK.INFO", o.name})
	holders, _ := info.Lookup("holders")
	for _, holder := range holders.Elements {
		owner, _ := holder.Lookup("owner")
		session, _ := holder.Lookup("session")
		kept, _ := holder.Lookup("kept") // the hold has ended and only its reservation remains
		if string(owner.Text) == o.owner && len(session.Text) == 0 && len(kept.Text) == 0 {
			waiter, _ := holder.Lookup("waiter")
			grant := o.execute(ctx, []string{"LOCK.AWAIT", o.name, string(waiter.Text)})
			return grant, !grant.IsError()
		}
	}
	return command.Reply{}, false
}

// afterConflict repeats the lookup if an acquire failed because of the owner's own hold, which a
// concurrent first attempt acquired.
func (o repeatable) afterConflict(
	ctx context.Context,
	answer command.Reply,
) (command.Reply, bool) {
	if answer.Code != command.CodeHeld {
		return command.Reply{}, false
	}
	var details struct{ Owner, Session string }
	if json.Unmarshal(problemOf(answer).Details, &details) != nil || details.Owner != o.owner ||
		details.Session != "" {
		return command.Reply{}, false
	}
	return o.grant(ctx)
}
