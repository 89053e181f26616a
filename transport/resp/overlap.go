package resp

import (
	"context"
	"slices"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport"
)

// maxConcurrentBatches limits the in-flight batches of one connection. Their total size is limited
// to that of one batch.
const maxConcurrentBatches = 16

// overlap lets a connection keep reading while its acquires and releases are being committed.
// Otherwise, callers that share the connection would wait for another caller's commit before their
// own. These batches may be applied in any order, so the client must opt in. The replies stay in
// request order.
type overlap struct {
	allowed  bool
	checks   bool               // checks and keepalives may overlap too
	inFlight []*concurrentBatch // oldest first
	bytes    int                // total size of inFlight
	spare    []slot             // empty; reuses the memory of the last completed batch
}

// concurrentBatch is a batch that runs on its own goroutine. The connection's goroutine still
// writes its replies.
type concurrentBatch struct {
	writer  replyWriter
	slots   []slot // all slots, for reuse
	bytes   int
	failure error
	done    chan struct{} // closed after the replies and failure are set
}

// clientCapa handles CLIENT CAPA. Unknown capabilities are ignored, as in Redis.
func (c *connection) clientCapa(argv [][]byte) {
	c.overlap.allowed = c.overlap.allowed || hasOption(argv[2:], "concurrent")
	c.overlap.checks = c.overlap.checks || hasOption(argv[2:], "concurrent-checks")
	c.overload.wanted = c.overload.wanted ||
		hasOption(argv[2:], "overload")
	c.chooseGrants(argv[2:])
	if hasOption(argv[2:], "withdraw-waits") {
		c.openWaits.enable()
	}
	c.reply(command.OK())
}

// needsOrder is false for ops that have their own request number or may be repeated, and do not
// refer to the request buffer.
func (o *overlap) needsOrder(op command.Op) bool {
	if kind := op.Kind(); kind == command.KindHoldCheck || kind == command.KindSessionRenew {
		return !o.checks
	}
	if marksRun(op) {
		return false
	}
	numbered, ok := op.(command.Numbered)
	return !ok || !acquiresLock(numbered.Op) && numbered.Op.Kind() != command.KindHoldRelease
}

// marksRun reports whether op is a JOB.DONE.
func marksRun(op command.Op) bool {
	switch op.(type) {
	case command.JobDone, command.JobMark:
		return true
	}
	return false
}

// mayOverlap reports whether the batch may run concurrently. Quotas and tracking identify a
// connection by its lane, so they rule that out.
func (c *connection) mayOverlap() bool {
	b := &c.batch
	return c.overlap.allowed && !c.dropped && !c.unanswered && c.tracker == nil &&
		c.user != nil && !c.user.HasQuota() && len(c.quota.tickets) == 0 &&
		len(b.ops) == len(b.slots) && !slices.ContainsFunc(b.ops, c.overlap.needsOrder)
}

// advance runs the batch. If batches may overlap, it writes the replies of the finished ones and
// starts this one without waiting for it.
func (c *connection) advance() {
	if !c.mayOverlap() {
		c.carryOut()
		return
	}
	c.advanceConcurrently(nil)
}

// executor runs the ops of a concurrent batch in place of the node.
type executor func(ctx context.Context, lane uint64) ([]command.Reply, error)

// advanceConcurrently is advance for a batch that may overlap. execute may be nil.
func (c *connection) advanceConcurrently(execute executor) {
	o := &c.overlap
	for len(o.inFlight) > 0 && (o.oldestDone() || o.bytes+c.batch.bytes > maxBatchBytes) {
		c.completeOldest()
	}
	if len(c.batch.ops) > 0 && !c.dropped {
		c.startConcurrent(execute)
	}
	if len(o.inFlight) == maxConcurrentBatches {
		c.completeOldest() // requests that arrive meanwhile form one batch
	}
}

// startConcurrent starts the batch on its own goroutine and lane.
func (c *connection) startConcurrent(execute executor) {
	b, node := c.batch, c.server.node
	c.batch, c.overlap.spare = batch{slots: c.overlap.spare}, nil
	requests := make([]byte, 0, b.bytes) // for the slow log: the next read overwrites the buffer
	for i := range b.slots {
		from := len(requests)
		requests = append(requests, b.slots[i].request...)
		b.slots[i].request = requests[from:]
	}
	load := c.beginLoad(b.slots, b.ops)
	cb := &concurrentBatch{
		writer: c.newReplyWriter(b.slots, load), slots: b.slots,
		bytes: b.bytes, done: make(chan struct{}), failure: errNoResult,
	}
	c.overlap.inFlight = append(c.overlap.inFlight, cb)
	c.overlap.bytes += cb.bytes
	c.helpers.Go(func() {
		defer c.wake()
		defer close(cb.done)
		defer c.endLoad(load)
		defer c.endOnPanic()
		if cb.bytes > smallBatchBytes && c.server.largeBatches.acquire(c.ctx) {
			defer c.server.largeBatches.release()
		}
		if execute != nil {
			cb.writer.replies, cb.failure = execute(c.ctx, node.OpenLane())
			return
		}
		cb.writer.replies, cb.failure = node.Execute(c.ctx, node.OpenLane(), b.ops)
	})
}

// errNoResult is the failure of a batch until Execute returns, and remains if Execute panics.
var errNoResult = transport.Errorf(command.CodeUnknownOutcome, "the node did not return a result")

// oldestDone reports whether the oldest in-flight batch has finished.
func (o *overlap) oldestDone() bool {
	if len(o.inFlight) == 0 {
		return false
	}
	select {
	case <-o.inFlight[0].done:
		return true
	default:
		return false
	}
}

// completeOldest waits for the oldest batch and writes its replies. If one reply cannot be sent, no
// later one may be, because the client would match it to the wrong request.
func (c *connection) completeOldest() {
	o := &c.overlap
	cb := o.inFlight[0]
	if !o.oldestDone() {
		_ = c.flush() // sets dropped on failure
		c.hangup.start()
		<-cb.done
		c.hangup.stop()
	}
	o.inFlight, o.bytes = slices.Delete(o.inFlight, 0, 1), o.bytes-cb.bytes
	cb.writer.finish(cb.failure)
	if cb.writer.ended {
		_ = c.flush()
		_ = c.net.Close()
		c.dropped, c.batch, c.overlap = true, batch{}, overlap{}
		return
	}
	clear(cb.slots)
	o.spare = cb.slots[:0]
}

// completeAll waits for all in-flight batches and writes their replies.
func (c *connection) completeAll() {
	if len(c.overlap.inFlight) == 0 {
		return
	}
	for len(c.overlap.inFlight) > 0 {
		c.completeOldest()
	}
	_ = c.flush() // sets dropped on failure
}
