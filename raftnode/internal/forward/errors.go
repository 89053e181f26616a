package forward

import (
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport"
	"github.com/coordd/coordd/transport/peer"
)

// ErrReplyTooLarge ends a read whose reply does not fit into a frame between nodes.
var ErrReplyTooLarge = transport.Errorf(command.CodeLimit,
	"the reply is too large to forward between nodes; the limit is %d MiB; read less at a time, or "+
		"connect to the leader", peer.MaxFrameSize>>20)

// ErrStopping returns the error for a request to a node that is shutting down.
func ErrStopping() *transport.Error {
	return transport.Errorf(command.CodeShuttingDown,
		"this node is stopping; nothing was proposed; use another node")
}

// ErrNoLeader returns the error for a request that found no leader.
func ErrNoLeader() *transport.Error {
	return transport.Errorf(command.CodeNoLeader, "coordd has no leader; retry")
}

func errUnknown() *transport.Error {
	return transport.Errorf(command.CodeUnknownOutcome,
		"the command was proposed and its outcome is unknown; it may have taken effect, or may still "+
			"do so")
}

// errHeldUp has the code that closes a Redis connection. Libraries repeat a release after that, but
// would take an error reply as final.
func errHeldUp() *transport.Error {
	return transport.Errorf(command.CodeUnknownOutcome,
		"the command was held up and would have freed a newer hold, so it was not run")
}

func errRequestTooLarge() *transport.Error {
	return transport.Errorf(command.CodeLimit,
		"the command has more than %d KiB, the limit of a request; nothing was done",
		command.MaxRequestBytes>>10)
}
