package resp

import (
	"strings"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
)

// minOwnerBytes is the shortest value that is assumed to be random, and so to identify one owner.
// UUIDs without dashes and the tokens of all known libraries are longer.
const minOwnerBytes = 16

// sinceOwned is the machine version that added command.SetOwned.
var sinceOwned = command.SinceOf(command.SetOwned{})

// withSameOwner converts SET NX to SetOwned for keys that match Config.SameOwner. The choice is
// recorded in the log, because the nodes' configurations may differ.
func (c *connection) withSameOwner(op command.Op) command.Op {
	set, is := op.(command.Set)
	if !is || set.Condition != command.IfAbsent || len(set.Value) < minOwnerBytes {
		return op
	}
	key := strings.TrimPrefix(set.Name.Key, c.endpoint)
	if !fsm.StartsWithAny(key, c.server.config.SameOwner) || !c.server.supportsSetOwned() {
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
