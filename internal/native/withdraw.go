package native

import (
	"context"
	"maps"
	"slices"

	"github.com/coordd/coordd/fsm/command"
)

// withdrawBatch is how many waits one request withdraws.
const withdrawBatch = 128

// Withdraw ends the waits of a client that has died, in the background. waits has the lock name of
// each. A wait that has been granted meanwhile keeps its hold. Waits remain if the node stops or is
// cut off first, and then end with their sessions.
func (s *Service) Withdraw(waits map[command.WaiterID]string) {
	ops := make([]command.Op, 0, len(waits))
	// The newest goes first, because the end of a wait can grant a lock to a wait behind it.
	byAge := slices.SortedFunc(maps.Keys(waits), command.WaiterID.Compare)
	for _, waiter := range slices.Backward(byAge) {
		ops = append(ops, command.HoldAbandon{Name: waits[waiter], Waiter: waiter})
	}
	s.inBackground(func(ctx context.Context, lane uint64) {
		ctx, cancel := s.standing(ctx)
		defer cancel()
		for batch := range slices.Chunk(ops, withdrawBatch) {
			if _, err := s.node.Execute(ctx, lane, batch); err != nil {
				s.logger.Debug("withdrawing the waits of a dead client failed", "error", err)
				return
			}
		}
	})
}
