package resp

import (
	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
)

func moveRows() []*row {
	administer := func(name string, arity int, usage, summary string) *row {
		return nativeRow(row{
			name: name, arity: arity, flags: "admin noscript", categories: "@admin @slow @dangerous",
			group: "coordd", usage: usage, summary: summary,
		})
	}
	return []*row{
		administer("move.create", -5, "name redis-address database prefix [prefix ...]",
			"Records that Redis serves the names with these prefixes; for operators."),
		nativeRow(row{
			name: "move.info", arity: -1, flags: "readonly noscript", categories: "@read @slow",
			group: "coordd", usage: "[name]", summary: "Describes a move, or all moves.",
		}),
		administer("move.begin", 2, "name",
			"Starts an attempt to switch a move, and invalidates earlier ones; for operators."),
		administer("move.put", -6, "name attempt ttl DEL|SET|HSET|RPUSH|SADD|ZADD key [argument ...]",
			"Replaces one key of a move that Redis serves; for operators."),
		administer("move.flip", 5, "name attempt token redis|coordd",
			"Changes the side of a move under an exclusive hold of its lock; for operators."),
		administer("move.stage", -3, "name attempt [prefix ...]",
			"Replaces the pending prefixes of a move; for operators."),
		administer("move.take", 4, "name attempt token",
			"Makes coordd serve a move with its pending prefixes; for operators."),
		administer("move.delete", 3, "name attempt",
			"Removes a move that has no proxies; for operators."),
		{
			name: "move.confine", arity: -2, flags: "noscript fast", categories: "@fast @connection",
			group: "coordd", usage: "prefix [prefix ...]", inMulti: refusedInMulti,
			summary: "Restricts the scripts of this connection to keys and channels with these prefixes.",
			handle:  (*connection).confineScripts,
		},
	}
}

// confineScripts is sent by proxies. A script that computes a name outside the move would otherwise
// use coordd for a key that is in Redis.
func (c *connection) confineScripts(argv [][]byte) {
	prefixes := make([]string, len(argv)-1)
	for i, prefix := range argv[1:] {
		if i == command.MaxMovePrefixes || len(prefix) > command.MaxMovePrefixSize {
			c.reply(command.Errorf(command.CodeLimit, "MOVE.CONFINE takes at most %d prefixes of %d bytes",
				command.MaxMovePrefixes, command.MaxMovePrefixSize))
			return
		}
		prefixes[i] = string(prefix)
	}
	if !c.server.supportsRestricted() {
		c.server.native.CatchUp(c.ctx)
	}
	if c.server.config.Node.Status().MachineVersion < command.SinceOf(command.MoveInfo{}) {
		c.reply(errorf("MOVE.CONFINE needs machine version %d; upgrade all nodes first",
			command.SinceOf(command.MoveInfo{})))
		return
	}
	c.scriptPrefixes = prefixes
	c.reply(command.OK())
}

// withinScriptPrefixes narrows the rights of a script to the prefixes of MOVE.CONFINE, if any.
func (c *connection) withinScriptPrefixes(within command.Confined) command.Confined {
	if c.scriptPrefixes != nil {
		within.Names = intersectPrefixes(within.Names, c.scriptPrefixes)
		within.Channels = intersectPrefixes(within.Channels, c.scriptPrefixes)
	}
	return within
}

// intersectPrefixes returns prefixes that match exactly the names that both lists match.
func intersectPrefixes(a, b []string) (both []string) {
	for _, prefix := range b {
		if fsm.StartsWithAny(prefix, a) {
			both = append(both, prefix)
		}
	}
	for _, prefix := range a {
		if fsm.StartsWithAny(prefix, b) && !fsm.StartsWithAny(prefix, both) {
			both = append(both, prefix)
		}
	}
	return both
}
