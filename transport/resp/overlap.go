package resp

import (
	"slices"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport"
)

// maxFlights is how many batches of one connection may be under way at a time. Together they have
// no more bytes than one batch may have.
const maxFlights = 4

// overlap lets a connection read on while its acquires and releases are committed. Otherwise
// callers that share it would wait for each other's commit, and then for their own. Such batches
// may take effect in any order, so the client has to ask for it. They are answered in order.
type overlap struct {
	allowed bool
	flights []*flight // oldest first
	bytes   int       // of those
	spare   []slot    // empty: the memory of the flight that was answered last
}

// flight is a batch that another goroutine has the node run. All else about it is still done by the
// goroutine that serves the connection.
type flight struct {
	answers answering
	slots   []slot // all that it began with
	bytes   int
	failure error
	done    chan struct{} // closed when the replies and the failure are there
}

// clientCapa takes note of what a client can do. Unknown capabilities are no error, as in Redis.
func (c *connection) clientCapa(argv [][]byte) {
	c.overlap.allowed = c.overlap.allowed || hasOption(argv[2:], "concurrent")
	c.reply(command.OK())
}

// needsOrder is false for ops that have a number of their own, and no part of the request buffer.
func needsOrder(op command.Op) bool {
	numbered, _ := op.(command.Numbered)
	switch numbered.Op.(type) {
	case command.HoldAcquire, command.HoldRelease:
		return false
	}
	return true
}

// mayOverlap reports whether the batch can be a flight. Quotas and tracking know a connection by
// its one lane.
func (c *connection) mayOverlap() bool {
	b := &c.batch
	return c.overlap.allowed && !c.dropped && c.tracker == nil &&
		c.user != nil && !c.user.HasQuota() && len(c.quota.tickets) == 0 &&
		len(b.ops) == len(b.slots) && !slices.ContainsFunc(b.ops, needsOrder)
}

// advance carries the batch out, or puts it under way and answers the flights that are back.
func (c *connection) advance() {
	if !c.mayOverlap() {
		c.carryOut()
		return
	}
	o := &c.overlap
	for len(o.flights) > 0 && (o.landed() || o.bytes+c.batch.bytes > maxBatchBytes) {
		c.land()
	}
	if len(c.batch.ops) > 0 && !c.dropped {
		c.launch()
	}
	if len(o.flights) == maxFlights {
		c.land() // what comes meanwhile is one batch
	}
}

// launch makes a flight of the batch.
func (c *connection) launch() {
	b, node := c.batch, c.server.config.Node
	c.batch, c.overlap.spare = batch{slots: c.overlap.spare}, nil
	requests := make([]byte, 0, b.bytes) // for the slow log: the next read overwrites the buffer
	for i := range b.slots {
		from := len(requests)
		requests = append(requests, b.slots[i].request...)
		b.slots[i].request = requests[from:]
	}
	f := &flight{
		answers: c.answering(b.slots), slots: b.slots,
		bytes: b.bytes, done: make(chan struct{}), failure: errNotBack,
	}
	c.overlap.flights = append(c.overlap.flights, f)
	c.overlap.bytes += f.bytes
	c.helpers.Go(func() {
		defer c.wake()
		defer close(f.done)
		defer c.endOnPanic()
		if f.bytes > smallBatchBytes && c.server.largeBatches.take(c.ctx) {
			defer c.server.largeBatches.leave()
		}
		f.answers.replies, f.failure = node.Execute(c.ctx, node.OpenLane(), b.ops)
	})
}

// errNotBack is the failure of a flight whose call of the node has not returned.
var errNotBack = transport.Errorf(command.CodeUnknownOutcome, "the node has not answered")

// landed reports whether the oldest flight can be answered.
func (o *overlap) landed() bool {
	if len(o.flights) == 0 {
		return false
	}
	select {
	case <-o.flights[0].done:
		return true
	default:
		return false
	}
}

// land waits for the oldest flight and appends its answers. When one of them cannot be given, no
// later one may be: the client would take it for the one that is missing.
func (c *connection) land() {
	o := &c.overlap
	f := o.flights[0]
	if !o.landed() {
		_ = c.flush() // a failure is noted in dropped
		c.hangup.start(slowCommand)
		<-f.done
		c.hangup.stop()
	}
	o.flights, o.bytes = slices.Delete(o.flights, 0, 1), o.bytes-f.bytes
	if f.answers.finish(f.failure); f.answers.ended {
		_ = c.flush()
		_ = c.net.Close()
		c.dropped, c.batch, c.overlap = true, batch{}, overlap{}
		return
	}
	clear(f.slots)
	o.spare = f.slots[:0]
}

// landAll answers all flights.
func (c *connection) landAll() {
	if len(c.overlap.flights) == 0 {
		return
	}
	for len(c.overlap.flights) > 0 {
		c.land()
	}
	_ = c.flush() // a failure is noted in dropped
}
