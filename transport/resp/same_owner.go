package resp

import (
	"slices"
	"strings"

	"github.com/coordd/coordd/fsm/command"
)

// minOwnerBytes is the shortest value that is assumed to be random, and so to identify one owner.
// UUIDs without dashes and the tokens of all known libraries are longer.
const minOwnerBytes = 16

// sinceOwned is the machine version that added command.SetOwned.
var sinceOwned = command.SinceOf(command.SetOwned{})

// withSameOwner converts SET NX to SetOwned for keys that match Config.SameOwner. The choice is
// recorded in the log, because the nodes' configurations may differ.
func (s *Server) withSameOwner(op command.Op) command.Op {
	set, is := op.(command.Set)
	if !is || set.Condition != command.IfAbsent || len(set.Value) < minOwnerBytes ||
		!slices.ContainsFunc(s.config.SameOwner, func(prefix string) bool {
			return strings.HasPrefix(set.Name.Key, prefix)
		}) || !s.supportsSetOwned() {
		return op
	}
	return command.SetOwned{
		Name: set.Name, Value: set.Value, Expiry: set.Expiry, Reply: set.Reply,
	}
}

// supportsSetOwned caches a positive result, because the machine version never decreases.
func (s *Server) supportsSetOwned() bool {
	if !s.ownedKnown.Load() && s.config.Node.Status().MachineVersion >= sinceOwned {
		s.ownedKnown.Store(true)
	}
	return s.ownedKnown.Load()
}
