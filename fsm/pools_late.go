package fsm

import (
	"strconv"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/versions"
)

// poolDeletionsSetting counts the deleted pools. One counter for all names takes the place of a
// row for each deleted pool, which could never be removed.
const poolDeletionsSetting = command.ReservedPrefix + "pool-deletions"

func (s *state) poolDeletions() uint64 {
	value, _ := s.settings.Get(poolDeletionsSetting)
	count, _ := strconv.ParseUint(value, 10, 64) // 0 until the first deletion
	return count
}

func (s *state) countPoolDeletion() {
	if s.atLeast(versions.LateCommands) {
		s.settings.Put(poolDeletionsSetting, strconv.FormatUint(s.poolDeletions()+1, 10))
	}
}

// runPoolIf refuses an op only if it would have an effect. Otherwise the op's own reply says more.
func (e *effects) runPoolIf(op command.PoolIf) command.Reply {
	s := e.m.state
	name, _ := command.PoolOf(op.Op)
	record, exists := s.pools.Get(name)
	switch inner := op.Op.(type) {
	case command.PoolEvict:
		if w, known := s.workers.Get(workerKey{name, inner.Worker}); known && w.epoch != op.Epoch {
			return withCurrent(w.epoch.String(), command.Errorf(command.CodeConflict,
				"worker %s of pool %s has joined again since its epoch was read, and was not evicted",
				quote(inner.Worker), quote(name)))
		}
	case command.PoolDelete:
		if exists && record.incarnation == inner.Incarnation && record.version != op.Version {
			for id, w := range s.workersOf(name) {
				return poolBusy(name, id, w)
			}
			return withCurrent(strconv.FormatUint(record.version, 10), command.Errorf(
				command.CodeConflict, "pool %s has changed since its version was read, and was not deleted",
				quote(name)))
		}
	default:
		if deletions := s.poolDeletions(); !exists && deletions != op.Deletions {
			return withCurrent(strconv.FormatUint(deletions, 10), command.Errorf(command.CodeConflict,
				"a pool has been deleted since the request was made, so pool %s was not created",
				quote(name)))
		}
	}
	return e.m.execute(e, op.Op)
}

func withCurrent(value string, refusal command.Reply) command.Reply {
	return refusal.With(new(command.Details).Text("current", value))
}

func (e *effects) joinPoolNumbered(op command.PoolJoinNumbered) command.Reply {
	by := command.Credentials{Session: op.Join.Member.Session, Secret: op.Join.Member.SecretHash}
	return e.runNumbered(
		command.Numbered{By: by, Number: op.Number, LowWater: op.LowWater, Op: op.Unwrap()})
}
