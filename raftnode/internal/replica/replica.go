package replica

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"time"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/inspection"
	"github.com/coordd/coordd/raftnode/internal/metrics"
	"github.com/coordd/coordd/raftnode/recovery"
	"github.com/coordd/coordd/transport"
	"github.com/hashicorp/raft"
)

// Replica is the node's raft.BatchingFSM. Raft calls its methods from one goroutine. The callbacks
// run on that goroutine and must not block.
type Replica struct {
	Machine  *fsm.Machine
	Progress *Progress
	Replay   *ReplayTime
	Waiters  *Waiters
	Changes  *ChangeFeed
	Events   *transport.EventLog
	Activity *transport.Activity
	Origins  *inspection.Origins
	Holds    *inspection.Holds
	Metrics  *metrics.Metrics
	Logger   *slog.Logger
	// LeadsTerm reports whether this node is the leader of a term.
	LeadsTerm func(term uint64) bool
	// OnConfiguration receives each committed configuration.
	OnConfiguration func(index uint64, configuration raft.Configuration)
	// OnApplied receives each applied entry. It may be nil.
	OnApplied func(index, term uint64, entry []byte, applied fsm.Applied)
	// OnCommitted receives the last of the committed entries that are about to be applied.
	OnCommitted func(index, term uint64)
	// OnUsersChanged is called when the users of the state may have changed.
	OnUsersChanged func()
	// OnRestored is called after a snapshot has replaced the state.
	OnRestored func()
	// OnFatal receives the error that halts the state machine.
	OnFatal func(error)

	halted   bool
	watchdog watchdog
}

// Result is the response to a log entry with commands. Its Events are nil.
type Result struct {
	fsm.Draft
	// Took is the time that the state machine needed.
	Took time.Duration
	// HandedOver is the last lock that the entry granted to an exclusive waiter, or empty.
	HandedOver string
}

var errHalted = errors.New("the state machine of this node has halted")

// Apply implements raft.FSM.
func (r *Replica) Apply(log *raft.Log) any { return r.ApplyBatch([]*raft.Log{log})[0] }

// ApplyBatch implements raft.BatchingFSM. The response to a command is a Result, or an error if the
// replica has halted.
func (r *Replica) ApplyBatch(logs []*raft.Log) []any {
	if len(logs) > 0 {
		last := logs[len(logs)-1]
		r.OnCommitted(last.Index, last.Term)
	}
	responses := make([]any, len(logs))
	for i, log := range logs {
		switch {
		case r.halted:
			responses[i] = errHalted
		case log.Type == raft.LogConfiguration:
			r.OnConfiguration(log.Index, raft.DecodeConfiguration(log.Data))
			r.Progress.Publish(log.Index, 0)
		case log.Type == raft.LogCommand:
			responses[i] = r.apply(log)
		}
	}
	return responses
}

func (r *Replica) apply(log *raft.Log) any {
	start := time.Now()
	r.watchdog.start(r.Logger, log.Index)
	applied := recovery.Apply(r.Machine, log)
	r.watchdog.stop(r.Logger)
	if applied.Fatal != nil {
		r.logPanic(applied.Fatal)
		r.halted = true
		r.OnFatal(applied.Fatal)
		return errHalted
	}
	took := time.Since(start)
	if applied.UsersChanged {
		r.OnUsersChanged()
	}
	shared := len(applied.Events) > 0 && r.Changes.publish(applied.Events)
	r.Metrics.Applied(len(applied.Replies), time.Since(start))
	r.Replay.Add(took)
	r.Metrics.LongCommands.Add(len(applied.Long))
	if r.OnApplied != nil {
		r.OnApplied(log.Index, log.Term, log.Data, applied.Finish())
		applied = fsm.Draft{Applied: applied.Applied} // the replies are shared now
		shared = true
	}
	r.recordHolds(log, applied.Now)
	r.Origins.Apply(applied.Now, r.Changes.ownSession(), applied.Events)
	r.Progress.Publish(applied.Index, applied.Now)
	r.Waiters.notify(applied.Events)
	r.Events.Add(applied.Index, applied.Now, applied.Events)
	r.Metrics.Pools.Add(applied.Pools, applied.Events)
	r.Activity.Add(applied.Now, len(applied.Replies), applied.Events)
	r.Metrics.Locks.Add(applied.Now, applied.Events)
	r.Metrics.Locks.AddSkips(applied.Skipped)
	lock := handedOver(applied.Events)
	applied.Events = nil
	if !shared {
		r.Machine.ReuseEvents()
	}
	return Result{Draft: applied, Took: took, HandedOver: lock}
}

func handedOver(events []fsm.Event) string {
	for i := len(events) - 1; i >= 0; i-- {
		e := &events[i]
		if e.Type == fsm.EventWaiterGranted && e.Mode == command.Exclusive.String() {
			return e.Name.Key
		}
	}
	return ""
}

func (r *Replica) recordHolds(log *raft.Log, now command.Instant) {
	err := r.Holds.Apply(inspection.Entry{
		Index: log.Index, Now: now, Node: r.Changes.ownSession(), Proposed: r.LeadsTerm(log.Term),
		Trace: r.Machine.Trace(), ClockOffset: r.Machine.ClockOffset(),
	})
	if err != nil {
		r.Logger.Error("a bug has discarded the records of past holds; locks are not affected",
			"error", err)
	}
}

// logPanic logs what an operator needs to get past an entry at which the state machine panics.
func (r *Replica) logPanic(err error) {
	if failure, ok := errors.AsType[*recovery.PanicError](err); ok {
		r.Logger.Error("the state machine panicked", "index", failure.Index,
			"command", failure.Command, "keys", failure.Keys, "panic", fmt.Sprint(failure.Cause),
			"remedy", remedyFor(failure.Index), "stack", failure.Stack)
	}
}

// Snapshot implements raft.FSM. It takes a reference to the state, which Persist writes while
// further entries are applied.
func (r *Replica) Snapshot() (raft.FSMSnapshot, error) {
	if r.halted {
		return nil, errHalted
	}
	r.Holds.RequestSave()
	return snapshot{r.Machine.Snapshot(), r.Replay.beginSnapshot()}, nil
}

// Restore implements raft.FSM.
func (r *Replica) Restore(source io.ReadCloser) error {
	if r.halted {
		return errHalted
	}
	if err := r.Machine.Restore(source); err != nil {
		if _, newer := errors.AsType[*command.UnknownFormatError](err); newer {
			// Raft would try older snapshots, or receive this one again, and drop the reason.
			r.halted = true
			r.OnFatal(err)
		}
		return fmt.Errorf("restore the state from a snapshot: %w", err)
	}
	r.Changes.publish(nil)
	r.Metrics.Locks.Restored()
	r.Origins.Reset()
	r.Holds.Restored(r.Machine.AppliedIndex(), r.Machine.LastToken())
	r.Progress.reset(r.Machine.AppliedIndex(), r.Machine.Now())
	r.Waiters.notifyAll()
	r.Replay.reset()
	if recovery.IsInitialState(r.Machine) {
		r.Events.StartAfter(r.Machine.AppliedIndex())
	} else {
		r.Events.Restart(r.Machine.AppliedIndex())
	}
	r.OnUsersChanged()
	r.OnRestored()
	return nil
}

type snapshot struct {
	state  *fsm.Snapshot
	stored func()
}

// Persist implements raft.FSMSnapshot.
func (s snapshot) Persist(sink raft.SnapshotSink) error {
	if _, err := s.state.WriteTo(sink); err != nil {
		return errors.Join(fmt.Errorf("write a snapshot: %w", err), sink.Cancel())
	}
	if err := sink.Close(); err != nil {
		return err
	}
	s.stored()
	return nil
}

// Release implements raft.FSMSnapshot.
func (snapshot) Release() {}
