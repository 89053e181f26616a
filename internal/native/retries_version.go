package native

import (
	"context"
	"sync/atomic"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport"
)

// retriesVersion caches whether the cluster has the machine version of HoldAbandon,
// HoldAcquireOwned and UnlessStale. A node's status is expensive, and the version never falls.
type retriesVersion struct {
	reached atomic.Bool
	synced  atomic.Bool // the node has caught up with a leader since it started
}

// ProtectsRetries reports whether this node has applied machine version 14, from which the state
// machine recognizes the retries of [Caller.RetriesByOwner] and refuses reused request numbers.
func (s *Service) ProtectsRetries() bool {
	if !s.retries.reached.Load() &&
		s.node.Status().MachineVersion >= command.SinceOf(command.HoldAbandon{}) {
		s.retries.reached.Store(true)
	}
	return s.retries.reached.Load()
}

// AreAllNodesUpgraded reports whether every member is known to support machine version 14. Before
// the finalization, it is false while a member does not respond or is pinned to an older version.
//
// Deprecated: A node's behaviour depends on the cluster's version; use [Service.ProtectsRetries].
func (s *Service) AreAllNodesUpgraded() bool {
	status, needed := s.node.Status(), command.SinceOf(command.HoldAbandon{})
	// A pending finalization means only that all members support some later version.
	return status.MachineVersion >= needed ||
		(status.MachineVersion == needed-1 && status.FinalizesInMs > 0)
}

// confirmRetriesVersion is ProtectsRetries for callers whose fallback is less safe. A node that has
// just started may not have applied the cluster's version yet, so it catches up once.
func (s *Service) confirmRetriesVersion(ctx context.Context, pipeline *Pipeline) (bool, error) {
	if !s.retries.synced.Load() && !s.ProtectsRetries() {
		if err := s.catchUp(ctx, pipeline); err != nil {
			return false, err
		}
		s.retries.synced.Store(true)
	}
	return s.ProtectsRetries(), nil
}

// catchUp waits until the node has applied what is committed, once per pipeline, which may be nil.
func (s *Service) catchUp(ctx context.Context, pipeline *Pipeline) error {
	if pipeline == nil {
		pipeline = new(Pipeline)
	}
	if syncer, ok := s.node.(transport.Syncer); ok && !pipeline.synced {
		pipeline.synced, pipeline.err = true, syncer.Sync(ctx)
	}
	return pipeline.err
}
