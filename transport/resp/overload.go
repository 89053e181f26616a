package resp

import (
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport/internal/overload"
	"github.com/coordd/coordd/transport/resp/wire"
)

// overloadState is a connection's part in the detection of overload.
type overloadState struct {
	wanted bool // CLIENT CAPA OVERLOAD
	client overload.Client
}

// batchLoad is what a running batch adds to the detector's counts.
type batchLoad struct {
	own    overload.Batch // if the client follows the signal
	others int64
	heavy  bool // the batch is to be signaled if the node is overloaded
}

// readRequests waits until the buffer has new bytes, and tells the detector how many it found.
func (c *connection) readRequests() (err error) {
	// A user's rate limit delays reads on purpose, which is no overload.
	var began time.Time
	if c.overload.wanted && !c.quota.waited {
		began = time.Now()
	}
	before := c.requests.Buffered()
	readAhead := c.hangup.tookBytes()
	if !readAhead {
		if err = c.fill(); err == nil {
			c.readMoreRecords()
		}
	}
	// fill also returns without a read, when a batch has finished.
	if found := c.requests.Buffered(); !began.IsZero() && (readAhead || found > before) {
		c.server.overload.ObserveRead(&c.overload.client, found, began, time.Now())
	}
	return err
}

// beginLoad is called when a batch starts to run. Its result must be passed to endLoad.
func (c *connection) beginLoad(slots []slot, ops []command.Op) (load batchLoad) {
	if !c.overload.wanted || c.protocol != wire.RESP3 {
		load.others = int64(len(ops))
		c.server.overload.AddOthers(load.others)
		return load
	}
	now := time.Now()
	for i := range slots {
		op := slots[i].source
		if op == nil {
			continue
		}
		if numbered, ok := op.(command.Numbered); ok {
			op = numbered.Op
		}
		if owned, ok := op.(command.HoldAcquireOwned); ok {
			op = command.HoldAcquire(owned)
		}
		acquire, ok := op.(command.HoldAcquire)
		if job, isJob := op.(command.JobAcquire); isJob {
			acquire, ok = job.Acquire, true
		}
		if ok {
			load.own.Acquires++
			load.own.Names += int64(len(acquire.Names))
			c.overload.client.ObserveAcquire(len(acquire.Names), now)
		}
		load.own.Work += int64(max(1, len(acquire.Names)))
		kind := unguardedKind(op)
		if kind == command.KindHoldCancel {
			c.overload.client.ObserveCancel()
		}
		c.overload.client.ObserveRequest(len(slots[i].request),
			ok || marksRun(op) || kind == command.KindHoldRelease || kind == command.KindHoldCancel)
	}
	load.heavy = c.server.overload.Begin(&c.overload.client, load.own)
	return load
}

// unguardedKind returns the kind of op, or of the op that it wraps in UnlessStale.
func unguardedKind(op command.Op) command.Kind {
	if guarded, ok := op.(command.UnlessStale); ok {
		return guarded.Op.Kind()
	}
	return op.Kind()
}

func (c *connection) endLoad(load batchLoad) {
	if load.own.Work > 0 {
		c.server.overload.End(&c.overload.client, load.own)
	} else if load.others > 0 {
		c.server.overload.AddOthers(-load.others)
	}
}

// signalOverload appends the push if the node or the connection is overloaded. It is called before
// the first reply of a batch, so it costs no write of its own.
func (c *connection) signalOverload() {
	if c.server.overload.ShouldSignal(&c.overload.client) {
		c.server.counters.overloadSignals.Add(1)
		_ = c.output.Append(appendOverloadPush) // the reply that follows gets the same error
	}
}

func appendOverloadPush(to []byte) []byte {
	return wire.AppendBulk(wire.AppendPushHeader(to, wire.RESP3, 1), "overloaded")
}
