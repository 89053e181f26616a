package resp

import (
	"sync"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/native"
	"github.com/coordd/coordd/transport/resp/internal/scripts"
)

// versionProbe is a read that needs machine version 8. A node holds it back while the version is
// about to be raised, as in a new cluster.
var versionProbe = sync.OnceValue(func() command.Op {
	compiled, _, _ := scripts.NewCache(0).Compile([]byte("return 1 ^ 1"))
	return command.Script{Program: compiled.Program, ReadsOnly: true}
})

// compile compiles a script, and refuses one that the cluster's machine version cannot run. The
// node would refuse only to run it, so SCRIPT LOAD would succeed here and fail at an older member.
func (c *connection) compile(source []byte) (*scripts.Script, command.Reply, bool) {
	compiled, refusal, ok := c.server.scripts.Compile(source)
	if !ok || compiled.Unsupported == nil || c.server.supportsRestricted() {
		return compiled, refusal, ok
	}
	replies, err := c.execute([]command.Op{versionProbe()})
	switch {
	case len(replies) == 0:
		c.dropped = c.dropped || mustDrop(err)
		return nil, native.Refusal(err), false
	case replies[0].IsError():
		return nil, errorf("%s; the script needs machine version %d, and the cluster has version %d",
			compiled.Unsupported, command.VersionCapacity, c.server.config.Node.Status().MachineVersion,
		), false
	}
	return compiled, refusal, true
}

// replicateSource returns the op that stores the source of an EVAL on every node.
func (s *Server) replicateSource(source []byte) command.Op {
	op := command.ScriptCache{Source: source}
	if s.config.Node.Status().MachineVersion < command.SinceOf(op) {
		return command.ScriptLoad(op)
	}
	return op
}
