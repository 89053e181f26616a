package overload

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/coordd/coordd/transport"
)

const (
	// A queue of fewer acquires, or of less work at the cluster's rate, is not worth shortening.
	minQueue     = 32
	minQueueTime = 50 * time.Millisecond
	// lightShare is the ratio of the average client's acquires to those of a light client.
	lightShare = 4
	// interval is the time between two decisions.
	interval = 100 * time.Millisecond
)

// Detector counts the commands in progress at a node. The node is overloaded while both hold:
//
//   - It or its leader is short of CPU, or has recently had a backlog.
//   - The acquires of clients that follow the signal are a queue worth shortening, and at least as
//     many as the commands of all other clients.
//
// A single connection can also have a backlog; see Client. Clients may use it concurrently.
type Detector struct {
	// Load reports the node's state. It must be set before Overloaded is called.
	Load func() transport.Load

	acquires, others gauge
	work             gauge        // the sum of Batch.Work
	names            atomic.Int64 // the sum of Batch.Names
	drained          atomic.Bool  // work was low since the last decision
	clients          atomic.Int64 // those with acquires in progress
	stalls           stalls

	mu         sync.Mutex
	decided    time.Time
	applied    uint64    // of the last Load
	appliedAt  time.Time // when that was
	queue      streak    // of decisions with more than maxWork
	backlogged time.Time // when the node or its leader last had a backlog
	overloaded bool
	severe     atomic.Bool // an overload is a lack of CPU, or exceeds maxDrainingQueue
}

// Batch describes commands of one Client that run together.
type Batch struct {
	// Acquires counts the acquires among the commands.
	Acquires int64
	// Names counts the names of those acquires.
	Names int64
	// Work counts all commands, and an acquire once for each of its names.
	Work int64
}

// Begin counts a batch, until End is called with the same arguments. It reports whether the batch
// has acquires, and its client at least its lightShare of the average. A lighter client gets no
// signal, because it would lose its calls without shortening the queue. It must be called by the
// goroutine that reads.
func (d *Detector) Begin(c *Client, b Batch) (heavy bool) {
	d.work.add(b.Work)
	if b.Acquires == 0 {
		return false
	}
	own := c.acquires.Add(b.Acquires)
	if own == b.Acquires && d.clients.Add(1) == 1 {
		d.stalls.observeFirstRequest(time.Now())
	}
	acquires := d.acquires.add(b.Acquires)
	ownNames, names := c.names.Add(b.Names), d.names.Add(b.Names)
	c.small = largeFactor*ownNames*acquires < names*own
	return lightShare*own*d.clients.Load() >= acquires
}

// End undoes Begin.
func (d *Detector) End(c *Client, b Batch) {
	if d.work.add(-b.Work) < drainedWork {
		d.drained.Store(true)
	}
	if b.Acquires == 0 {
		return
	}
	d.stalls.observeReply(time.Now())
	c.names.Add(-b.Names)
	d.names.Add(-b.Names)
	d.acquires.add(-b.Acquires)
	if c.acquires.Add(-b.Acquires) == 0 {
		d.clients.Add(-1)
	}
}

// AddOthers counts commands of clients that get no signal. n is negative when they have ended.
func (d *Detector) AddOthers(n int64) { d.others.add(n) }

// InProgress returns the current counts.
func (d *Detector) InProgress() (acquires, others int64) {
	return d.acquires.value.Load(), d.others.value.Load()
}

// Overloaded reports the current decision. It does not wait for any measurement.
func (d *Detector) Overloaded() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if now := time.Now(); now.Sub(d.decided) >= interval {
		d.decided, d.overloaded = now, d.decide(now)
	}
	return d.overloaded
}

// ShouldSignal reports whether a heavy batch of c gets the signal. It must be called by the
// goroutine that reads.
func (d *Detector) ShouldSignal(c *Client) bool {
	overloaded := d.Overloaded()
	addsToBacklog := (overloaded && !c.small) || c.Backlogged()
	return (addsToBacklog && c.mix.allowSignal(time.Now())) || (overloaded && d.severe.Load())
}

func (d *Detector) decide(now time.Time) bool {
	acquires, others, work := d.acquires.takePeak(), d.others.takePeak(), d.work.takePeak()
	if acquires < minQueue/2 { // measuring costs CPU, so it begins shortly before it could matter
		return false
	}
	load := d.Load()
	applied, elapsed := load.Applied-d.applied, now.Sub(d.appliedAt)
	d.applied, d.appliedAt = load.Applied, now
	if d.drained.Swap(false) {
		d.queue = streak{}
	}
	// If nothing is applied, commands wait for a leader or a stalled disk, and not for each other.
	queued := applied > 0 && (d.queue.observe(work > maxWork, now) || load.Backlogged)
	mayDrain := acquires <= maxDrainingQueue && d.stalls.draining(now)
	if queued && (now.Sub(d.backlogged) < peakMemory || !mayDrain) {
		d.backlogged = now
	}
	d.severe.Store(load.ShortOfCPU || acquires > maxDrainingQueue)
	enough := int64(float64(applied) * minQueueTime.Seconds() / elapsed.Seconds())
	return (load.ShortOfCPU || now.Sub(d.backlogged) < backlogMemory) &&
		acquires >= max(minQueue, enough, others)
}

// gauge is a count with its recent maximum. A single reading would be misleading, because all
// commands of a commit end together.
type gauge struct{ value, peak atomic.Int64 }

func (g *gauge) add(n int64) int64 {
	value := g.value.Add(n)
	if value > g.peak.Load() {
		g.peak.Store(value) // a concurrent, slightly higher value may be lost
	}
	return value
}

// takePeak returns the maximum since its last call.
func (g *gauge) takePeak() int64 { return g.peak.Swap(g.value.Load()) }
