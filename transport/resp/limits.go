package resp

import (
	"context"
	"errors"
	"time"

	"github.com/coordd/coordd/fsm/command"
)

// What the clients of a door can make it remember at once. docs/operations.md adds it up for
// operators; Stats and the metrics of Collector tell how much of it is in use.
const (
	// A batch ends here. What a client pipelines beyond it goes into the next.
	maxBatchOps   = 512
	maxBatchBytes = 128 << 10

	// A request that needs a larger buffer than ownRequestBytes, which holds any SET, waits for one
	// of largeRequests places before the rest of it is read. One that needs more than
	// largeRequestBytes also waits for one of hugeRequests places. Its buffer has 8 MiB at most.
	ownRequestBytes   = 128 << 10
	largeRequests     = 128
	largeRequestBytes = 2 << 20
	hugeRequests      = 16

	// maxRequestArguments admits a command with the most pairs, and its options.
	maxRequestArguments = 2*command.MaxElementsPerRequest + 16

	// What an open transaction holds beyond ownQueueBytes counts against a limit of the node.
	ownQueueBytes       = 320 << 10
	queuedCommandBytes  = 64 // beside its arguments
	maxSharedQueueBytes = 128 << 20

	// Batches of more than smallBatchBytes are carried out so many at a time: each is in memory
	// several times, here and at the leader.
	smallBatchBytes = 16 << 10
	maxLargeBatches = 256

	// maxLongAnswers is how many answers that name every key are worked out and written at once.
	maxLongAnswers = 8

	feedBytes = 64 << 20 // encoded events that are kept for all subscribers
)

// places are for connections that need much memory for a while. When all are taken, the next one
// waits, and with it only its own client.
type places chan struct{}

func newPlaces(count int) places { return make(places, count) }

// take waits for a place. It is false when ctx ends first.
func (p places) take(ctx context.Context) bool {
	select {
	case p <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	}
}

func (p places) leave() { <-p }

func (p places) taken() int { return len(p) }

// errNoRoom ends a connection whose request found no place in the time that it has.
var errNoRoom = errors.New("too many large requests are under way")

// makeRoom has the connection wait until the node has memory for the request that it reads.
func (c *connection) makeRoom() error {
	needed := c.requests.Settle()
	c.requestBytes.Store(int64(needed))
	large, huge := needed > ownRequestBytes, needed > largeRequestBytes
	if large == c.largeRequest && huge == c.hugeRequest {
		return nil
	}
	ctx, cancel := context.WithTimeout(c.server.stopping, c.server.config.RequestTimeout)
	defer cancel()
	if !c.server.largeRequests.hold(ctx, &c.largeRequest, large) ||
		!c.server.hugeRequests.hold(ctx, &c.hugeRequest, huge) {
		return errNoRoom
	}
	if large {
		c.partialSince = time.Now() // the client could not send meanwhile
	}
	return nil
}

// hold takes or leaves a place, so that held becomes wanted. It is false when ctx ends first.
func (p places) hold(ctx context.Context, held *bool, wanted bool) bool {
	switch {
	case *held && !wanted:
		p.leave()
	case !*held && wanted && !p.take(ctx):
		return false
	}
	*held = wanted
	return true
}

// leaveRoom gives back what the connection has of the node's memory for requests.
func (c *connection) leaveRoom() {
	c.server.largeRequests.hold(c.ctx, &c.largeRequest, false)
	c.server.hugeRequests.hold(c.ctx, &c.hugeRequest, false)
	c.releaseQueue()
}

// reserveForQueue reports whether the open transaction may grow to so many bytes. It does not wait,
// since a client may leave its transaction open for ever.
func (c *connection) reserveForQueue(bytes int) bool {
	more := bytes - ownQueueBytes - c.queue.shared
	if more <= 0 {
		return true
	}
	if c.server.sharedQueueBytes.Add(int64(more)) > maxSharedQueueBytes {
		c.server.sharedQueueBytes.Add(int64(-more))
		return false
	}
	c.queue.shared += more
	return true
}

// releaseQueue gives back what reserveForQueue has taken.
func (c *connection) releaseQueue() {
	if c.queue != nil && c.queue.shared > 0 {
		c.server.sharedQueueBytes.Add(int64(-c.queue.shared))
		c.queue.shared = 0
	}
}

// leaveBatches gives the place of a large batch back, if the connection has one.
func (c *connection) leaveBatches() {
	if c.largeBatch {
		c.largeBatch = false
		c.server.largeBatches.leave()
	}
}

// isLong reports whether the answer to an op may have no bound but the state itself. Such an op
// ends its batch, so that a connection works out one at a time.
func isLong(op command.Op) bool {
	switch op.(type) {
	case command.Keys, command.PoolTable:
		return true
	}
	return false
}

// namesAllKeys reports whether the answer to the last op may name every key.
func namesAllKeys(ops []command.Op) bool {
	if len(ops) == 0 {
		return false
	}
	_, names := ops[len(ops)-1].(command.Keys)
	return names
}
