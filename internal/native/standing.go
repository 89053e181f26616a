package native

import (
	"context"
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/syncutil"
)

// A standing request is one that waits for the log, such as a queued acquire, a blocking pop or an
// event stream. It would hear nothing at a node that is stopping or cut off, so it ends there.

// Connected returns a context that is canceled while the node is cut off from its cluster.
func (s *Service) Connected() context.Context {
	return s.node.Connected()
}

// cutOffInterval is how often WatchCutOff repeats its call.
const cutOffInterval = 250 * time.Millisecond

// WatchCutOff calls notify with true four times a second while the node is cut off, and once with
// false when it has recovered. It returns when ctx ends.
func (s *Service) WatchCutOff(ctx context.Context, notify func(cutOff bool)) {
	for {
		select {
		case <-s.Connected().Done():
		case <-ctx.Done():
			return
		}
		for s.Connected().Err() != nil {
			notify(true)
			if !syncutil.Sleep(ctx, cutOffInterval) {
				return
			}
		}
		notify(false)
	}
}

// CutOff returns the error for a standing request if the node is cut off, and nil otherwise.
func (s *Service) CutOff() *command.Reply {
	if s.Connected().Err() == nil {
		return nil
	}
	refusal := errCutOff()
	return &refusal
}

func errCutOff() command.Reply {
	return command.Errorf(command.CodeNoLeader,
		"this node has no leader or cannot keep up with it; connect to another node")
}

// standing returns the context for a standing request.
func (s *Service) standing(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	stopping := context.AfterFunc(s.stopping, cancel)
	cutOff := context.AfterFunc(s.Connected(), cancel)
	return ctx, func() {
		stopping()
		cutOff()
		cancel()
	}
}

// inBackground runs a clean-up that needs a leader on a lane of its own, so that the client need
// not wait for one. ctx ends when the service stops.
func (s *Service) inBackground(run func(ctx context.Context, lane uint64)) {
	if !s.enter() {
		return
	}
	go func() {
		defer s.running.Done()
		run(s.stopping, s.node.OpenLane())
	}()
}

// commit retries an op until it succeeds, and returns false if ctx ends first.
func (s *Service) commit(ctx context.Context, lane uint64, op command.Op) (command.Reply, bool) {
	for pause := minCancelBackoff; ; pause = min(2*pause, maxCancelBackoff) {
		replies, err := s.node.Execute(ctx, lane, []command.Op{op})
		if len(replies) == 1 && !replies[0].IsError() {
			return replies[0], true
		}
		s.logger.Debug("removing a waiter failed; trying again", "pause", pause, "error", err)
		if !syncutil.Sleep(ctx, pause) {
			return command.Reply{}, false
		}
	}
}
