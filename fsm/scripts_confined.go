package fsm

import (
	"slices"
	"strings"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/redissyntax"
)

// confinement is the permissions of a script's user.
type confinement struct {
	command.Confined
	globs bool // Names and Channels are patterns instead of prefixes
}

// runConfined runs a script with the permissions of a restricted user.
func (e *effects) runConfined(op command.Confined) command.Reply {
	return e.runWithin(op.Op.(command.Script), &confinement{Confined: op})
}

func (v *view) runConfined(op command.Confined) command.Reply {
	return v.runWithin(op.Op.(command.Script), &confinement{Confined: op})
}

func (e *effects) runGlobConfined(op command.GlobConfined) command.Reply {
	return e.runWithin(op.Op.(command.Script), &confinement{command.Confined(op), true})
}

func (v *view) runGlobConfined(op command.GlobConfined) command.Reply {
	return v.runWithin(op.Op.(command.Script), &confinement{command.Confined(op), true})
}

// allows reports whether one of the prefixes or patterns matches text. Patterns cost effort.
func (c *confinement) allows(allowed []string, text string, m *meter) bool {
	m.measureComparisons(allowed)
	if !c.globs {
		return StartsWithAny(text, allowed)
	}
	return slices.ContainsFunc(allowed, func(pattern string) bool {
		matches, steps := globSteps(pattern, text)
		m.count(effort(steps) * effortOfMatching)
		return matches
	})
}

func (c *confinement) allowsAllNames() bool {
	if c.globs {
		return slices.Contains(c.Names, "*")
	}
	return slices.Contains(c.Names, "")
}

// forbidden returns Redis' error for a call that the script's user is not permitted to make.
func forbidden(what string) command.Reply {
	return command.Errorf(command.CodeNoPermission,
		"ACL failure in script: No permissions to %s", what)
}

// mayCall reports whether a script may call a command. It allows unknown commands, which fail with
// their own error.
func mayCall(within *confinement, name []byte, m *meter) bool {
	m.measureComparisons(within.Commands)
	known := redissyntax.Lookup(name)
	return within.AnyCommand || known == nil || slices.Contains(within.Commands, known.Name)
}

// checkAccess returns an error reply if op uses names or channels that the script may not use. An
// op that lists all names requires access to all names.
func checkAccess(within *confinement, op command.Op, m *meter) *command.Reply {
	if publish, is := op.(command.Publish); is {
		if !within.allows(within.Channels, publish.Channel, m) {
			refusal := forbidden("access a channel")
			return &refusal
		}
		return nil
	}
	names, listed := command.NamesOf(op)
	_, counts := op.(command.DatabaseSize)
	allowed := listed || counts || within.allowsAllNames()
	for _, name := range names {
		allowed = allowed && within.allows(within.Names, underlying(name).Key, m)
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
func (e *effects) confinedCaller(within *confinement) func(command.Op) command.Reply {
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
	return s.names.Len() + s.members.Len() + s.items.Len()
}

// OutOfMemory returns Redis' error for a command that would grow a full state.
func OutOfMemory() command.Reply {
	return command.Errorf(command.CodeOutOfMemory,
		"command not allowed when used memory > 'maxmemory'.")
}
