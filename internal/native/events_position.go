package native

import (
	"context"
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/syncutil"
	"github.com/coordd/coordd/transport"
)

// positionSyncTimeout bounds one linearizable read of checkPosition. Events do not need a leader,
// so a node without one must not hold a request for long.
const positionSyncTimeout = time.Second

// checkPosition returns an error with CodeTooOld if a client's position is ahead of the cluster, as
// after a reinstall. The client would otherwise miss every event up to that position.
//
// A position may also be ahead because this node lags, so only a successful linearizable read
// proves anything. A failed read is repeated until retries ends, and the result is then nil.
func (s *Service) checkPosition(ctx, retries context.Context, after command.Position) error {
	// An empty page settles the usual case. Status costs more than the rest of an idle watch's probe.
	page, err := s.node.Events(ctx, after, 0, isOwnerEvent, false)
	if err != nil || after.Index <= page.Applied {
		return nil // a feed may still have events that the node has discarded
	}
	for after.Index > s.node.Status().AppliedIndex {
		attempt, cancel := context.WithTimeout(ctx, positionSyncTimeout)
		err := s.node.Sync(attempt)
		cancel()
		applied := s.node.Status().AppliedIndex
		if after.Index <= applied {
			return nil
		}
		if err == nil {
			return errPositionAhead(after, Now(applied))
		}
		syncutil.Sleep(retries, retryDelay)
		if retries.Err() != nil {
			return nil
		}
	}
	return nil
}

// errPositionAhead reports the current position as "oldest", because clients resume from that.
func errPositionAhead(after, now command.Position) error {
	reply := command.Errorf(command.CodeTooOld, "the position %s is ahead of this cluster, which "+
		"may have been reinstalled or restored; list the locks again and continue from the position "+
		"of that list", after).With(new(command.Details).Text("oldest", now.String()))
	return transport.Errorf(command.CodeTooOld, "%s", reply.Text[len(command.CodeTooOld.Prefix())+1:])
}
