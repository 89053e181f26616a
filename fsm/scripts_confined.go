package fsm

import (
	"slices"
	"strings"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/redissyntax"
)

// runConfined runs a script with the permissions of a restricted user.
func (e *effects) runConfined(op command.Confined) command.Reply {
	return e.runWithin(op.Op.(command.Script), &op)
}

func (v *view) runConfined(op command.Confined) command.Reply {
	return v.runWithin(op.Op.(command.Script), &op)
}

// forbidden returns Redis' error for a call that the script's user is not permitted to make.
func forbidden(what string) command.Reply {
	return command.Errorf(command.CodeNoPermission,
		"ACL failure in script: No permissions to %s", what)
}

// mayCall reports whether a script may call a command. It allows unknown commands, which fail with
// their own error.
func mayCall(within *command.Confined, name []byte) bool {
	known := redissyntax.Lookup(name)
	return within.AnyCommand || known == nil || slices.Contains(within.Commands, known.Name)
}

// checkAccess returns an error reply if op uses names or channels that the script may not use. An
// op that lists all names requires access to all names.
func checkAccess(within *command.Confined, op command.Op) *command.Reply {
	if publish, is := op.(command.Publish); is {
		if !StartsWithAny(publish.Channel, within.Channels) {
			refusal := forbidden("access a channel")
			return &refusal
		}
		return nil
	}
	names, listed := command.NamesOf(op)
	_, counts := op.(command.DatabaseSize)
	allowed := listed || counts || slices.Contains(within.Names, "")
	for _, name := range names {
		allowed = allowed && StartsWithAny(underlying(name).Key, within.Names)
	}
	if allowed {
		return nil
	}
	refusal := forbidden("access a key")
	return &refusal
}

// StartsWithAny reports whether text begins with one of the prefixes.
func StartsWithAny(text string, prefixes []string) bool {
	return slices.ContainsFunc(prefixes, func(prefix string) bool {
		return strings.HasPrefix(text, prefix)
	})
}

// confinedCaller returns the function that runs a script's calls. In a full state, the first call
// that changes something must not add a name or an element. Later calls may, as in Redis; otherwise
// an unlock script could not write its completion marker.
func (e *effects) confinedCaller(within *command.Confined) func(command.Op) command.Reply {
	if within == nil || !within.Full {
		return func(called command.Op) command.Reply { return e.m.execute(e, called) }
	}
	changed := false
	return func(called command.Op) command.Reply {
		if changed || called.ReadOnly() {
			return e.m.execute(e, called)
		}
		before, size, revision := e.savepoint(), e.m.state.elements(), e.m.state.revision
		reply := e.m.execute(e, called)
		if e.m.state.elements() > size {
			e.undoTo(before)
			return OutOfMemory()
		}
		changed = e.m.state.revision > revision && !reply.IsError()
		return reply
	}
}

// elements returns the number of names plus the number of elements in collections.
func (s *state) elements() int {
	return s.names.len() + s.members.len() + s.items.len()
}

// OutOfMemory returns Redis' error for a command that would grow a full state.
func OutOfMemory() command.Reply {
	return command.Errorf(command.CodeOutOfMemory,
		"command not allowed when used memory > 'maxmemory'.")
}
