package resp

import (
	"context"
	"errors"
	"time"

	"github.com/coordd/coordd/fsm/command"
)

// These limits bound the memory that clients can make a server use. The manual adds them
// up; Stats and Collector report the current use.
const (
	// A batch ends at either limit. Further pipelined requests go into the next one.
	maxBatchOps   = 512
	maxBatchBytes = 128 << 10

	// A request whose buffer exceeds smallRequestBytes, which is enough for any SET, needs one of
	// largeRequests permits before the rest of it is read. Beyond largeRequestBytes it also needs one
	// of hugeRequests permits. A buffer has at most 8 MiB.
	smallRequestBytes = 128 << 10
	largeRequests     = 128
	largeRequestBytes = 2 << 20
	hugeRequests      = 16

	// maxRequestArguments allows the maximum number of pairs, plus options.
	maxRequestArguments = 2*command.MaxElementsPerRequest + 16

	// The bytes of an open transaction beyond smallQueueBytes count against a limit of the server.
	smallQueueBytes     = 320 << 10
	queuedCommandBytes  = 64 // overhead per command
	maxSharedQueueBytes = 128 << 20

	// At most maxLargeBatches batches of more than smallBatchBytes run at a time, because each is
	// copied several times on this node and on the leader.
	smallBatchBytes = 16 << 10
	maxLargeBatches = 256

	// maxKeysReplies limits the KEYS replies that are computed and written concurrently.
	maxKeysReplies = 8

	feedBytes = 64 << 20 // encoded events, shared by all subscribers
)

// semaphore limits the concurrent users of a resource. Waiting for a permit delays only the
// connection that needs it.
type semaphore chan struct{}

func newSemaphore(count int) semaphore { return make(semaphore, count) }

// acquire waits for a permit. It returns false if ctx ends first.
func (s semaphore) acquire(ctx context.Context) bool {
	select {
	case s <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	}
}

func (s semaphore) release() { <-s }

func (s semaphore) inUse() int { return len(s) }

// errNoRequestPermit closes a connection whose request timed out while waiting for a permit.
var errNoRequestPermit = errors.New("too many large requests are in progress")

// reserveRequestBuffer waits until the server has memory for the request that is being read.
func (c *connection) reserveRequestBuffer() error {
	needed := c.requests.Settle()
	c.requestBytes.Store(int64(needed))
	large, huge := needed > smallRequestBytes, needed > largeRequestBytes
	if large == c.largeRequest && huge == c.hugeRequest {
		return nil
	}
	ctx, cancel := context.WithTimeout(c.server.stopping, c.server.config.RequestTimeout)
	defer cancel()
	if !c.server.largeRequests.set(ctx, &c.largeRequest, large) ||
		!c.server.hugeRequests.set(ctx, &c.hugeRequest, huge) {
		return errNoRequestPermit
	}
	if large {
		c.partialSince = time.Now() // the wait does not count against the client
	}
	return nil
}

// set acquires or releases a permit so that *held equals wanted. It returns false if ctx ends
// first.
func (s semaphore) set(ctx context.Context, held *bool, wanted bool) bool {
	switch {
	case *held && !wanted:
		s.release()
	case !*held && wanted && !s.acquire(ctx):
		return false
	}
	*held = wanted
	return true
}

// releaseBuffers releases all request memory that the connection has reserved.
func (c *connection) releaseBuffers() {
	c.server.largeRequests.set(c.ctx, &c.largeRequest, false)
	c.server.hugeRequests.set(c.ctx, &c.hugeRequest, false)
	c.releaseQueue()
}

// reserveForQueue reports whether the open transaction may grow to the given size. It does not
// wait, because another client may leave its transaction open forever.
func (c *connection) reserveForQueue(bytes int) bool {
	more := bytes - smallQueueBytes - c.queue.shared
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

// releaseQueue undoes reserveForQueue.
func (c *connection) releaseQueue() {
	if c.queue != nil && c.queue.shared > 0 {
		c.server.sharedQueueBytes.Add(int64(-c.queue.shared))
		c.queue.shared = 0
	}
}

// releaseBatchPermit releases the permit for a large batch, if the connection has one.
func (c *connection) releaseBatchPermit() {
	if c.largeBatch {
		c.largeBatch = false
		c.server.largeBatches.release()
	}
}

// hasUnboundedReply reports whether only the size of the state limits the reply of an op. Such an
// op ends its batch, so a connection has one such reply at a time.
func hasUnboundedReply(op command.Op) bool {
	return op.Kind() == command.KindKeys || op.Kind() == command.KindPoolTable
}
