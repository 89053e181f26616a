package raftnode

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"time"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/raftnode/metrics"
	"github.com/coordd/coordd/raftnode/recovery"
	"github.com/coordd/coordd/transport"
	"github.com/hashicorp/raft"
)

// replica feeds the machine with what Raft commits. It is the raft.BatchingFSM of the node: Raft calls ApplyBatch, Snapshot and Restore from one goroutine.
type replica struct {
	machine  *fsm.Machine
	progress *progress
	waits    *waits
	events   *transport.EventLog
	activity *transport.Activity
	changes  *changes
	metrics  *metrics.Metrics
	log      *slog.Logger
	// configured is told each committed configuration. It must not block.
	configured func(index uint64, configuration raft.Configuration)
	// told is Config.OnApplied, and may be nil.
	told func(index, term uint64, entry []byte, applied fsm.Applied)
	// awaited is told of an entry for which clients of other nodes may wait. It must not block.
	awaited func(index, term uint64)
	// restored is called after the machine has taken over a snapshot.
	restored func()
	// fatal is told why this machine must not go on.
	fatal func(error)

	halted error // set once; from then on nothing is run. Only Raft's machine goroutine touches it.
}

// errHalted is what a halted replica answers to Raft.
var errHalted = errors.New("this node's state machine was stopped, and runs nothing any more")

// Apply implements raft.FSM.
func (r *replica) Apply(log *raft.Log) any { return r.ApplyBatch([]*raft.Log{log})[0] }

// ApplyBatch implements raft.BatchingFSM. The response to a command is a run, or an error when the
// replica is halted.
func (r *replica) ApplyBatch(logs []*raft.Log) []any {
	responses := make([]any, len(logs))
	for i, log := range logs {
		switch {
		case r.halted != nil:
			responses[i] = errHalted
		case log.Type == raft.LogConfiguration:
			r.configured(log.Index, raft.DecodeConfiguration(log.Data))
			r.progress.publish(log.Index, 0)
		case log.Type == raft.LogCommand:
			responses[i] = r.run(log)
		}
	}
	return responses
}

// run gives one entry to the machine and tells everybody who waits for it.
func (r *replica) run(log *raft.Log) any {
	start := time.Now()
	applied := recovery.Apply(r.machine, log)
	if applied.Fatal != nil {
		r.logPanic(applied.Fatal)
		r.halted = applied.Fatal
		r.fatal(applied.Fatal)
		return errHalted
	}
	took := time.Since(start)
	// Followers would else begin a long entry with the next one, for which somebody waits.
	if endsWaits(applied.Events) || len(applied.Long) > 0 {
		r.awaited(log.Index, log.Term)
	}
	shared := r.changes.ran(applied.Events)
	r.metrics.Applied(len(applied.Replies), time.Since(start))
	r.metrics.LongCommands.Add(len(applied.Long))
	if r.told != nil {
		r.told(log.Index, log.Term, log.Data, applied.Finish())
		applied = fsm.Draft{Applied: applied.Applied} // the replies are shared now
		shared = true
	}
	r.progress.publish(applied.Index, applied.Now)
	r.waits.notice(applied.Events)
	r.events.Add(applied.Index, applied.Now, applied.Events)
	r.activity.Add(applied.Now, len(applied.Replies), applied.Events)
	r.metrics.Locks.Add(applied.Now, applied.Events)
	handed := handedOver(applied.Events)
	if applied.Events = nil; !shared {
		r.machine.ReuseEvents()
	}
	return run{applied, took, handed}
}

// logPanic logs what an operator needs to get past an entry at which the machine panics.
func (r *replica) logPanic(err error) {
	if failure, ok := errors.AsType[*recovery.PanicError](err); ok {
		r.log.Error("the state machine panicked", "index", failure.Index, "command", failure.Command,
			"keys", failure.Keys, "panic", fmt.Sprint(failure.Cause),
			"remedy", fmt.Sprintf("start a build that fixes this bug, or found a new cluster with "+
				"coordd recover DIR --data-dir NEW --until %d", failure.Index-1),
			"stack", failure.Stack)
	}
}

// Snapshot implements raft.FSM. It only takes a reference to the state; Persist writes it while Apply goes on.
func (r *replica) Snapshot() (raft.FSMSnapshot, error) {
	if r.halted != nil {
		return nil, errHalted
	}
	return persistent{r.machine.Snapshot()}, nil
}

// Restore implements raft.FSM.
func (r *replica) Restore(source io.ReadCloser) error {
	if r.halted != nil {
		return errHalted
	}
	if err := r.machine.Restore(source); err != nil {
		return fmt.Errorf("restore the state from a snapshot: %w", err)
	}
	r.changes.replaced()
	r.metrics.Locks.Restored()
	r.progress.restart(r.machine.AppliedIndex(), r.machine.Now())
	r.waits.recheckAll()
	r.events.Restart(r.machine.AppliedIndex())
	r.restored()
	return nil
}

// persistent writes a snapshot of the machine where Raft keeps it.
type persistent struct{ snapshot *fsm.Snapshot }

// Persist implements raft.FSMSnapshot.
func (p persistent) Persist(sink raft.SnapshotSink) error {
	if _, err := p.snapshot.WriteTo(sink); err != nil {
		return errors.Join(fmt.Errorf("write a snapshot: %w", err), sink.Cancel())
	}
	return sink.Close()
}

// Release implements raft.FSMSnapshot.
func (p persistent) Release() {}
